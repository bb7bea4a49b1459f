# Alerts on the operator's own metrics (docs/reference/metrics.md). Each has a section in docs/runbooks.
#
# Only critical alerts page. Warnings with the label `outage` page together, through RedriveOutage.
#
# The expressions drop the labels that Prometheus adds to a scrape, such as the pod. An alert therefore
# continues when another pod of the operator becomes the leader.
#
# Rules on dead-letter queues use redrive_queue_messages: during a survey or a replay, their messages are
# unacknowledged instead of ready.
groups:
  - name: redrive-outages
    rules:
      # Alertmanager notifies again whenever a group gains an alert. This alert therefore has only the team as
      # its label, and everything that changes during an outage is an annotation. Once it fires, it continues
      # through gaps between the team's alerts, and while the operator reports nothing.
      - alert: RedriveOutage
        expr: |
          count by (owner) (pipeline:redrive_outage:dead_letters{owner!=""})
          or count by (resource_namespace) (pipeline:redrive_outage:dead_letters{owner=""})
          or 0 * max by (owner, resource_namespace) (
            ALERTS{alertname="RedriveOutage",alertstate="firing"}
            and on (owner, resource_namespace) max_over_time(team:redrive_outage_alerts:count[20m])
            or
            ALERTS{alertname="RedriveOutage",alertstate="firing"}
            and on () max_over_time(ALERTS{alertname=~"RedriveOperatorDown|RedriveNoLeader",alertstate="firing"}[20m])
          )
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: "Outage in the pipelines of {{ or $labels.owner $labels.resource_namespace }}"
          description: >-
            {{ with printf "sort_desc(topk(10, pipeline:redrive_outage:dead_letters{owner=%q,resource_namespace=~%q}))"
            $labels.owner (or $labels.resource_namespace ".+") | query -}}
            Messages are not processed in {{ range $i, $_ := . }}{{ if $i }}, {{ end }}{{ .Labels.resource_namespace }}/{{ .Labels.pipeline }}{{ end }}
            {{- if gt $value 10.0 }} and more pipelines{{ end }}.
            Run `redrive status -n {{ first . | label "resource_namespace" }}` to find out why.
            {{- else -}}
            The outage is subsiding, or the operator reports nothing. This alert ends 20 minutes after the last sign of the outage.
            {{- end }}
          top_cause: >-
            {{ range printf "pipeline:redrive_top_cause:messages and on (resource_namespace, pipeline)
            topk(1, pipeline:redrive_outage:dead_letters{owner=%q,resource_namespace=~%q} > 0)"
            $labels.owner (or $labels.resource_namespace ".+") | query }}{{ .Labels.summary }} ({{ .Labels.cause }}){{ end }}
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/outage.md#redriveoutage

      # RedriveOutage can't page while it is already firing. This alert pages instead, if another pipeline begins to
      # fail more than an hour after the previous one. The offset shows the team's state before the new failure, so
      # the hour is 65 minutes there. The alert ends 45 minutes after the latest start, even if the pipelines still
      # fail, so that it can page for the next outage.
      - alert: RedriveNewOutage
        expr: |
          time() - team:redrive_outage:latest_start_time < 45 * 60
          and on (owner, resource_namespace) (
            ALERTS{alertname="RedriveOutage",alertstate="firing"} offset 5m
            unless on (owner, resource_namespace) time() - team:redrive_outage:latest_start_time offset 5m <= 65 * 60
            or ALERTS{alertname="RedriveNewOutage"}
          )
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: "New outage in the pipelines of {{ or $labels.owner $labels.resource_namespace }}"
          description: >-
            {{ with printf "sort_desc(topk(10, pipeline:redrive_outage:start_time{owner=%q,resource_namespace=~%q} > time() - 3600))"
            $labels.owner (or $labels.resource_namespace ".+") | query -}}
            Messages are no longer processed in {{ range $i, $_ := . }}{{ if $i }}, {{ end }}{{ .Labels.resource_namespace }}/{{ .Labels.pipeline }}{{ end }}.
            RedriveOutage was already firing for an earlier problem.
            Run `redrive status -n {{ first . | label "resource_namespace" }}` to find out why.
            {{- end }}
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/outage.md#redrivenewoutage

      # Measures the result, so it applies whether recovery is off, waits, is blocked or has given up. Ignores
      # the usual failures of a busy pipeline: below 2 % of the deliveries, and below one per second.
      # Counts the dead letters of one hour. So that a quiet pipeline reaches the threshold too, it counts those
      # of three days once a pipeline has been failing for 8 of the last 24 hours.
      - alert: RedriveOutageUnresolved
        expr: |
          (
            pipeline:redrive_dead_letters:messages - min_over_time(pipeline:redrive_dead_letters:messages[3d])
            and pipeline:redrive_failing:info
            and count_over_time(pipeline:redrive_failing:info[1d:10m]) >= 48
            or
            pipeline:redrive_dead_letters:growth1h
            unless pipeline:redrive_dead_letters:growth1h < clamp_max(
              0.02 * sum by (resource_namespace, pipeline, owner) (increase(redrive_queue_deliveries_total{role="source"}[1h])),
              3600
            )
          ) > 20
        for: 30m
        labels: {severity: warning, outage: "true"}
        annotations:
          summary: '{{ $labels.resource_namespace }}/{{ $labels.pipeline }} still has {{ printf "%.0f" $value }} recent dead letters'
          description: "Retries and recovery have not resolved these failures yet. Run `kubectl -n {{ $labels.resource_namespace }} describe retrypipeline {{ $labels.pipeline }}` to see the causes, and whether recovery replays the messages."
          top_cause: &top_cause >-
            {{ range printf "pipeline:redrive_top_cause:messages{resource_namespace=%q,pipeline=%q}"
            $labels.resource_namespace $labels.pipeline | query }}{{ .Labels.summary }} ({{ .Labels.cause }}){{ end }}
            {{- if printf "redrive_dead_letter_survey_partial{resource_namespace=%q,pipeline=%q} == 1"
            $labels.resource_namespace $labels.pipeline | query }}, in a sample{{ end }}
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/outage.md#redriveoutageunresolved

  - name: redrive-dead-letters
    rules:
      - alert: RedriveDlqDeep
        expr: max by (resource_namespace, pipeline, owner, vhost, queue) (redrive_queue_messages{role="dlq"}) > 100
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} dead letters in {{ $labels.queue }}"
          description: "Messages of {{ $labels.resource_namespace }}/{{ $labels.pipeline }} have failed for good, and their work is not done. Run `redrive inspect {{ $labels.pipeline }} -n {{ $labels.resource_namespace }}` to find out why they failed."
          top_cause: *top_cause
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/dead-letters.md#redrivedlqdeep

      # Recovery that works, or that waits for the end of maintenance, has time until RedriveOutageUnresolved.
      - alert: RedriveDlqGrowing
        expr: |
          (
            pipeline:redrive_dead_letters:rate5m
            unless on (resource_namespace, pipeline) redrive_recovery_state{state!="Blocked"}
            unless on (resource_namespace, pipeline) redrive_recovery_state{reason="ForcedOpen"}
            unless (pipeline:redrive_shared_dlq_surveyed:info and pipeline:redrive_dead_letters:growth1h <= 20)
          ) > 1
        for: 5m
        labels: {severity: warning, outage: "true"}
        annotations:
          summary: "{{ $labels.resource_namespace }}/{{ $labels.pipeline }} gets {{ $value | humanize }} dead letters per second"
          description: "The consumer or one of its dependencies is failing, and the messages have no retries left. Run `redrive inspect {{ $labels.pipeline }} -n {{ $labels.resource_namespace }}` to find the common cause before you replay any messages."
          top_cause: *top_cause
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/dead-letters.md#redrivedlqgrowing

      # The age of the oldest dead letter, with the labels of its queue. Without a scan, the time for
      # which the queue has not been empty.
      - alert: RedriveDlqNotEmpty
        expr: |
          time() - min by (resource_namespace, pipeline, owner, vhost, queue) (
            (
              redrive_queue_nonempty_since_timestamp_seconds{role="dlq"} * 0
              + on (resource_namespace, pipeline) group_left ()
              min by (resource_namespace, pipeline) (redrive_dead_letter_oldest_timestamp_seconds)
            )
            or redrive_queue_nonempty_since_timestamp_seconds{role="dlq"}
          ) > 1800
        labels: {severity: warning}
        # The expression itself waits for half an hour.
        for: 0m
        annotations:
          summary: "{{ $labels.queue }} has held dead letters for {{ $value | humanizeDuration }}"
          description: "Messages of {{ $labels.resource_namespace }}/{{ $labels.pipeline }} have failed for good, and their work is not done. Within the hour, run `redrive inspect {{ $labels.pipeline }} -n {{ $labels.resource_namespace }}` to find out why, then replay, move or delete them."
          top_cause: *top_cause
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/dead-letters.md#redrivedlqnotempty

      # The first failure of a cause moves forward when its oldest messages are replayed or expire.
      # min_over_time keeps such a cause from counting as new.
      - alert: RedriveNewCause
        expr: |
          time() - (
            min by (resource_namespace, pipeline, owner, cause, summary) (
              min_over_time(redrive_dead_letter_cause_since_timestamp_seconds[2h])
            )
            and on (resource_namespace, pipeline, owner, cause, summary)
            redrive_dead_letter_cause_since_timestamp_seconds
          ) < 3600
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "New cause of dead letters in {{ $labels.resource_namespace }}/{{ $labels.pipeline }}: {{ $labels.summary }}"
          description: "The first message with the cause {{ $labels.cause }} failed {{ $value | humanizeDuration }} ago. Run `redrive inspect {{ $labels.pipeline }} -n {{ $labels.resource_namespace }}` to read the error text, then check what was released or changed at that time."
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/dead-letters.md#redrivenewcause

      - alert: RedriveDeadLettersExpiring
        expr: |
          (time() - min by (resource_namespace, pipeline, owner) (redrive_dead_letter_oldest_timestamp_seconds))
            / min by (resource_namespace, pipeline, owner) (redrive_dead_letter_retention_seconds > 0)
            > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The oldest dead letter of {{ $labels.resource_namespace }}/{{ $labels.pipeline }} has reached {{ $value | humanizePercentage }} of its retention"
          description: "The broker deletes dead letters at the end of their retention. Run `redrive export {{ $labels.pipeline }} -n {{ $labels.resource_namespace }} > dead-letters.jsonl` to archive them (bodies only with replayPolicy.allowBody), then replay them or move them to the parking lot."
          top_cause: *top_cause
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/dead-letters.md#redrivedeadlettersexpiring

      # RedrivePipelineNotReady reports a missing topic.
      - alert: RedriveDeadLetterTopicUnhealthy
        expr: |
          max by (resource_namespace, pipeline, owner, reason) (
            redrive_pipeline_condition{type="DeadLetterTopicHealthy",status="False",reason!="TopicNotFound"}
          ) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The dead-letter topic of {{ $labels.resource_namespace }}/{{ $labels.pipeline }} can lose or refuse records: {{ $labels.reason }}"
          description: "Kafka may delete dead letters before they are replayed, or refuse large ones. Run `redrive check {{ $labels.pipeline }} -n {{ $labels.resource_namespace }}` to see which setting of the topic to change."
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/dead-letters.md#redrivedeadlettertopicunhealthy

      # RedrivePipelineNotReady reports a missing or unsafe queue.
      - alert: RedriveDeadLetterQueueUnhealthy
        expr: |
          max by (resource_namespace, pipeline, owner, reason) (
            redrive_pipeline_condition{type="DeadLetterQueueHealthy",status="False",reason!~"QueueNotFound|QueueUnsafeToRead"}
          ) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A setting on the broker endangers the failed messages of {{ $labels.resource_namespace }}/{{ $labels.pipeline }}: {{ $labels.reason }}"
          description: "Failed messages may be lost before they are replayed, or get too few or too many retries. Run `kubectl -n {{ $labels.resource_namespace }} describe retrypipeline {{ $labels.pipeline }}`: the condition DeadLetterQueueHealthy names the setting to change."
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/dead-letters.md#redrivedeadletterqueueunhealthy

      - alert: RedriveCollectorStuck
        expr: |
          max by (resource_namespace, pipeline, owner, reason) (
            redrive_pipeline_condition{type="CollectorHealthy",status="False",reason!="MessagesMissed"}
          ) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The failed messages of {{ $labels.resource_namespace }}/{{ $labels.pipeline }} don't reach its dead-letter queue: {{ $labels.reason }}"
          description: "NATS may delete them before they are collected. Run `kubectl -n {{ $labels.resource_namespace }} describe retrypipeline {{ $labels.pipeline }}`: the condition CollectorHealthy names the obstacle."
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/dead-letters.md#redrivecollectorstuck

      # Compares the counts of all pods, because messages are most likely lost between two leaders.
      # A count that was unknown a day ago is compared with zero.
      - alert: RedriveMessagesNotCollected
        expr: |
          (
            max by (resource_namespace, pipeline, owner, reason) (last_over_time(redrive_collector_uncollected_messages[5m]))
              - min by (resource_namespace, pipeline, owner, reason) (min_over_time(redrive_collector_uncollected_messages[1d]))
              and max by (resource_namespace, pipeline, owner, reason) (last_over_time(redrive_collector_uncollected_messages[1d] offset 1d))
            or max by (resource_namespace, pipeline, owner, reason) (last_over_time(redrive_collector_uncollected_messages[5m]))
          ) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} failed messages of {{ $labels.resource_namespace }}/{{ $labels.pipeline }} were not collected in the last day: {{ $labels.reason }}"
          description: "They are not in the dead-letter queue, so no replay includes them. Run `redrive check {{ $labels.pipeline }} -n {{ $labels.resource_namespace }}` to see what the stream can lose, and how to prevent it."
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/dead-letters.md#redrivemessagesnotcollected

      # last_over_time keeps a restart of the operator from paging again.
      - alert: RedriveDlqNearlyFull
        expr: |
          max by (resource_namespace, pipeline, owner, vhost, queue) (
            last_over_time(redrive_queue_messages{role="dlq"}[5m]) / last_over_time(redrive_queue_max_messages{role="dlq"}[5m])
          ) > 0.8
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.queue }} is at {{ $value | humanizePercentage }} of its limit"
          description: "A full queue accepts no more dead letters. They are then held in the queue that they come from, which stops dead-lettering once it holds 32. Raise deadLetter.maxLength of {{ $labels.resource_namespace }}/{{ $labels.pipeline }}, or replay or move messages."
          top_cause: *top_cause
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/dead-letters.md#redrivedlqnearlyfull

      - alert: RedrivePoisonMessages
        expr: |
          max by (resource_namespace, pipeline, owner, vhost, queue) (
            delta(redrive_queue_messages{role="quarantine"}[15m])
          ) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "New messages in the quarantine queue {{ $labels.queue }}"
          description: "{{ $labels.resource_namespace }}/{{ $labels.pipeline }} receives messages that no retry can fix, and that may crash its consumers. Run `kubectl -n {{ $labels.resource_namespace }} get pods` to check whether the consumer restarts, and inspect some of the messages."
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/dead-letters.md#redrivepoisonmessages

      - alert: RedriveDlqWithoutOwner
        expr: max by (resource_namespace, pipeline) (redrive_pipeline_info{owner=""}) == 1
        for: 1h
        labels: {severity: info}
        annotations:
          summary: "The pipeline {{ $labels.resource_namespace }}/{{ $labels.pipeline }} has no owner"
          description: "The alerts of this pipeline reach no team. Set spec.owner.team, spec.owner.contact and spec.owner.runbook."
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/pipeline.md#redrivedlqwithoutowner

  - name: redrive-retries
    rules:
      - alert: RedriveRetryStorm
        expr: pipeline:redrive_retries:rate5m > 10
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.resource_namespace }}/{{ $labels.pipeline }} retries {{ $value | humanize }} messages per second"
          description: "A dependency of the consumer is probably down. Each retry adds load to it, and after the last retry the messages become dead letters. Run `redrive status -n {{ $labels.resource_namespace }}` to check whether the failures continue."
          top_cause: &retry_causes >-
            {{ range $index, $cause := printf "redrive_retry_cause_since_timestamp_seconds{resource_namespace=%q,pipeline=%q}"
            $labels.resource_namespace $labels.pipeline | query | sortByLabel "summary" }}{{ if $index }}, {{ end }}{{ .Labels.summary }} ({{ .Labels.cause }}){{ end }}
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/outage.md#redriveretrystorm

      - alert: RedriveRetryRateHigh
        expr: |
          avg_over_time(pipeline:redrive_retries:rate5m[30m]) > 0.1
          and
          avg_over_time(pipeline:redrive_retries:rate5m[30m])
            > 3 * avg_over_time(pipeline:redrive_retries:rate5m[1d] offset 1h)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.resource_namespace }}/{{ $labels.pipeline }} retries more than three times as many messages as in the day before"
          description: "More messages than usual fail at first and are processed late: {{ $value | humanize }} retries per second. Check the consumer's log, and what was released or changed in the last hours."
          top_cause: *retry_causes
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/outage.md#redriveretryratehigh

      # While a retry queue works, its number of messages changes within its delay. The alert therefore
      # waits 15 minutes for delays of up to ten minutes, and six hours for delays of up to five hours.
      # It ignores queues with longer delays.
      - alert: RedriveRetryTierStuck
        expr: |
          max by (resource_namespace, pipeline, owner, vhost, queue) (
            (
              redrive_queue_messages{role="retry"}
              and changes(redrive_queue_messages{role="retry"}[15m]) == 0
              and time() - redrive_queue_nonempty_since_timestamp_seconds{role="retry"} > 900
              and redrive_queue_delay_seconds{role="retry"} <= 600
            )
            or
            (
              redrive_queue_messages{role="retry"}
              and changes(redrive_queue_messages{role="retry"}[6h]) == 0
              and time() - redrive_queue_nonempty_since_timestamp_seconds{role="retry"} > 21600
              and redrive_queue_delay_seconds{role="retry"} <= 18000
            )
          )
        for: 5m
        labels: {severity: warning, outage: "true"}
        annotations:
          summary: "{{ $value }} messages do not leave the retry queue {{ $labels.queue }}"
          description: "The messages have waited longer than their delay, and are not retried. Run `kubectl -n {{ $labels.resource_namespace }} describe retrypipeline {{ $labels.pipeline }}`: the conditions name most causes, such as a work queue that accepts no messages, or a client that consumes from the retry queue."
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/stuck-messages.md#redriveretrytierstuck

      - alert: RedriveDeadLetteringStuck
        expr: |
          max by (resource_namespace, pipeline, owner) (
            redrive_pipeline_condition{type="Ready",status="False",reason="DeadLettersStuck"} == 1
          )
          or
          max by (resource_namespace, pipeline, owner) (
            min_over_time(redrive_queue_messages_dead_lettering[10m]) >= 32
            and on (resource_namespace, pipeline, vhost, queue)
            redrive_queue_messages_dead_lettering offset 10m
          )
        for: 1m
        labels: {severity: warning, outage: "true"}
        annotations:
          summary: "Dead letters of {{ $labels.resource_namespace }}/{{ $labels.pipeline }} do not reach their next queue"
          description: "The next queue accepts no messages. A queue that holds 32 dead letters dead-letters no further messages, so retries stop. Run `kubectl -n {{ $labels.resource_namespace }} describe retrypipeline {{ $labels.pipeline }}`: the condition Ready names the queue that holds them. Make room in the next queue, or start its nodes."
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/stuck-messages.md#redrivedeadletteringstuck

      - alert: RedriveSourceWithoutConsumers
        expr: |
          max by (resource_namespace, pipeline, owner, vhost, queue) (
            redrive_queue_messages_ready{role="source"} > 0
            and redrive_queue_consumers{role="source"} == 0
          )
        for: 5m
        labels: {severity: warning, outage: "true"}
        annotations:
          summary: "{{ $labels.queue }} has {{ $value }} messages and no consumer"
          description: "No message of {{ $labels.resource_namespace }}/{{ $labels.pipeline }} is processed. Run `kubectl -n {{ $labels.resource_namespace }} get pods` to check whether the consumer runs, then check whether it reaches the broker."
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/consumers.md#redrivesourcewithoutconsumers

      # Seconds until the ready messages are delivered; +Inf without deliveries. After five minutes without
      # a consumer, RedriveSourceWithoutConsumers fires instead.
      - alert: RedriveBacklogSlow
        expr: |
          (
            max by (resource_namespace, pipeline, owner, vhost, queue) (redrive_queue_messages_ready{role="source"}) > 0
            and on (resource_namespace, pipeline, vhost, queue)
            max_over_time(redrive_queue_consumers{role="source"}[5m]) > 0
          )
            / sum by (resource_namespace, pipeline, owner, vhost, queue) (
              rate(redrive_queue_deliveries_total{role="source"}[10m])
            )
            > 900
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.queue }} {{ if gt $value 1e12 }}has a backlog and delivers no messages{{ else }}needs {{ $value | humanizeDuration }} to deliver its backlog{{ end }}"
          description: "The consumers of {{ $labels.resource_namespace }}/{{ $labels.pipeline }} are too slow or blocked, so messages are processed late. Run `kubectl -n {{ $labels.resource_namespace }} get pods` to find the consumer, and check its log before you add consumers."
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/consumers.md#redrivebacklogslow

      - alert: RedriveConsumersLoseMessages
        expr: |
          max by (resource_namespace, pipeline, owner) (
            redrive_pipeline_condition{type="ConsumersHealthy",status="False",reason="AutoAcknowledging"}
            or ALERTS{alertname="RedriveConsumersLoseMessages",alertstate="firing"}
            and on (resource_namespace, pipeline) pipeline:redrive_unreported:info
          ) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Consumers of {{ $labels.resource_namespace }}/{{ $labels.pipeline }} lose every message that fails"
          description: "The consumers use automatic acknowledgement. Run `redrive check {{ $labels.pipeline }} -n {{ $labels.resource_namespace }}` to confirm it, and switch them to manual acknowledgement."
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/consumers.md#redriveconsumerslosemessages

      # Consumers also hang, crash or requeue during a short outage of a dependency. The alert keeps its first
      # reason, because a change of a label would restart `for`.
      - alert: RedriveConsumerMistake
        expr: |
          max by (resource_namespace, pipeline, owner, reason) (
            ALERTS{alertname="RedriveConsumerMistake"}
            and on (resource_namespace, pipeline, owner)
            redrive_pipeline_condition{type="ConsumersHealthy",status="False",reason!="AutoAcknowledging"}
            or on (resource_namespace, pipeline, owner)
            redrive_pipeline_condition{type="ConsumersHealthy",status="False",reason!="AutoAcknowledging"}
          ) == 1
        for: 15m
        labels: {severity: warning, outage: "true"}
        annotations:
          summary: "Consumers of {{ $labels.resource_namespace }}/{{ $labels.pipeline }} mishandle failed messages, starting with {{ $labels.reason }}"
          description: "Messages are redelivered repeatedly, or are not processed. Run `redrive check {{ $labels.pipeline }} -n {{ $labels.resource_namespace }}` or read the condition ConsumersHealthy to find out what to change."
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/consumers.md#redriveconsumermistake

  - name: redrive-pipelines
    rules:
      - alert: RedriveBrokerUnreachable
        expr: |
          max by (broker, vhost) (redrive_broker_up) == 0
          or max by (broker, vhost) (
            ALERTS{alertname="RedriveBrokerUnreachable",alertstate="firing"}
            and on (broker, vhost) (last_over_time(redrive_broker_up[10m]) unless on (broker, vhost) redrive_broker_up)
          )
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "The operator can't read {{ if $labels.vhost }}vhost {{ $labels.vhost }} of {{ end }}{{ $labels.broker }}"
          description: "Redrive detects and repairs no drift there, and starts no replay. If the broker works, it still retries messages. Run `kubectl get retrypipelines -A -o wide`: the condition Ready names the cause, such as the network, the credentials or the certificate."
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/broker.md#redrivebrokerunreachable

      # The exporter and the operator have no common label for a broker, so work queues identify it. The alarm stands
      # for /metrics. queue_delivery_metrics is not checked, because a queue without deliveries has no such series.
      - alert: RedriveBrokerMetricsMissing
        expr: |
          count by (vhost) (
            max by (vhost, queue) (redrive_queue_messages{role="source",vhost!=""})
            unless on (vhost, queue) (
              rabbitmq_detailed_queue_messages
              and on (vhost, queue) rabbitmq_detailed_queue_consumers
              and on (instance) rabbitmq_alarms_memory_used_watermark
            )
          )
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Prometheus lacks RabbitMQ's metrics for {{ $value }} work queues of vhost {{ $labels.vhost }}"
          description: "The alerts on broker alarms, dropped messages and error budgets may stay silent. Check that Prometheus scrapes /metrics and /metrics/detailed of every node. With TLS, the port of a RabbitmqCluster is prometheus-tls."
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/broker.md#redrivebrokermetricsmissing

      - alert: RedriveDrift
        expr: |
          max by (resource_namespace, pipeline, owner) (
            redrive_pipeline_condition{type="Drifted",status="True"}
          ) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The broker differs from {{ $labels.resource_namespace }}/{{ $labels.pipeline }}"
          description: "Another user or tool has changed the broker, and Redrive has not repaired it: messages may be lost or misrouted. Run `kubectl -n {{ $labels.resource_namespace }} describe retrypipeline {{ $labels.pipeline }}`: the condition Drifted names the object and the difference, and status.drift.last the user, if known."
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/pipeline.md#redrivedrift

      - alert: RedriveDriftRepeated
        expr: |
          sum by (resource_namespace, pipeline, owner) (
            increase(redrive_pipeline_drift_corrections_total[1h])
          ) > 3
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Redrive has repaired {{ $labels.resource_namespace }}/{{ $labels.pipeline }} {{ $value | humanize }} times in an hour"
          description: "Another user or tool keeps changing the same objects, such as an application that declares them at each start. Messages may be lost before each repair. Run `kubectl -n {{ $labels.resource_namespace }} describe retrypipeline {{ $labels.pipeline }}`: status.drift.last names the user, if known."
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/pipeline.md#redrivedriftrepeated

      - alert: RedriveDangerousPolicy
        expr: |
          max by (resource_namespace, pipeline, owner, reason) (
            redrive_pipeline_condition{type="Ready",status="False",reason=~"PolicyShadowed|PolicyConflict"}
            or ALERTS{alertname="RedriveDangerousPolicy",alertstate="firing"}
            and on (resource_namespace, pipeline) pipeline:redrive_unreported:info
          ) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Another user's policy endangers messages of {{ $labels.resource_namespace }}/{{ $labels.pipeline }}"
          description: "The policy overrides the pipeline's own policy, or sets a key that loses or misroutes messages. Run `kubectl -n {{ $labels.resource_namespace }} describe retrypipeline {{ $labels.pipeline }}`: the condition Ready names the policy and the key. Narrow the pattern of that policy, or remove the key."
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/pipeline.md#redrivedangerouspolicy

      # Ignores the reasons that have an alert of their own.
      - alert: RedrivePipelineNotReady
        expr: |
          max by (resource_namespace, pipeline, owner, reason) (
            redrive_pipeline_condition{
              type="Ready",
              status="False",
              reason!~"BrokerUnreachable|Timeout|DeadLettersStuck|DriftFound|PolicyShadowed|PolicyConflict"
            }
          ) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.resource_namespace }}/{{ $labels.pipeline }} is not Ready: {{ $labels.reason }}"
          description: "Messages may be lost or misrouted, or Redrive has not applied an edit. Run `kubectl -n {{ $labels.resource_namespace }} describe retrypipeline {{ $labels.pipeline }}`: the message of the condition Ready names the next step."
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/pipeline.md#redrivepipelinenotready

  - name: redrive-recovery
    rules:
      # Only the operator closes a circuit breaker, so the last known state applies while it reports nothing.
      - alert: RedriveRetriesPaused
        expr: |
          max by (resource_namespace, pipeline, owner) (redrive_pipeline_retries_paused) == 1
          or (
            last_over_time(pipeline:redrive_retries_paused:bool[1d]) == 1
            and on () absent(redrive_pipeline_info)
          )
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Retries of {{ $labels.resource_namespace }}/{{ $labels.pipeline }} are paused"
          description: "The circuit breaker is open, so each rejected message goes straight to the dead-letter queue. Run `kubectl -n {{ $labels.resource_namespace }} describe retrypipeline {{ $labels.pipeline }}`: status.recovery names the reason. Then check the dependency of the consumers, and that the operator runs."
          top_cause: *top_cause
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/outage.md#redriveretriespaused

      - alert: RedriveMessagesGivenUp
        expr: |
          max by (resource_namespace, pipeline, owner) (redrive_recovery_given_up_messages) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Recovery has given up on {{ $value }} messages of {{ $labels.resource_namespace }}/{{ $labels.pipeline }}"
          description: "The work of these messages is not done, and Redrive does not replay them again. Run `redrive inspect {{ $labels.pipeline }} -n {{ $labels.resource_namespace }}` to find out why they fail, then replay, move or delete them."
          top_cause: *top_cause
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/outage.md#redrivemessagesgivenup

      # After a failure recovery tries again for a moment, which max_over_time bridges.
      - alert: RedriveRecoveryBlocked
        expr: |
          max by (resource_namespace, pipeline, owner) (max_over_time(redrive_recovery_state{state="Blocked"}[5m])) == 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Recovery of {{ $labels.resource_namespace }}/{{ $labels.pipeline }} is blocked"
          description: "Dead letters are not replayed automatically. Run `kubectl -n {{ $labels.resource_namespace }} describe retrypipeline {{ $labels.pipeline }}`: status.recovery.message names the cause."
          top_cause: *top_cause
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/outage.md#redriverecoveryblocked

  - name: redrive-replays
    rules:
      # A replay that has ended keeps its phase until it is deleted. The alert ends after an hour.
      - alert: RedriveReplayStopped
        expr: |
          max by (resource_namespace, replay, pipeline, owner, phase) (
            redrive_replay_phase{phase=~"Stopped|Unroutable|Failed|CompletedWithFailures|MessagesReturned|ScanLimitReached|DeadlineExceeded|PreflightFailed|ApprovalExpired|ApprovalMismatch|ApprovalUnverifiable"}
          ) == 1
          unless on (resource_namespace, replay) redrive_replay_phase{phase=~"Stopped|Unroutable|Failed|CompletedWithFailures|MessagesReturned|ScanLimitReached|DeadlineExceeded|PreflightFailed|ApprovalExpired|ApprovalMismatch|ApprovalUnverifiable"} offset 1h
          unless on (resource_namespace, replay) redrive_replay_automatic
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "Replay {{ $labels.resource_namespace }}/{{ $labels.replay }} ended as {{ $labels.phase }}"
          description: "Some of the messages that the replay selected are still dead letters, or failed again. Run `kubectl -n {{ $labels.resource_namespace }} describe dlqreplay {{ $labels.replay }}`: status.summary names the cause. Repair it, and replay ten messages before the rest."
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/replays.md#redrivereplaystopped

      - alert: RedriveReplayPaused
        expr: |
          max by (resource_namespace, replay, pipeline, owner) (
            redrive_replay_phase{phase=~"Paused|Canary"}
          ) == 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Replay {{ $labels.resource_namespace }}/{{ $labels.replay }} has waited for half an hour"
          description: "The replay waits for a consumer, for room in the target, for the broker, or until messages no longer fail. Other replays of the pipeline wait for it. Run `kubectl -n {{ $labels.resource_namespace }} describe dlqreplay {{ $labels.replay }}`: status.progress.message names the cause."
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/replays.md#redrivereplaypaused

      - alert: RedriveReplayUnaudited
        expr: |
          max by (resource_namespace, replay, pipeline, owner) (
            redrive_replay_condition{type="Audited",status="False"}
          ) == 1
          unless on (resource_namespace, replay) redrive_replay_condition{type="Audited",status="False"} offset 1h
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "Replay {{ $labels.resource_namespace }}/{{ $labels.replay }} moves messages without durable audit records"
          description: "The audit stream accepts no records. They are only in the log of the replay worker, and the first ones in the status of the replay. Run `kubectl -n {{ $labels.resource_namespace }} describe dlqreplay {{ $labels.replay }}`: the condition Audited names the cause, and status.progress.unaudited the number of these messages."
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/replays.md#redrivereplayunaudited

      - alert: RedriveReplayAwaitingApproval
        expr: |
          max by (resource_namespace, replay, pipeline, owner) (
            redrive_replay_phase{phase="AwaitingApproval"}
          ) == 1
        for: 15m
        labels: {severity: info}
        annotations:
          summary: "Replay {{ $labels.resource_namespace }}/{{ $labels.replay }} waits for approval"
          description: "The replay moves no messages until a user other than the requester approves it. That user checks the plan and runs `redrive approve {{ $labels.replay }} -n {{ $labels.resource_namespace }}`."
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/replays.md#redrivereplayawaitingapproval

      - alert: RedriveReplayStarted
        expr: |
          max by (resource_namespace, replay, pipeline, owner) (
            redrive_replay_phase{phase="Running"}
          ) == 1
          unless on (resource_namespace, replay) redrive_replay_automatic
        for: 0m
        labels: {severity: info}
        annotations:
          summary: "Replay {{ $labels.resource_namespace }}/{{ $labels.replay }} moves messages"
          description: "The consumers of {{ $labels.pipeline }} receive messages that failed before. Watch their logs for errors. To pause the replay, run `redrive suspend {{ $labels.replay }} -n {{ $labels.resource_namespace }}`."
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/replays.md#redrivereplaystarted

      - alert: RedriveReplayFinished
        expr: |
          max by (resource_namespace, replay, pipeline, owner) (redrive_replay_phase{phase="Completed"}) == 1
          unless on (resource_namespace, replay) redrive_replay_phase{phase="Completed"} offset 15m
          unless on (resource_namespace, replay) redrive_replay_automatic
        for: 0m
        labels: {severity: info}
        annotations:
          summary: "Replay {{ $labels.resource_namespace }}/{{ $labels.replay }} is complete"
          description: "The replay has moved every message that it selected, or its dry run has ended. Run `kubectl -n {{ $labels.resource_namespace }} get retrypipeline {{ $labels.pipeline }}` to check that no messages return to the dead-letter queue (column DLQ)."
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/replays.md#redrivereplayfinished

      # Also fires if the replay ended early, because deleted messages can't be recovered.
      - alert: RedriveDiscardDone
        expr: |
          max by (resource_namespace, replay, pipeline, owner) (
            redrive_replay_messages_total{outcome="replayed"}
          ) > 0
          and on (resource_namespace, replay)
          redrive_replay_info{target="discard"}
          and on (resource_namespace, replay)
          redrive_replay_phase{phase!~"Planning|AwaitingApproval|Scheduled|Running|Paused|Canary"}
          unless on (resource_namespace, replay)
          redrive_replay_phase{phase!~"Planning|AwaitingApproval|Scheduled|Running|Paused|Canary"} offset 1h
        for: 0m
        labels: {severity: info}
        annotations:
          summary: "Replay {{ $labels.resource_namespace }}/{{ $labels.replay }} deleted {{ $value }} dead letters"
          description: "These messages of {{ $labels.pipeline }} can't be recovered. The audit trail has a record of each. To print the records, run `redrive audit {{ $labels.replay }} -n {{ $labels.resource_namespace }}` with the options --broker and --audit-vhost."
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/replays.md#redrivediscarddone

  - name: redrive-operator
    rules:
      - alert: RedriveOperatorDown
        expr: absent(redrive_build_info)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Prometheus receives no metrics from the operator"
          description: "All other alerts on its metrics are silent. If the operator does not run, the broker still retries messages, but Redrive repairs nothing and starts no replay. Run `kubectl get pods -A -l app.kubernetes.io/name=redrive,app.kubernetes.io/component=controller` to check whether its pods run, then check whether Prometheus scrapes them."
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/operator.md#redriveoperatordown

      - alert: RedriveNoLeader
        expr: sum by (namespace, name) (leader_election_master_status and on (instance) redrive_build_info) != 1
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} operator pods hold the Lease {{ $labels.namespace }}/{{ $labels.name }}"
          description: "Without a leader, Redrive repairs no drift, applies no edits and starts no replay. With two leaders, one has lost the Lease and stops writing within seconds. Run `kubectl -n {{ $labels.namespace }} get lease {{ $labels.name }} -o yaml` to find the holder, and check the logs of the pods."
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/operator.md#redrivenoleader

      - alert: RedriveReconcileErrors
        expr: |
          sum by (controller) (rate(controller_runtime_reconcile_errors_total{controller=~"retrypipeline|dlqreplay"}[10m]))
            / sum by (controller) (rate(controller_runtime_reconcile_total{controller=~"retrypipeline|dlqreplay"}[10m]))
            > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the reconciliations of the controller {{ $labels.controller }} fail"
          description: "Redrive applies edits late or not at all. Run `kubectl get retrypipelines,dlqreplays -A -o wide` and read the operator's log to find the cause, often a broker or a missing RBAC permission."
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/operator.md#redrivereconcileerrors

  # These alerts also need RabbitMQ's exporter: see recording.yaml.
  - name: redrive-budgets
    rules:
      - alert: RedriveBudgetBurnsFast
        expr: |
          pipeline:redrive_budget_burn:ratio1h > 14.4
          and pipeline:redrive_budget_burn:ratio5m > 14.4
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.resource_namespace }}/{{ $labels.pipeline }} uses its error budget {{ $value | humanize }} times as fast as allowed"
          description: "Messages are late or become dead letters. At this rate the monthly budget of the objective {{ $labels.slo }} lasts two days. Run `kubectl -n {{ $labels.resource_namespace }} describe retrypipeline {{ $labels.pipeline }}` to find out which queues fill up, then check the consumer and its dependencies."
          top_cause: *top_cause
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/outage.md#redrivebudgetburnsfast

      - alert: RedriveBudgetBurnsSlowly
        expr: |
          pipeline:redrive_budget_burn:ratio6h > 6
          and pipeline:redrive_budget_burn:ratio30m > 6
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.resource_namespace }}/{{ $labels.pipeline }} uses its error budget {{ $value | humanize }} times as fast as allowed"
          description: "Some messages fail all the time. At this rate the monthly budget of the objective {{ $labels.slo }} lasts five days. Run `redrive inspect {{ $labels.pipeline }} -n {{ $labels.resource_namespace }}` to find out which messages fail."
          top_cause: *top_cause
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/outage.md#redrivebudgetburnsslowly
