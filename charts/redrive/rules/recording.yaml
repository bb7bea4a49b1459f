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
      # letters. The delays must sum to less than half an hour, which `redrive plan` checks.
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
