# Source: redrive/templates/prometheusrule.yaml
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: redrive
  namespace: monitoring
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
spec:
  groups:
    - name: redrive-outages
      rules:
      - alert: RedriveOutage
        annotations:
          description: '{{ with printf "sort_desc(topk(10, pipeline:redrive_outage:dead_letters{owner=%q,resource_namespace=~%q}))"
            $labels.owner (or $labels.resource_namespace ".+") | query -}} Messages are
            not processed in {{ range $i, $_ := . }}{{ if $i }}, {{ end }}{{ .Labels.resource_namespace
            }}/{{ .Labels.pipeline }}{{ end }} {{- if gt $value 10.0 }} and more pipelines{{
            end }}. Run `redrive status -n {{ first . | label "resource_namespace" }}`
            to find out why. {{- else -}} The outage is subsiding, or the operator reports
            nothing. This alert ends 20 minutes after the last sign of the outage. {{-
            end }}'
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/outage.md#redriveoutage
          summary: Outage in the pipelines of {{ or $labels.owner $labels.resource_namespace
            }}
          top_cause: '{{ range printf "pipeline:redrive_top_cause:messages and on (resource_namespace,
            pipeline) topk(1, pipeline:redrive_outage:dead_letters{owner=%q,resource_namespace=~%q}
            > 0)" $labels.owner (or $labels.resource_namespace ".+") | query }}{{ .Labels.summary
            }} ({{ .Labels.cause }}){{ end }}'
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
        labels:
          severity: critical
          team: messaging
      - alert: RedriveNewOutage
        annotations:
          description: '{{ with printf "sort_desc(topk(10, pipeline:redrive_outage:start_time{owner=%q,resource_namespace=~%q}
            > time() - 3600))" $labels.owner (or $labels.resource_namespace ".+") | query
            -}} Messages are no longer processed in {{ range $i, $_ := . }}{{ if $i }},
            {{ end }}{{ .Labels.resource_namespace }}/{{ .Labels.pipeline }}{{ end }}.
            RedriveOutage was already firing for an earlier problem. Run `redrive status
            -n {{ first . | label "resource_namespace" }}` to find out why. {{- end }}'
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/outage.md#redrivenewoutage
          summary: New outage in the pipelines of {{ or $labels.owner $labels.resource_namespace
            }}
        expr: |
          time() - team:redrive_outage:latest_start_time < 45 * 60
          and on (owner, resource_namespace) (
            ALERTS{alertname="RedriveOutage",alertstate="firing"} offset 5m
            unless on (owner, resource_namespace) time() - team:redrive_outage:latest_start_time offset 5m <= 65 * 60
            or ALERTS{alertname="RedriveNewOutage"}
          )
        for: 0m
        labels:
          severity: critical
          team: messaging
    - name: redrive-dead-letters
      rules:
      - alert: RedriveDlqDeep
        annotations:
          description: Messages of {{ $labels.resource_namespace }}/{{ $labels.pipeline
            }} have failed for good, and their work is not done. Run `redrive inspect
            {{ $labels.pipeline }} -n {{ $labels.resource_namespace }}` to find out why
            they failed.
          runbook_url: https://runbooks.example.com/dlq
          summary: '{{ $value }} dead letters in {{ $labels.queue }}'
          top_cause: '{{ range printf "pipeline:redrive_top_cause:messages{resource_namespace=%q,pipeline=%q}"
            $labels.resource_namespace $labels.pipeline | query }}{{ .Labels.summary }}
            ({{ .Labels.cause }}){{ end }} {{- if printf "redrive_dead_letter_survey_partial{resource_namespace=%q,pipeline=%q}
            == 1" $labels.resource_namespace $labels.pipeline | query }}, in a sample{{
            end }}'
        expr: max by (resource_namespace, pipeline, owner, vhost, queue) (redrive_queue_messages{role="dlq"})
          > 1000
        for: 10m
        labels:
          page: "yes"
          severity: critical
          team: messaging
      - alert: RedriveDlqNotEmpty
        annotations:
          description: Messages of {{ $labels.resource_namespace }}/{{ $labels.pipeline
            }} have failed for good, and their work is not done. Within the hour, run
            `redrive inspect {{ $labels.pipeline }} -n {{ $labels.resource_namespace }}`
            to find out why, then replay, move or delete them.
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/dead-letters.md#redrivedlqnotempty
          summary: '{{ $labels.queue }} has held dead letters for {{ $value | humanizeDuration
            }}'
          top_cause: '{{ range printf "pipeline:redrive_top_cause:messages{resource_namespace=%q,pipeline=%q}"
            $labels.resource_namespace $labels.pipeline | query }}{{ .Labels.summary }}
            ({{ .Labels.cause }}){{ end }} {{- if printf "redrive_dead_letter_survey_partial{resource_namespace=%q,pipeline=%q}
            == 1" $labels.resource_namespace $labels.pipeline | query }}, in a sample{{
            end }}'
        expr: |
          time() - min by (resource_namespace, pipeline, owner, vhost, queue) (
            (
              redrive_queue_nonempty_since_timestamp_seconds{role="dlq"} * 0
              + on (resource_namespace, pipeline) group_left ()
              min by (resource_namespace, pipeline) (redrive_dead_letter_oldest_timestamp_seconds)
            )
            or redrive_queue_nonempty_since_timestamp_seconds{role="dlq"}
          ) > 1800
        for: 0m
        labels:
          severity: warning
          team: messaging
      - alert: RedriveNewCause
        annotations:
          description: The first message with the cause {{ $labels.cause }} failed {{
            $value | humanizeDuration }} ago. Run `redrive inspect {{ $labels.pipeline
            }} -n {{ $labels.resource_namespace }}` to read the error text, then check
            what was released or changed at that time.
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/dead-letters.md#redrivenewcause
          summary: 'New cause of dead letters in {{ $labels.resource_namespace }}/{{ $labels.pipeline
            }}: {{ $labels.summary }}'
        expr: |-
          time() - (
            min by (resource_namespace, pipeline, owner, cause, summary) (
              min_over_time(redrive_dead_letter_cause_since_timestamp_seconds[2h])
            )
            and on (resource_namespace, pipeline, owner, cause, summary)
            redrive_dead_letter_cause_since_timestamp_seconds
          ) < 1800
        for: 0m
        labels:
          severity: warning
          team: messaging
      - alert: RedriveDeadLettersExpiring
        annotations:
          description: The broker deletes dead letters at the end of their retention.
            Run `redrive export {{ $labels.pipeline }} -n {{ $labels.resource_namespace
            }} > dead-letters.jsonl` to archive them (bodies only with replayPolicy.allowBody),
            then replay them or move them to the parking lot.
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/dead-letters.md#redrivedeadlettersexpiring
          summary: The oldest dead letter of {{ $labels.resource_namespace }}/{{ $labels.pipeline
            }} has reached {{ $value | humanizePercentage }} of its retention
          top_cause: '{{ range printf "pipeline:redrive_top_cause:messages{resource_namespace=%q,pipeline=%q}"
            $labels.resource_namespace $labels.pipeline | query }}{{ .Labels.summary }}
            ({{ .Labels.cause }}){{ end }} {{- if printf "redrive_dead_letter_survey_partial{resource_namespace=%q,pipeline=%q}
            == 1" $labels.resource_namespace $labels.pipeline | query }}, in a sample{{
            end }}'
        expr: |-
          (time() - min by (resource_namespace, pipeline, owner) (redrive_dead_letter_oldest_timestamp_seconds))
            / min by (resource_namespace, pipeline, owner) (redrive_dead_letter_retention_seconds > 0)
            > 0.5
        for: 5m
        labels:
          severity: warning
          team: messaging
      - alert: RedriveDeadLetterTopicUnhealthy
        annotations:
          description: Kafka may delete dead letters before they are replayed, or refuse
            large ones. Run `redrive check {{ $labels.pipeline }} -n {{ $labels.resource_namespace
            }}` to see which setting of the topic to change.
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/dead-letters.md#redrivedeadlettertopicunhealthy
          summary: 'The dead-letter topic of {{ $labels.resource_namespace }}/{{ $labels.pipeline
            }} can lose or refuse records: {{ $labels.reason }}'
        expr: |
          max by (resource_namespace, pipeline, owner, reason) (
            redrive_pipeline_condition{type="DeadLetterTopicHealthy",status="False",reason!="TopicNotFound"}
          ) == 1
        for: 15m
        labels:
          severity: warning
          team: messaging
      - alert: RedriveDeadLetterQueueUnhealthy
        annotations:
          description: 'Failed messages may be lost before they are replayed, or get too
            few or too many retries. Run `kubectl -n {{ $labels.resource_namespace }}
            describe retrypipeline {{ $labels.pipeline }}`: the condition DeadLetterQueueHealthy
            names the setting to change.'
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/dead-letters.md#redrivedeadletterqueueunhealthy
          summary: 'A setting on the broker endangers the failed messages of {{ $labels.resource_namespace
            }}/{{ $labels.pipeline }}: {{ $labels.reason }}'
        expr: |
          max by (resource_namespace, pipeline, owner, reason) (
            redrive_pipeline_condition{type="DeadLetterQueueHealthy",status="False",reason!~"QueueNotFound|QueueUnsafeToRead"}
          ) == 1
        for: 15m
        labels:
          severity: warning
          team: messaging
      - alert: RedriveCollectorStuck
        annotations:
          description: 'NATS may delete them before they are collected. Run `kubectl -n
            {{ $labels.resource_namespace }} describe retrypipeline {{ $labels.pipeline
            }}`: the condition CollectorHealthy names the obstacle.'
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/dead-letters.md#redrivecollectorstuck
          summary: 'The failed messages of {{ $labels.resource_namespace }}/{{ $labels.pipeline
            }} don''t reach its dead-letter queue: {{ $labels.reason }}'
        expr: |
          max by (resource_namespace, pipeline, owner, reason) (
            redrive_pipeline_condition{type="CollectorHealthy",status="False",reason!="MessagesMissed"}
          ) == 1
        for: 5m
        labels:
          severity: warning
          team: messaging
      - alert: RedriveMessagesNotCollected
        annotations:
          description: They are not in the dead-letter queue, so no replay includes them.
            Run `redrive check {{ $labels.pipeline }} -n {{ $labels.resource_namespace
            }}` to see what the stream can lose, and how to prevent it.
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/dead-letters.md#redrivemessagesnotcollected
          summary: '{{ $value }} failed messages of {{ $labels.resource_namespace }}/{{
            $labels.pipeline }} were not collected in the last day: {{ $labels.reason
            }}'
        expr: |
          (
            max by (resource_namespace, pipeline, owner, reason) (last_over_time(redrive_collector_uncollected_messages[5m]))
              - min by (resource_namespace, pipeline, owner, reason) (min_over_time(redrive_collector_uncollected_messages[1d]))
              and max by (resource_namespace, pipeline, owner, reason) (last_over_time(redrive_collector_uncollected_messages[1d] offset 1d))
            or max by (resource_namespace, pipeline, owner, reason) (last_over_time(redrive_collector_uncollected_messages[5m]))
          ) > 0
        for: 10m
        labels:
          severity: warning
          team: messaging
      - alert: RedriveDlqNearlyFull
        annotations:
          description: A full queue accepts no more dead letters. They are then held in
            the queue that they come from, which stops dead-lettering once it holds 32.
            Raise deadLetter.maxLength of {{ $labels.resource_namespace }}/{{ $labels.pipeline
            }}, or replay or move messages.
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/dead-letters.md#redrivedlqnearlyfull
          summary: '{{ $labels.queue }} is at {{ $value | humanizePercentage }} of its
            limit'
          top_cause: '{{ range printf "pipeline:redrive_top_cause:messages{resource_namespace=%q,pipeline=%q}"
            $labels.resource_namespace $labels.pipeline | query }}{{ .Labels.summary }}
            ({{ .Labels.cause }}){{ end }} {{- if printf "redrive_dead_letter_survey_partial{resource_namespace=%q,pipeline=%q}
            == 1" $labels.resource_namespace $labels.pipeline | query }}, in a sample{{
            end }}'
        expr: |
          max by (resource_namespace, pipeline, owner, vhost, queue) (
            last_over_time(redrive_queue_messages{role="dlq"}[5m]) / last_over_time(redrive_queue_max_messages{role="dlq"}[5m])
          ) > 0.8
        for: 2m
        labels:
          severity: critical
          team: messaging
      - alert: RedrivePoisonMessages
        annotations:
          description: '{{ $labels.resource_namespace }}/{{ $labels.pipeline }} receives
            messages that no retry can fix, and that may crash its consumers. Run `kubectl
            -n {{ $labels.resource_namespace }} get pods` to check whether the consumer
            restarts, and inspect some of the messages.'
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/dead-letters.md#redrivepoisonmessages
          summary: New messages in the quarantine queue {{ $labels.queue }}
        expr: |
          max by (resource_namespace, pipeline, owner, vhost, queue) (
            delta(redrive_queue_messages{role="quarantine"}[15m])
          ) > 0
        for: 1m
        labels:
          severity: warning
          team: messaging
      - alert: RedriveDlqWithoutOwner
        annotations:
          description: The alerts of this pipeline reach no team. Set spec.owner.team,
            spec.owner.contact and spec.owner.runbook.
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/pipeline.md#redrivedlqwithoutowner
          summary: The pipeline {{ $labels.resource_namespace }}/{{ $labels.pipeline }}
            has no owner
        expr: max by (resource_namespace, pipeline) (redrive_pipeline_info{owner=""})
          == 1
        for: 1h
        labels:
          severity: info
          team: messaging
    - name: redrive-retries
      rules:
      - alert: RedriveRetryStorm
        annotations:
          description: A dependency of the consumer is probably down. Each retry adds
            load to it, and after the last retry the messages become dead letters. Run
            `redrive status -n {{ $labels.resource_namespace }}` to check whether the
            failures continue.
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/outage.md#redriveretrystorm
          summary: '{{ $labels.resource_namespace }}/{{ $labels.pipeline }} retries {{
            $value | humanize }} messages per second'
          top_cause: '{{ range $index, $cause := printf "redrive_retry_cause_since_timestamp_seconds{resource_namespace=%q,pipeline=%q}"
            $labels.resource_namespace $labels.pipeline | query | sortByLabel "summary"
            }}{{ if $index }}, {{ end }}{{ .Labels.summary }} ({{ .Labels.cause }}){{
            end }}'
        expr: pipeline:redrive_retries:rate5m > 10
        for: 5m
        labels:
          severity: warning
          team: messaging
      - alert: RedriveRetryRateHigh
        annotations:
          description: 'More messages than usual fail at first and are processed late:
            {{ $value | humanize }} retries per second. Check the consumer''s log, and
            what was released or changed in the last hours.'
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/outage.md#redriveretryratehigh
          summary: '{{ $labels.resource_namespace }}/{{ $labels.pipeline }} retries more
            than three times as many messages as in the day before'
          top_cause: '{{ range $index, $cause := printf "redrive_retry_cause_since_timestamp_seconds{resource_namespace=%q,pipeline=%q}"
            $labels.resource_namespace $labels.pipeline | query | sortByLabel "summary"
            }}{{ if $index }}, {{ end }}{{ .Labels.summary }} ({{ .Labels.cause }}){{
            end }}'
        expr: |
          avg_over_time(pipeline:redrive_retries:rate5m[30m]) > 0.1
          and
          avg_over_time(pipeline:redrive_retries:rate5m[30m])
            > 3 * avg_over_time(pipeline:redrive_retries:rate5m[1d] offset 1h)
        for: 10m
        labels:
          severity: warning
          team: messaging
      - alert: RedriveRetryTierStuck
        annotations:
          description: 'The messages have waited longer than their delay, and are not
            retried. Run `kubectl -n {{ $labels.resource_namespace }} describe retrypipeline
            {{ $labels.pipeline }}`: the conditions name most causes, such as a work queue
            that accepts no messages, or a client that consumes from the retry queue.'
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/stuck-messages.md#redriveretrytierstuck
          summary: '{{ $value }} messages do not leave the retry queue {{ $labels.queue
            }}'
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
        labels:
          outage: "true"
          severity: warning
          team: messaging
      - alert: RedriveDeadLetteringStuck
        annotations:
          description: 'The next queue accepts no messages. A queue that holds 32 dead
            letters dead-letters no further messages, so retries stop. Run `kubectl -n
            {{ $labels.resource_namespace }} describe retrypipeline {{ $labels.pipeline
            }}`: the condition Ready names the queue that holds them. Make room in the
            next queue, or start its nodes.'
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/stuck-messages.md#redrivedeadletteringstuck
          summary: Dead letters of {{ $labels.resource_namespace }}/{{ $labels.pipeline
            }} do not reach their next queue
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
        labels:
          outage: "true"
          severity: warning
          team: messaging
      - alert: RedriveSourceWithoutConsumers
        annotations:
          description: No message of {{ $labels.resource_namespace }}/{{ $labels.pipeline
            }} is processed. Run `kubectl -n {{ $labels.resource_namespace }} get pods`
            to check whether the consumer runs, then check whether it reaches the broker.
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/consumers.md#redrivesourcewithoutconsumers
          summary: '{{ $labels.queue }} has {{ $value }} messages and no consumer'
        expr: |
          max by (resource_namespace, pipeline, owner, vhost, queue) (
            redrive_queue_messages_ready{role="source"} > 0
            and redrive_queue_consumers{role="source"} == 0
          )
        for: 5m
        labels:
          outage: "true"
          severity: warning
          team: messaging
      - alert: RedriveBacklogSlow
        annotations:
          description: The consumers of {{ $labels.resource_namespace }}/{{ $labels.pipeline
            }} are too slow or blocked, so messages are processed late. Run `kubectl -n
            {{ $labels.resource_namespace }} get pods` to find the consumer, and check
            its log before you add consumers.
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/consumers.md#redrivebacklogslow
          summary: '{{ $labels.queue }} {{ if gt $value 1e12 }}has a backlog and delivers
            no messages{{ else }}needs {{ $value | humanizeDuration }} to deliver its
            backlog{{ end }}'
        expr: |-
          (
            max by (resource_namespace, pipeline, owner, vhost, queue) (redrive_queue_messages_ready{role="source"}) > 0
            and on (resource_namespace, pipeline, vhost, queue)
            max_over_time(redrive_queue_consumers{role="source"}[5m]) > 0
          )
            / sum by (resource_namespace, pipeline, owner, vhost, queue) (
              rate(redrive_queue_deliveries_total{role="source"}[10m])
            )
            > 7200
        for: 10m
        labels:
          severity: warning
          team: messaging
      - alert: RedriveConsumersLoseMessages
        annotations:
          description: The consumers use automatic acknowledgement. Run `redrive check
            {{ $labels.pipeline }} -n {{ $labels.resource_namespace }}` to confirm it,
            and switch them to manual acknowledgement.
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/consumers.md#redriveconsumerslosemessages
          summary: Consumers of {{ $labels.resource_namespace }}/{{ $labels.pipeline }}
            lose every message that fails
        expr: |
          max by (resource_namespace, pipeline, owner) (
            redrive_pipeline_condition{type="ConsumersHealthy",status="False",reason="AutoAcknowledging"}
            or ALERTS{alertname="RedriveConsumersLoseMessages",alertstate="firing"}
            and on (resource_namespace, pipeline) pipeline:redrive_unreported:info
          ) == 1
        for: 1m
        labels:
          severity: critical
          team: messaging
      - alert: RedriveConsumerMistake
        annotations:
          description: Messages are redelivered repeatedly, or are not processed. Run
            `redrive check {{ $labels.pipeline }} -n {{ $labels.resource_namespace }}`
            or read the condition ConsumersHealthy to find out what to change.
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/consumers.md#redriveconsumermistake
          summary: Consumers of {{ $labels.resource_namespace }}/{{ $labels.pipeline }}
            mishandle failed messages, starting with {{ $labels.reason }}
        expr: |
          max by (resource_namespace, pipeline, owner, reason) (
            ALERTS{alertname="RedriveConsumerMistake"}
            and on (resource_namespace, pipeline, owner)
            redrive_pipeline_condition{type="ConsumersHealthy",status="False",reason!="AutoAcknowledging"}
            or on (resource_namespace, pipeline, owner)
            redrive_pipeline_condition{type="ConsumersHealthy",status="False",reason!="AutoAcknowledging"}
          ) == 1
        for: 15m
        labels:
          outage: "true"
          severity: warning
          team: messaging
    - name: redrive-pipelines
      rules:
      - alert: RedriveBrokerUnreachable
        annotations:
          description: 'Redrive detects and repairs no drift there, and starts no replay.
            If the broker works, it still retries messages. Run `kubectl get retrypipelines
            -A -o wide`: the condition Ready names the cause, such as the network, the
            credentials or the certificate.'
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/broker.md#redrivebrokerunreachable
          summary: The operator can't read {{ if $labels.vhost }}vhost {{ $labels.vhost
            }} of {{ end }}{{ $labels.broker }}
        expr: |
          max by (broker, vhost) (redrive_broker_up) == 0
          or max by (broker, vhost) (
            ALERTS{alertname="RedriveBrokerUnreachable",alertstate="firing"}
            and on (broker, vhost) (last_over_time(redrive_broker_up[10m]) unless on (broker, vhost) redrive_broker_up)
          )
        for: 3m
        labels:
          severity: critical
          team: messaging
      - alert: RedriveBrokerMetricsMissing
        annotations:
          description: The alerts on broker alarms, dropped messages and error budgets
            may stay silent. Check that Prometheus scrapes /metrics and /metrics/detailed
            of every node. With TLS, the port of a RabbitmqCluster is prometheus-tls.
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/broker.md#redrivebrokermetricsmissing
          summary: Prometheus lacks RabbitMQ's metrics for {{ $value }} work queues of
            vhost {{ $labels.vhost }}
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
        labels:
          severity: warning
          team: messaging
      - alert: RedriveDriftRepeated
        annotations:
          description: 'Another user or tool keeps changing the same objects, such as
            an application that declares them at each start. Messages may be lost before
            each repair. Run `kubectl -n {{ $labels.resource_namespace }} describe retrypipeline
            {{ $labels.pipeline }}`: status.drift.last names the user, if known.'
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/pipeline.md#redrivedriftrepeated
          summary: Redrive has repaired {{ $labels.resource_namespace }}/{{ $labels.pipeline
            }} {{ $value | humanize }} times in an hour
        expr: |
          sum by (resource_namespace, pipeline, owner) (
            increase(redrive_pipeline_drift_corrections_total[1h])
          ) > 3
        for: 1m
        labels:
          severity: warning
          team: messaging
      - alert: RedriveDangerousPolicy
        annotations:
          description: 'The policy overrides the pipeline''s own policy, or sets a key
            that loses or misroutes messages. Run `kubectl -n {{ $labels.resource_namespace
            }} describe retrypipeline {{ $labels.pipeline }}`: the condition Ready names
            the policy and the key. Narrow the pattern of that policy, or remove the key.'
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/pipeline.md#redrivedangerouspolicy
          summary: Another user's policy endangers messages of {{ $labels.resource_namespace
            }}/{{ $labels.pipeline }}
        expr: |
          max by (resource_namespace, pipeline, owner, reason) (
            redrive_pipeline_condition{type="Ready",status="False",reason=~"PolicyShadowed|PolicyConflict"}
            or ALERTS{alertname="RedriveDangerousPolicy",alertstate="firing"}
            and on (resource_namespace, pipeline) pipeline:redrive_unreported:info
          ) == 1
        for: 1m
        labels:
          severity: critical
          team: messaging
      - alert: RedrivePipelineNotReady
        annotations:
          description: 'Messages may be lost or misrouted, or Redrive has not applied
            an edit. Run `kubectl -n {{ $labels.resource_namespace }} describe retrypipeline
            {{ $labels.pipeline }}`: the message of the condition Ready names the next
            step.'
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/pipeline.md#redrivepipelinenotready
          summary: '{{ $labels.resource_namespace }}/{{ $labels.pipeline }} is not Ready:
            {{ $labels.reason }}'
        expr: |
          max by (resource_namespace, pipeline, owner, reason) (
            redrive_pipeline_condition{
              type="Ready",
              status="False",
              reason!~"BrokerUnreachable|Timeout|DeadLettersStuck|DriftFound|PolicyShadowed|PolicyConflict"
            }
          ) == 1
        for: 15m
        labels:
          severity: warning
          team: messaging
    - name: redrive-recovery
      rules:
      - alert: RedriveRetriesPaused
        annotations:
          description: 'The circuit breaker is open, so each rejected message goes straight
            to the dead-letter queue. Run `kubectl -n {{ $labels.resource_namespace }}
            describe retrypipeline {{ $labels.pipeline }}`: status.recovery names the
            reason. Then check the dependency of the consumers, and that the operator
            runs.'
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/outage.md#redriveretriespaused
          summary: Retries of {{ $labels.resource_namespace }}/{{ $labels.pipeline }}
            are paused
          top_cause: '{{ range printf "pipeline:redrive_top_cause:messages{resource_namespace=%q,pipeline=%q}"
            $labels.resource_namespace $labels.pipeline | query }}{{ .Labels.summary }}
            ({{ .Labels.cause }}){{ end }} {{- if printf "redrive_dead_letter_survey_partial{resource_namespace=%q,pipeline=%q}
            == 1" $labels.resource_namespace $labels.pipeline | query }}, in a sample{{
            end }}'
        expr: |
          max by (resource_namespace, pipeline, owner) (redrive_pipeline_retries_paused) == 1
          or (
            last_over_time(pipeline:redrive_retries_paused:bool[1d]) == 1
            and on () absent(redrive_pipeline_info)
          )
        for: 15m
        labels:
          severity: warning
          team: messaging
      - alert: RedriveMessagesGivenUp
        annotations:
          description: The work of these messages is not done, and Redrive does not replay
            them again. Run `redrive inspect {{ $labels.pipeline }} -n {{ $labels.resource_namespace
            }}` to find out why they fail, then replay, move or delete them.
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/outage.md#redrivemessagesgivenup
          summary: Recovery has given up on {{ $value }} messages of {{ $labels.resource_namespace
            }}/{{ $labels.pipeline }}
          top_cause: '{{ range printf "pipeline:redrive_top_cause:messages{resource_namespace=%q,pipeline=%q}"
            $labels.resource_namespace $labels.pipeline | query }}{{ .Labels.summary }}
            ({{ .Labels.cause }}){{ end }} {{- if printf "redrive_dead_letter_survey_partial{resource_namespace=%q,pipeline=%q}
            == 1" $labels.resource_namespace $labels.pipeline | query }}, in a sample{{
            end }}'
        expr: |
          max by (resource_namespace, pipeline, owner) (redrive_recovery_given_up_messages) > 0
        for: 5m
        labels:
          severity: warning
          team: messaging
      - alert: RedriveRecoveryBlocked
        annotations:
          description: 'Dead letters are not replayed automatically. Run `kubectl -n {{
            $labels.resource_namespace }} describe retrypipeline {{ $labels.pipeline }}`:
            status.recovery.message names the cause.'
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/outage.md#redriverecoveryblocked
          summary: Recovery of {{ $labels.resource_namespace }}/{{ $labels.pipeline }}
            is blocked
          top_cause: '{{ range printf "pipeline:redrive_top_cause:messages{resource_namespace=%q,pipeline=%q}"
            $labels.resource_namespace $labels.pipeline | query }}{{ .Labels.summary }}
            ({{ .Labels.cause }}){{ end }} {{- if printf "redrive_dead_letter_survey_partial{resource_namespace=%q,pipeline=%q}
            == 1" $labels.resource_namespace $labels.pipeline | query }}, in a sample{{
            end }}'
        expr: |
          max by (resource_namespace, pipeline, owner) (max_over_time(redrive_recovery_state{state="Blocked"}[5m])) == 1
        for: 30m
        labels:
          severity: warning
          team: messaging
    - name: redrive-replays
      rules:
      - alert: RedriveReplayStopped
        annotations:
          description: 'Some of the messages that the replay selected are still dead letters,
            or failed again. Run `kubectl -n {{ $labels.resource_namespace }} describe
            dlqreplay {{ $labels.replay }}`: status.summary names the cause. Repair it,
            and replay ten messages before the rest.'
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/replays.md#redrivereplaystopped
          summary: Replay {{ $labels.resource_namespace }}/{{ $labels.replay }} ended
            as {{ $labels.phase }}
        expr: |
          max by (resource_namespace, replay, pipeline, owner, phase) (
            redrive_replay_phase{phase=~"Stopped|Unroutable|Failed|CompletedWithFailures|MessagesReturned|ScanLimitReached|DeadlineExceeded|PreflightFailed|ApprovalExpired|ApprovalMismatch|ApprovalUnverifiable"}
          ) == 1
          unless on (resource_namespace, replay) redrive_replay_phase{phase=~"Stopped|Unroutable|Failed|CompletedWithFailures|MessagesReturned|ScanLimitReached|DeadlineExceeded|PreflightFailed|ApprovalExpired|ApprovalMismatch|ApprovalUnverifiable"} offset 1h
          unless on (resource_namespace, replay) redrive_replay_automatic
        for: 0m
        labels:
          severity: warning
          team: messaging
      - alert: RedriveReplayPaused
        annotations:
          description: 'The replay waits for a consumer, for room in the target, for the
            broker, or until messages no longer fail. Other replays of the pipeline wait
            for it. Run `kubectl -n {{ $labels.resource_namespace }} describe dlqreplay
            {{ $labels.replay }}`: status.progress.message names the cause.'
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/replays.md#redrivereplaypaused
          summary: Replay {{ $labels.resource_namespace }}/{{ $labels.replay }} has waited
            for half an hour
        expr: |
          max by (resource_namespace, replay, pipeline, owner) (
            redrive_replay_phase{phase=~"Paused|Canary"}
          ) == 1
        for: 30m
        labels:
          severity: warning
          team: messaging
      - alert: RedriveReplayUnaudited
        annotations:
          description: 'The audit stream accepts no records. They are only in the log
            of the replay worker, and the first ones in the status of the replay. Run
            `kubectl -n {{ $labels.resource_namespace }} describe dlqreplay {{ $labels.replay
            }}`: the condition Audited names the cause, and status.progress.unaudited
            the number of these messages.'
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/replays.md#redrivereplayunaudited
          summary: Replay {{ $labels.resource_namespace }}/{{ $labels.replay }} moves
            messages without durable audit records
        expr: |
          max by (resource_namespace, replay, pipeline, owner) (
            redrive_replay_condition{type="Audited",status="False"}
          ) == 1
          unless on (resource_namespace, replay) redrive_replay_condition{type="Audited",status="False"} offset 1h
        for: 0m
        labels:
          severity: warning
          team: messaging
      - alert: RedriveReplayAwaitingApproval
        annotations:
          description: The replay moves no messages until a user other than the requester
            approves it. That user checks the plan and runs `redrive approve {{ $labels.replay
            }} -n {{ $labels.resource_namespace }}`.
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/replays.md#redrivereplayawaitingapproval
          summary: Replay {{ $labels.resource_namespace }}/{{ $labels.replay }} waits
            for approval
        expr: |
          max by (resource_namespace, replay, pipeline, owner) (
            redrive_replay_phase{phase="AwaitingApproval"}
          ) == 1
        for: 15m
        labels:
          severity: info
          team: messaging
      - alert: RedriveReplayStarted
        annotations:
          description: The consumers of {{ $labels.pipeline }} receive messages that failed
            before. Watch their logs for errors. To pause the replay, run `redrive suspend
            {{ $labels.replay }} -n {{ $labels.resource_namespace }}`.
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/replays.md#redrivereplaystarted
          summary: Replay {{ $labels.resource_namespace }}/{{ $labels.replay }} moves
            messages
        expr: |
          max by (resource_namespace, replay, pipeline, owner) (
            redrive_replay_phase{phase="Running"}
          ) == 1
          unless on (resource_namespace, replay) redrive_replay_automatic
        for: 0m
        labels:
          severity: info
          team: messaging
      - alert: RedriveReplayFinished
        annotations:
          description: The replay has moved every message that it selected, or its dry
            run has ended. Run `kubectl -n {{ $labels.resource_namespace }} get retrypipeline
            {{ $labels.pipeline }}` to check that no messages return to the dead-letter
            queue (column DLQ).
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/replays.md#redrivereplayfinished
          summary: Replay {{ $labels.resource_namespace }}/{{ $labels.replay }} is complete
        expr: |
          max by (resource_namespace, replay, pipeline, owner) (redrive_replay_phase{phase="Completed"}) == 1
          unless on (resource_namespace, replay) redrive_replay_phase{phase="Completed"} offset 15m
          unless on (resource_namespace, replay) redrive_replay_automatic
        for: 0m
        labels:
          severity: info
          team: messaging
      - alert: RedriveDiscardDone
        annotations:
          description: These messages of {{ $labels.pipeline }} can't be recovered. The
            audit trail has a record of each. To print the records, run `redrive audit
            {{ $labels.replay }} -n {{ $labels.resource_namespace }}` with the options
            --broker and --audit-vhost.
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/replays.md#redrivediscarddone
          summary: Replay {{ $labels.resource_namespace }}/{{ $labels.replay }} deleted
            {{ $value }} dead letters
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
        labels:
          severity: info
          team: messaging
    - name: redrive-operator
      rules:
      - alert: RedriveOperatorDown
        annotations:
          description: All other alerts on its metrics are silent. If the operator does
            not run, the broker still retries messages, but Redrive repairs nothing and
            starts no replay. Run `kubectl get pods -A -l app.kubernetes.io/name=redrive,app.kubernetes.io/component=controller`
            to check whether its pods run, then check whether Prometheus scrapes them.
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/operator.md#redriveoperatordown
          summary: Prometheus receives no metrics from the operator
        expr: absent(redrive_build_info)
        for: 5m
        labels:
          severity: critical
          team: messaging
      - alert: RedriveNoLeader
        annotations:
          description: Without a leader, Redrive repairs no drift, applies no edits and
            starts no replay. With two leaders, one has lost the Lease and stops writing
            within seconds. Run `kubectl -n {{ $labels.namespace }} get lease {{ $labels.name
            }} -o yaml` to find the holder, and check the logs of the pods.
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/operator.md#redrivenoleader
          summary: '{{ $value }} operator pods hold the Lease {{ $labels.namespace }}/{{
            $labels.name }}'
        expr: sum by (namespace, name) (leader_election_master_status and on (instance)
          redrive_build_info) != 1
        for: 3m
        labels:
          severity: critical
          team: messaging
      - alert: RedriveReconcileErrors
        annotations:
          description: Redrive applies edits late or not at all. Run `kubectl get retrypipelines,dlqreplays
            -A -o wide` and read the operator's log to find the cause, often a broker
            or a missing RBAC permission.
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/operator.md#redrivereconcileerrors
          summary: '{{ $value | humanizePercentage }} of the reconciliations of the controller
            {{ $labels.controller }} fail'
        expr: |
          sum by (controller) (rate(controller_runtime_reconcile_errors_total{controller=~"retrypipeline|dlqreplay"}[10m]))
            / sum by (controller) (rate(controller_runtime_reconcile_total{controller=~"retrypipeline|dlqreplay"}[10m]))
            > 0.1
        for: 10m
        labels:
          severity: warning
          team: messaging
    - name: redrive-budgets
      rules:
      - alert: RedriveBudgetBurnsFast
        annotations:
          description: Messages are late or become dead letters. At this rate the monthly
            budget of the objective {{ $labels.slo }} lasts two days. Run `kubectl -n
            {{ $labels.resource_namespace }} describe retrypipeline {{ $labels.pipeline
            }}` to find out which queues fill up, then check the consumer and its dependencies.
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/outage.md#redrivebudgetburnsfast
          summary: '{{ $labels.resource_namespace }}/{{ $labels.pipeline }} uses its error
            budget {{ $value | humanize }} times as fast as allowed'
          top_cause: '{{ range printf "pipeline:redrive_top_cause:messages{resource_namespace=%q,pipeline=%q}"
            $labels.resource_namespace $labels.pipeline | query }}{{ .Labels.summary }}
            ({{ .Labels.cause }}){{ end }} {{- if printf "redrive_dead_letter_survey_partial{resource_namespace=%q,pipeline=%q}
            == 1" $labels.resource_namespace $labels.pipeline | query }}, in a sample{{
            end }}'
        expr: |
          pipeline:redrive_budget_burn:ratio1h > 14.4
          and pipeline:redrive_budget_burn:ratio5m > 14.4
        for: 2m
        labels:
          severity: warning
          team: messaging
      - alert: RedriveBudgetBurnsSlowly
        annotations:
          description: Some messages fail all the time. At this rate the monthly budget
            of the objective {{ $labels.slo }} lasts five days. Run `redrive inspect {{
            $labels.pipeline }} -n {{ $labels.resource_namespace }}` to find out which
            messages fail.
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/outage.md#redrivebudgetburnsslowly
          summary: '{{ $labels.resource_namespace }}/{{ $labels.pipeline }} uses its error
            budget {{ $value | humanize }} times as fast as allowed'
          top_cause: '{{ range printf "pipeline:redrive_top_cause:messages{resource_namespace=%q,pipeline=%q}"
            $labels.resource_namespace $labels.pipeline | query }}{{ .Labels.summary }}
            ({{ .Labels.cause }}){{ end }} {{- if printf "redrive_dead_letter_survey_partial{resource_namespace=%q,pipeline=%q}
            == 1" $labels.resource_namespace $labels.pipeline | query }}, in a sample{{
            end }}'
        expr: |
          pipeline:redrive_budget_burn:ratio6h > 6
          and pipeline:redrive_budget_burn:ratio30m > 6
        for: 15m
        labels:
          severity: warning
          team: messaging
    - name: redrive-brokers
      rules:
      - alert: RedriveBrokerAlarm
        annotations:
          description: The node is short of memory, disk space or file descriptors. Without
            memory or disk space the whole cluster {{ $labels.rabbitmq_cluster }} blocks
            producers and replays. Without file descriptors the node accepts no new connections.
            Run `rabbitmqctl status` on the node to find the cause. Check which queues
            have grown, and pause replays.
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/broker.md#redrivebrokeralarm
          summary: Resource alarm on {{ $labels.rabbitmq_node }}
        expr: |
          max by (instance) (
            rabbitmq_alarms_memory_used_watermark == 1
            or rabbitmq_alarms_free_disk_space_watermark == 1
            or rabbitmq_alarms_file_descriptor_limit == 1
          )
          * on (instance) group_left (rabbitmq_cluster, rabbitmq_node)
          max by (instance, rabbitmq_cluster, rabbitmq_node) (rabbitmq_identity_info)
        for: 1m
        labels:
          severity: critical
          team: messaging
      - alert: RedriveBrokerNodeDown
        annotations:
          description: Quorum queues without a majority of their nodes neither accept
            nor deliver messages, and dead letters that lead to them are held. Run `rabbitmqctl
            cluster_status` to find the missing nodes, and start them. Do not remove a
            node from the cluster while it can return.
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/broker.md#redrivebrokernodedown
          summary: '{{ $labels.rabbitmq_node }} can''t reach {{ $value }} nodes of its
            cluster'
        expr: |
          max by (instance) (rabbitmq_unreachable_cluster_peers_count > 0)
          * on (instance) group_left (rabbitmq_cluster, rabbitmq_node)
          max by (instance, rabbitmq_cluster, rabbitmq_node) (rabbitmq_identity_info)
        for: 2m
        labels:
          severity: critical
          team: messaging
      - alert: RedriveUnroutableMessages
        annotations:
          description: These messages are lost, because their publisher did not set the
            flag mandatory. A binding is missing, or a routing key is wrong. First run
            `kubectl get retrypipelines -A -o wide` to check the pipelines on this broker
            for drift.
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/broker.md#redriveunroutablemessages
          summary: '{{ $labels.instance }} dropped {{ $value | humanize }} messages that
            it could not route to a queue'
        expr: |
          sum by (instance) (
            increase(rabbitmq_global_messages_unroutable_dropped_total[10m])
          ) > 0
        for: 1m
        labels:
          severity: warning
          team: messaging
      - alert: RedriveDeliveryLimitHits
        annotations:
          description: 'These messages crash their consumers, or the consumers crash for
            another reason. The exporter does not report the queue: check quarantine and
            dead-letter queues for new messages, and the consumers for restarts.'
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/consumers.md#redrivedeliverylimithits
          summary: '{{ $value | humanize }} messages on {{ $labels.instance }} exceeded
            their delivery limit'
        expr: |
          sum by (instance) (
            increase(rabbitmq_global_messages_dead_lettered_delivery_limit_total[10m])
          ) > 0
        for: 1m
        labels:
          severity: warning
          team: messaging
      - alert: RedriveDeadLettersDropped
        annotations:
          description: 'These messages are lost, because their queue has no dead-letter
            exchange. Find the queue: it has no pipeline, or the policy of its pipeline
            is overridden or missing. `kubectl get retrypipelines -A` shows such pipelines
            as not Ready.'
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/broker.md#redrivedeadlettersdropped
          summary: '{{ $labels.instance }} deleted {{ $value | humanize }} messages that
            failed'
        expr: |
          sum by (instance) (
            increase(rabbitmq_global_messages_dead_lettered_rejected_total{dead_letter_strategy="disabled"}[10m])
          )
          + sum by (instance) (
            increase(rabbitmq_global_messages_dead_lettered_delivery_limit_total{dead_letter_strategy="disabled"}[10m])
          ) > 0
        for: 1m
        labels:
          severity: warning
          team: messaging
      - alert: RedriveDeadLettersUnconfirmed
        annotations:
          description: The next queues accept no messages. A queue that holds 32 dead
            letters dead-letters no further messages. Find the queue that has more messages
            than ready and unacknowledged ones, and make room in the queue that its dead
            letters lead to.
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/stuck-messages.md#redrivedeadlettersunconfirmed
          summary: '{{ $value }} dead letters on {{ $labels.instance }} do not reach their
            next queue'
        expr: |
          (
            sum by (instance) (
              rabbitmq_global_messages_dead_lettered_rejected_total{dead_letter_strategy="at_least_once"}
            )
            + sum by (instance) (
              rabbitmq_global_messages_dead_lettered_expired_total{dead_letter_strategy="at_least_once"}
            )
            + sum by (instance) (
              rabbitmq_global_messages_dead_lettered_delivery_limit_total{dead_letter_strategy="at_least_once"}
            )
            - sum by (instance) (rabbitmq_global_messages_dead_lettered_confirmed_total)
            > 0
          )
          and on (instance)
          sum by (instance) (increase(rabbitmq_global_messages_dead_lettered_confirmed_total[10m])) == 0
        for: 10m
        labels:
          severity: critical
          team: messaging
    - name: redrive-broker-queues
      rules:
      - alert: RedriveBrokerDlqDeep
        annotations:
          description: 'These messages have failed for good, and no pipeline manages the
            queue. Find the owner of the queue, and create a RetryPipeline for it: `redrive
            import` prints the manifest.'
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/dead-letters.md#redrivebrokerdlqdeep
          summary: '{{ $value }} dead letters in {{ $labels.queue }} of vhost {{ $labels.vhost
            }}'
        expr: |
          max by (vhost, queue) (rabbitmq_detailed_queue_messages{queue=~".+[.]dlq([.]quarantine[.].+)?"}) > 100
          unless on (vhost, queue) redrive_queue_messages
        for: 5m
        labels:
          severity: warning
          team: messaging
      - alert: RedriveBrokerDlqGrowing
        annotations:
          description: The consumer of the work queue or one of its dependencies is failing.
            Find the common cause in the consumer's log before you move any messages back.
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/dead-letters.md#redrivebrokerdlqgrowing
          summary: '{{ $labels.queue }} of vhost {{ $labels.vhost }} grows by {{ $value
            | humanize }} messages per second'
        expr: |
          sum by (vhost, queue) (deriv(rabbitmq_detailed_queue_messages{queue=~".+[.]dlq([.]quarantine[.].+)?"}[5m])) > 1
          unless on (vhost, queue) last_over_time(redrive_queue_messages[1h])
        for: 5m
        labels:
          severity: critical
          team: messaging
      - alert: RedriveBrokerSourceWithoutConsumers
        annotations:
          description: The messages are not processed. The queue has a dead-letter queue,
            so it is probably a work queue. Check whether its consumer runs and reaches
            the broker.
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/consumers.md#redrivebrokersourcewithoutconsumers
          summary: '{{ $labels.queue }} of vhost {{ $labels.vhost }} has {{ $value }}
            messages and no consumer'
        expr: |
          (
            max by (vhost, queue) (rabbitmq_detailed_queue_messages_ready) > 0
            and on (vhost, queue)
            max by (vhost, queue) (rabbitmq_detailed_queue_consumers) == 0
            and on (vhost, queue)
            label_replace(rabbitmq_detailed_queue_messages{queue=~".+[.]dlq"}, "queue", "$1", "queue", "(.+)[.]dlq")
          )
          unless on (vhost, queue) last_over_time(redrive_queue_messages[1h])
        for: 5m
        labels:
          severity: critical
          team: messaging
      - alert: RedriveBrokerDeadLetteringStuck
        annotations:
          description: The next queue accepts no messages, so this queue dead-letters
            no further messages. Make room in the next queue, or start its nodes. Messages
            that wait for a delayed retry of RabbitMQ 4.3 count as well.
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/stuck-messages.md#redrivebrokerdeadletteringstuck
          summary: '{{ $labels.queue }} of vhost {{ $labels.vhost }} holds {{ $value }}
            dead letters'
        expr: |
          max by (vhost, queue) (
            rabbitmq_detailed_queue_messages
              - rabbitmq_detailed_queue_messages_ready
              - rabbitmq_detailed_queue_messages_unacked
          ) >= 32
          unless on (vhost, queue) last_over_time(redrive_queue_messages[1h])
        for: 10m
        labels:
          severity: critical
          team: messaging
    - name: redrive-rates
      rules:
      - expr: |
          sum by (resource_namespace, pipeline, owner, vhost, queue) (
            avg_over_time(redrive_queue_messages{role="retry"}[5m])
              / (redrive_queue_delay_seconds{role="retry"} > 0)
          )
        record: queue:redrive_retries:rate5m
      - expr: sum by (resource_namespace, pipeline, owner) (queue:redrive_retries:rate5m)
        record: pipeline:redrive_retries:rate5m
      - expr: |
          sum by (resource_namespace, pipeline, owner) (
            clamp_min(deriv(redrive_queue_messages{role="dlq"}[5m]), 0)
          )
        record: pipeline:redrive_dead_letters:rate5m
      - expr: |
          sum by (resource_namespace, pipeline, owner) (
            max by (resource_namespace, pipeline, owner, vhost, queue) (
              redrive_queue_consumers{role="source"} * 0
            )
            + on (vhost, queue) group_left ()
            sum by (vhost, queue) (rate(rabbitmq_detailed_queue_messages_acked_total[5m]))
          )
        record: pipeline:redrive_acknowledged:rate5m
    - name: redrive-outage-state
      rules:
      - expr: |
          max by (resource_namespace, pipeline, owner) (redrive_queue_messages{role="dlq"})
          or max by (resource_namespace, pipeline, owner) (last_over_time(redrive_queue_messages{role="dlq"}[5m]))
        record: pipeline:redrive_dead_letters:messages
      - expr: |
          sum by (resource_namespace, pipeline, owner) (
            max by (resource_namespace, pipeline, owner, error_type) (last_over_time(redrive_dead_letters[5m]))
          )
          or 0 * pipeline:redrive_dead_letters:messages
        record: pipeline:redrive_dead_letters:surveyed
      - expr: |
          group by (resource_namespace, pipeline, owner) (
            redrive_queue_messages{role="dlq"}
            and on (vhost, queue) count by (vhost, queue) (
              group by (resource_namespace, pipeline, vhost, queue) (redrive_queue_messages{role="dlq"})
            ) > 1
            and on (resource_namespace, pipeline) time() - redrive_dead_letter_survey_timestamp_seconds < 900
          )
          or pipeline:redrive_shared_dlq_surveyed:info and changes(pipeline:redrive_dead_letters:messages[5m]) == 0
        record: pipeline:redrive_shared_dlq_surveyed:info
      - expr: |
          pipeline:redrive_dead_letters:surveyed - min_over_time(pipeline:redrive_dead_letters:surveyed[1h])
            <= pipeline:redrive_dead_letters:messages - min_over_time(pipeline:redrive_dead_letters:messages[1h])
          and pipeline:redrive_shared_dlq_surveyed:info
          or pipeline:redrive_dead_letters:messages - min_over_time(pipeline:redrive_dead_letters:messages[1h])
        record: pipeline:redrive_dead_letters:growth1h
      - expr: |
          pipeline:redrive_dead_letters:surveyed - min_over_time(pipeline:redrive_dead_letters:surveyed[3h])
            <= pipeline:redrive_dead_letters:messages - min_over_time(pipeline:redrive_dead_letters:messages[3h])
          and pipeline:redrive_shared_dlq_surveyed:info
          or pipeline:redrive_dead_letters:messages - min_over_time(pipeline:redrive_dead_letters:messages[3h])
        record: pipeline:redrive_dead_letters:growth3h
      - expr: |
          group by (resource_namespace, pipeline, owner) (
            pipeline:redrive_dead_letters:growth3h
              > 0.02 * sum by (resource_namespace, pipeline, owner) (increase(redrive_queue_deliveries_total{role="source"}[3h]))
            or pipeline:redrive_dead_letters:growth3h > 0
            and on (resource_namespace, pipeline) last_over_time(redrive_recovery_state{reason="Outage"}[1h])
          )
        record: pipeline:redrive_failing:info
      - expr: |
          topk by (resource_namespace, pipeline) (1,
            max by (resource_namespace, pipeline, owner, cause, summary) (redrive_dead_letter_cause_messages)
          )
          or on (resource_namespace, pipeline) (
            pipeline:redrive_top_cause:messages
            and on (resource_namespace, pipeline) pipeline:redrive_dead_letters:messages > 0
          )
        record: pipeline:redrive_top_cause:messages
      - expr: max by (resource_namespace, pipeline, owner) (redrive_pipeline_retries_paused)
        record: pipeline:redrive_retries_paused:bool
      - expr: |
          max by (resource_namespace, pipeline) (last_over_time(redrive_pipeline_info[10m]))
          unless on (resource_namespace, pipeline) redrive_pipeline_info
        record: pipeline:redrive_unreported:info
      - expr: |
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
        record: pipeline:redrive_outage:dead_letters
      - expr: |
          count by (owner) (
            ALERTS{outage="true",owner!="",alertstate="firing"}
            or ALERTS{outage="true",owner!="",alertname="RedriveOutageUnresolved"}
          )
          or count by (resource_namespace) (
            ALERTS{outage="true",owner="",alertstate="firing"}
            or ALERTS{outage="true",owner="",alertname="RedriveOutageUnresolved"}
          )
        record: team:redrive_outage_alerts:count
      - expr: |
          pipeline:redrive_outage:start_time and last_over_time(pipeline:redrive_outage:dead_letters[1h])
          or pipeline:redrive_outage:start_time
          and on () max_over_time(ALERTS{alertname=~"RedriveOperatorDown|RedriveNoLeader",alertstate="firing"}[1h])
          or time() + 0 * pipeline:redrive_outage:dead_letters
        record: pipeline:redrive_outage:start_time
      - expr: |
          max by (owner) (pipeline:redrive_outage:start_time{owner!=""})
          or max by (resource_namespace) (pipeline:redrive_outage:start_time{owner=""})
        record: team:redrive_outage:latest_start_time
    - name: redrive-slo
      rules:
      - expr: pipeline:redrive_acknowledged:rate5m + pipeline:redrive_dead_letters:rate5m
        record: pipeline:redrive_outcomes:rate5m
      - expr: |
          pipeline:redrive_dead_letters:rate5m
          + on (resource_namespace, pipeline, owner) (
            sum by (resource_namespace, pipeline, owner) (
              queue:redrive_retries:rate5m
              and on (resource_namespace, pipeline, vhost, queue)
              redrive_queue_delay_seconds{role="retry"} >= 120
            )
            or pipeline:redrive_dead_letters:rate5m * 0
          )
        labels:
          slo: two-minutes
        record: pipeline:redrive_failures:rate5m
      - expr: pipeline:redrive_dead_letters:rate5m
        labels:
          slo: half-hour
        record: pipeline:redrive_failures:rate5m
      - expr: |
          time() - (
            min by (resource_namespace, pipeline, owner) (redrive_dead_letter_oldest_timestamp_seconds)
            or min by (resource_namespace, pipeline, owner) (redrive_queue_nonempty_since_timestamp_seconds{role="dlq"})
          ) > bool 3600
        record: pipeline:redrive_triage_late:bool
      - expr: |
          (
            pipeline:redrive_failures:rate5m{slo="two-minutes"}
              / ignoring (slo) group_left () pipeline:redrive_outcomes:rate5m / 0.01
          )
          or
          (
            pipeline:redrive_failures:rate5m{slo="half-hour"}
              / ignoring (slo) group_left () pipeline:redrive_outcomes:rate5m / 0.001
          )
        record: pipeline:redrive_budget_burn:ratio5m
      - expr: |
          (
            avg_over_time(pipeline:redrive_failures:rate5m{slo="two-minutes"}[30m])
              / ignoring (slo) group_left () avg_over_time(pipeline:redrive_outcomes:rate5m[30m]) / 0.01
          )
          or
          (
            avg_over_time(pipeline:redrive_failures:rate5m{slo="half-hour"}[30m])
              / ignoring (slo) group_left () avg_over_time(pipeline:redrive_outcomes:rate5m[30m]) / 0.001
          )
        record: pipeline:redrive_budget_burn:ratio30m
      - expr: |
          (
            avg_over_time(pipeline:redrive_failures:rate5m{slo="two-minutes"}[1h])
              / ignoring (slo) group_left () avg_over_time(pipeline:redrive_outcomes:rate5m[1h]) / 0.01
          )
          or
          (
            avg_over_time(pipeline:redrive_failures:rate5m{slo="half-hour"}[1h])
              / ignoring (slo) group_left () avg_over_time(pipeline:redrive_outcomes:rate5m[1h]) / 0.001
          )
        record: pipeline:redrive_budget_burn:ratio1h
      - expr: |
          (
            avg_over_time(pipeline:redrive_failures:rate5m{slo="two-minutes"}[6h])
              / ignoring (slo) group_left () avg_over_time(pipeline:redrive_outcomes:rate5m[6h]) / 0.01
          )
          or
          (
            avg_over_time(pipeline:redrive_failures:rate5m{slo="half-hour"}[6h])
              / ignoring (slo) group_left () avg_over_time(pipeline:redrive_outcomes:rate5m[6h]) / 0.001
          )
        record: pipeline:redrive_budget_burn:ratio6h
    - name: ours
      rules:
      - alert: NoPipelines
        expr: absent(redrive_pipeline_info)
---
