# Series that alerts and dashboards share, and the service levels.
#
# The management API does not count the dead letters of a queue. The rates are therefore calculated from
# queue lengths: if a queue holds N messages and each waits D seconds, N/D messages a second enter it.
#
# The expressions drop the labels that Prometheus adds to a scrape, such as the pod. A series therefore
# continues when another pod of the operator becomes the leader.
groups:
  - name: redrive-rates
    rules:
      # Messages a second that enter each retry queue.
      - record: queue:redrive_retries:rate5m
        expr: |
          sum by (resource_namespace, pipeline, owner, vhost, queue) (
            avg_over_time(redrive_queue_messages{role="retry"}[5m])
              / (redrive_queue_delay_seconds{role="retry"} > 0)
          )
      - record: pipeline:redrive_retries:rate5m
        expr: sum by (resource_namespace, pipeline, owner) (queue:redrive_retries:rate5m)

      # Messages a second that enter the dead-letter queue. Messages that a replay removes at the same time
      # reduce this number.
      - record: pipeline:redrive_dead_letters:rate5m
        expr: |
          sum by (resource_namespace, pipeline, owner) (
            clamp_min(deriv(redrive_queue_messages{role="dlq"}[5m]), 0)
          )

      # Messages a second that consumers of the work queue acknowledge. RabbitMQ's exporter counts them
      # at /metrics/detailed?family=queue_delivery_metrics.
      - record: pipeline:redrive_acknowledged:rate5m
        expr: |
          sum by (resource_namespace, pipeline, owner) (
            max by (resource_namespace, pipeline, owner, vhost, queue) (
              redrive_queue_consumers{role="source"} * 0
            )
            + on (vhost, queue) group_left ()
            sum by (vhost, queue) (rate(rabbitmq_detailed_queue_messages_acked_total[5m]))
          )

  - name: redrive-outage-state
    rules:
      # The depth of the dead-letter queue, which continues through a restart of the operator.
      - record: pipeline:redrive_dead_letters:messages
        expr: |
          max by (resource_namespace, pipeline, owner) (redrive_queue_messages{role="dlq"})
          or max by (resource_namespace, pipeline, owner) (last_over_time(redrive_queue_messages{role="dlq"}[5m]))

      # In a shared dead-letter queue, only a survey shows which messages belong to a pipeline. A survey is
      # current for 15 minutes, and then until the depth changes.
      - record: pipeline:redrive_dead_letters:surveyed
        expr: |
          sum by (resource_namespace, pipeline, owner) (
            max by (resource_namespace, pipeline, owner, error_type) (last_over_time(redrive_dead_letters[5m]))
          )
          or 0 * pipeline:redrive_dead_letters:messages
      - record: pipeline:redrive_shared_dlq_surveyed:info
        expr: |
          group by (resource_namespace, pipeline, owner) (
            redrive_queue_messages{role="dlq"}
            and on (vhost, queue) count by (vhost, queue) (
              group by (resource_namespace, pipeline, vhost, queue) (redrive_queue_messages{role="dlq"})
            ) > 1
            and on (resource_namespace, pipeline) time() - redrive_dead_letter_survey_timestamp_seconds < 900
          )
          or pipeline:redrive_shared_dlq_surveyed:info and changes(pipeline:redrive_dead_letters:messages[5m]) == 0
      # A first survey also finds old messages, so the growth of the whole queue is the upper limit.
      - record: pipeline:redrive_dead_letters:growth1h
        expr: |
          pipeline:redrive_dead_letters:surveyed - min_over_time(pipeline:redrive_dead_letters:surveyed[1h])
            <= pipeline:redrive_dead_letters:messages - min_over_time(pipeline:redrive_dead_letters:messages[1h])
          and pipeline:redrive_shared_dlq_surveyed:info
          or pipeline:redrive_dead_letters:messages - min_over_time(pipeline:redrive_dead_letters:messages[1h])
      - record: pipeline:redrive_dead_letters:growth3h
        expr: |
          pipeline:redrive_dead_letters:surveyed - min_over_time(pipeline:redrive_dead_letters:surveyed[3h])
            <= pipeline:redrive_dead_letters:messages - min_over_time(pipeline:redrive_dead_letters:messages[3h])
          and pipeline:redrive_shared_dlq_surveyed:info
          or pipeline:redrive_dead_letters:messages - min_over_time(pipeline:redrive_dead_letters:messages[3h])

      # The tests of recovery can be most of a quiet pipeline's deliveries, so its report of an outage counts too.
      - record: pipeline:redrive_failing:info
        expr: |
          group by (resource_namespace, pipeline, owner) (
            pipeline:redrive_dead_letters:growth3h
              > 0.02 * sum by (resource_namespace, pipeline, owner) (increase(redrive_queue_deliveries_total{role="source"}[3h]))
            or pipeline:redrive_dead_letters:growth3h > 0
            and on (resource_namespace, pipeline) last_over_time(redrive_recovery_state{reason="Outage"}[1h])
          )

      # An outage soon makes the queue too large for a survey. The last known cause then applies.
      - record: pipeline:redrive_top_cause:messages
        expr: |
          topk by (resource_namespace, pipeline) (1,
            max by (resource_namespace, pipeline, owner, cause, summary) (redrive_dead_letter_cause_messages)
          )
          or on (resource_namespace, pipeline) (
            pipeline:redrive_top_cause:messages
            and on (resource_namespace, pipeline) pipeline:redrive_dead_letters:messages > 0
          )

      - record: pipeline:redrive_retries_paused:bool
        expr: max by (resource_namespace, pipeline, owner) (redrive_pipeline_retries_paused)

      # Critical alerts continue for these pipelines, so that a restart of the operator does not page again.
      - record: pipeline:redrive_unreported:info
        expr: |
          max by (resource_namespace, pipeline) (last_over_time(redrive_pipeline_info[10m]))
          unless on (resource_namespace, pipeline) redrive_pipeline_info

      # The pipelines that start RedriveOutage, with their new dead letters. The rule reads ALERTS, so that the
      # chart's values for each alert apply to the page too. A replay prevents the page if its pace clears the new
      # dead letters within three hours: 18 times 10 minutes, or 90 times 2 minutes if it has just started.
      - record: pipeline:redrive_outage:dead_letters
        expr: |
          (
            pipeline:redrive_dead_letters:growth1h
            or 0 * max by (resource_namespace, pipeline, owner) (ALERTS{outage="true",pipeline!="",resource_namespace!=""})
          )
          and on (resource_namespace, pipeline, owner) (
            ALERTS{outage="true",alertstate="firing"}
            unless (
              ALERTS{alertname="RedriveOutageUnresolved"}
              and on (resource_namespace, pipeline) (
                18 * (max_over_time(pipeline:redrive_dead_letters:messages[10m]) - pipeline:redrive_dead_letters:messages)
                  > pipeline:redrive_dead_letters:growth1h
                or 90 * (max_over_time(pipeline:redrive_dead_letters:messages[2m]) - pipeline:redrive_dead_letters:messages)
                  > pipeline:redrive_dead_letters:growth1h
              )
            )
          )

      # The alerts that keep RedriveOutage firing. A pending RedriveOutageUnresolved counts, because it would
      # page later for the same dead letters. The namespace stands for the team of a pipeline without an owner.
      - record: team:redrive_outage_alerts:count
        expr: |
          count by (owner) (
            ALERTS{outage="true",owner!="",alertstate="firing"}
            or ALERTS{outage="true",owner!="",alertname="RedriveOutageUnresolved"}
          )
          or count by (resource_namespace) (
            ALERTS{outage="true",owner="",alertstate="firing"}
            or ALERTS{outage="true",owner="",alertname="RedriveOutageUnresolved"}
          )

      # When each pipeline began to fail. The time is kept for an hour after the pipeline's last failure, and for an
      # hour after the operator was down. A warning that returns within that hour therefore starts no new outage.
      - record: pipeline:redrive_outage:start_time
        expr: |
          pipeline:redrive_outage:start_time and last_over_time(pipeline:redrive_outage:dead_letters[1h])
          or pipeline:redrive_outage:start_time
          and on () max_over_time(ALERTS{alertname=~"RedriveOperatorDown|RedriveNoLeader",alertstate="firing"}[1h])
          or time() + 0 * pipeline:redrive_outage:dead_letters
      - record: team:redrive_outage:latest_start_time
        expr: |
          max by (owner) (pipeline:redrive_outage:start_time{owner!=""})
          or max by (resource_namespace) (pipeline:redrive_outage:start_time{owner=""})

  - name: redrive-slo
    rules:
      # Acknowledged messages and dead letters a second. The service levels are shares of this number.
      - record: pipeline:redrive_outcomes:rate5m
        expr: pipeline:redrive_acknowledged:rate5m + pipeline:redrive_dead_letters:rate5m

      # Objective: 99 % of the messages are processed within two minutes. Each dead letter counts as a
      # failure, and each wait in a retry queue with a delay of two minutes or more. One message can count
      # several times, so the result is slightly too strict.
      - record: pipeline:redrive_failures:rate5m
        labels: {slo: two-minutes}
        expr: |
          pipeline:redrive_dead_letters:rate5m
          + on (resource_namespace, pipeline, owner) (
            sum by (resource_namespace, pipeline, owner) (
              queue:redrive_retries:rate5m
              and on (resource_namespace, pipeline, vhost, queue)
              redrive_queue_delay_seconds{role="retry"} >= 120
            )
            or pipeline:redrive_dead_letters:rate5m * 0
          )

      # Objective: 99.9 % of the messages are processed within half an hour, so at most 0.1 % become dead
      # letters. The delays must sum to less than half an hour, which `redrive diff` checks.
      - record: pipeline:redrive_failures:rate5m
        labels: {slo: half-hour}
        expr: pipeline:redrive_dead_letters:rate5m

      # Objective: each dead letter is handled within an hour. The value is 1 while the oldest dead letter is
      # older than that; without a survey, while the dead-letter queue has not been empty for that long.
      - record: pipeline:redrive_triage_late:bool
        expr: |
          time() - (
            min by (resource_namespace, pipeline, owner) (redrive_dead_letter_oldest_timestamp_seconds)
            or min by (resource_namespace, pipeline, owner) (redrive_queue_nonempty_since_timestamp_seconds{role="dlq"})
          ) > bool 3600

      # How many times as fast as allowed the error budget is used.
      - record: pipeline:redrive_budget_burn:ratio5m
        expr: |
          (
            pipeline:redrive_failures:rate5m{slo="two-minutes"}
              / ignoring (slo) group_left () pipeline:redrive_outcomes:rate5m / 0.01
          )
          or
          (
            pipeline:redrive_failures:rate5m{slo="half-hour"}
              / ignoring (slo) group_left () pipeline:redrive_outcomes:rate5m / 0.001
          )
      - record: pipeline:redrive_budget_burn:ratio30m
        expr: |
          (
            avg_over_time(pipeline:redrive_failures:rate5m{slo="two-minutes"}[30m])
              / ignoring (slo) group_left () avg_over_time(pipeline:redrive_outcomes:rate5m[30m]) / 0.01
          )
          or
          (
            avg_over_time(pipeline:redrive_failures:rate5m{slo="half-hour"}[30m])
              / ignoring (slo) group_left () avg_over_time(pipeline:redrive_outcomes:rate5m[30m]) / 0.001
          )
      - record: pipeline:redrive_budget_burn:ratio1h
        expr: |
          (
            avg_over_time(pipeline:redrive_failures:rate5m{slo="two-minutes"}[1h])
              / ignoring (slo) group_left () avg_over_time(pipeline:redrive_outcomes:rate5m[1h]) / 0.01
          )
          or
          (
            avg_over_time(pipeline:redrive_failures:rate5m{slo="half-hour"}[1h])
              / ignoring (slo) group_left () avg_over_time(pipeline:redrive_outcomes:rate5m[1h]) / 0.001
          )
      - record: pipeline:redrive_budget_burn:ratio6h
        expr: |
          (
            avg_over_time(pipeline:redrive_failures:rate5m{slo="two-minutes"}[6h])
              / ignoring (slo) group_left () avg_over_time(pipeline:redrive_outcomes:rate5m[6h]) / 0.01
          )
          or
          (
            avg_over_time(pipeline:redrive_failures:rate5m{slo="half-hour"}[6h])
              / ignoring (slo) group_left () avg_over_time(pipeline:redrive_outcomes:rate5m[6h]) / 0.001
          )
