# Alerts on the metrics of RabbitMQ's own exporter (plugin rabbitmq_prometheus). They also work without
# the operator's metrics.
#
# The second group ignores queues that the operator reports. It needs the exporter's /metrics/detailed
# with the families queue_coarse_metrics and queue_consumer_count, and identifies dead-letter queues by
# their usual name. Its critical alerts take over the queues of pipelines only after an hour without the
# operator, because RedriveOperatorDown has already paged.
groups:
  - name: redrive-brokers
    rules:
      - alert: RedriveBrokerAlarm
        expr: |
          max by (instance) (
            rabbitmq_alarms_memory_used_watermark == 1
            or rabbitmq_alarms_free_disk_space_watermark == 1
            or rabbitmq_alarms_file_descriptor_limit == 1
          )
          * on (instance) group_left (rabbitmq_cluster, rabbitmq_node)
          max by (instance, rabbitmq_cluster, rabbitmq_node) (rabbitmq_identity_info)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Resource alarm on {{ $labels.rabbitmq_node }}"
          description: "The node is short of memory, disk space or file descriptors. Without memory or disk space the whole cluster {{ $labels.rabbitmq_cluster }} blocks producers and replays. Without file descriptors the node accepts no new connections. Run `rabbitmqctl status` on the node to find the cause. Check which queues have grown, and pause replays."
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/broker.md#redrivebrokeralarm

      - alert: RedriveBrokerNodeDown
        expr: |
          max by (instance) (rabbitmq_unreachable_cluster_peers_count > 0)
          * on (instance) group_left (rabbitmq_cluster, rabbitmq_node)
          max by (instance, rabbitmq_cluster, rabbitmq_node) (rabbitmq_identity_info)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.rabbitmq_node }} can't reach {{ $value }} nodes of its cluster"
          description: "Quorum queues without a majority of their nodes neither accept nor deliver messages, and dead letters that lead to them are held. Run `rabbitmqctl cluster_status` to find the missing nodes, and start them. Do not remove a node from the cluster while it can return."
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/broker.md#redrivebrokernodedown

      - alert: RedriveUnroutableMessages
        expr: |
          sum by (instance) (
            increase(rabbitmq_global_messages_unroutable_dropped_total[10m])
          ) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} dropped {{ $value | humanize }} messages that it could not route to a queue"
          description: "These messages are lost, because their publisher did not set the flag mandatory. A binding is missing, or a routing key is wrong. First run `kubectl get retrypipelines -A -o wide` to check the pipelines on this broker for drift."
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/broker.md#redriveunroutablemessages

      - alert: RedriveDeliveryLimitHits
        expr: |
          sum by (instance) (
            increase(rabbitmq_global_messages_dead_lettered_delivery_limit_total[10m])
          ) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} messages on {{ $labels.instance }} exceeded their delivery limit"
          description: "These messages crash their consumers, or the consumers crash for another reason. The exporter does not report the queue: check quarantine and dead-letter queues for new messages, and the consumers for restarts."
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/consumers.md#redrivedeliverylimithits

      - alert: RedriveDeadLettersDropped
        expr: |
          sum by (instance) (
            increase(rabbitmq_global_messages_dead_lettered_rejected_total{dead_letter_strategy="disabled"}[10m])
          )
          + sum by (instance) (
            increase(rabbitmq_global_messages_dead_lettered_delivery_limit_total{dead_letter_strategy="disabled"}[10m])
          ) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} deleted {{ $value | humanize }} messages that failed"
          description: "These messages are lost, because their queue has no dead-letter exchange. Find the queue: it has no pipeline, or the policy of its pipeline is overridden or missing. `kubectl get retrypipelines -A` shows such pipelines as not Ready."
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/broker.md#redrivedeadlettersdropped

      # With at-least-once dead-lettering, the exporter counts a message when it becomes a dead letter, and
      # again when the next queue has confirmed it.
      - alert: RedriveDeadLettersUnconfirmed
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
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} dead letters on {{ $labels.instance }} do not reach their next queue"
          description: "The next queues accept no messages. A queue that holds 32 dead letters dead-letters no further messages. Find the queue that has more messages than ready and unacknowledged ones, and make room in the queue that its dead letters lead to."
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/stuck-messages.md#redrivedeadlettersunconfirmed

  - name: redrive-broker-queues
    rules:
      - alert: RedriveBrokerDlqDeep
        expr: |
          max by (vhost, queue) (rabbitmq_detailed_queue_messages{queue=~".+[.]dlq([.]quarantine[.].+)?"}) > 100
          unless on (vhost, queue) redrive_queue_messages
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} dead letters in {{ $labels.queue }} of vhost {{ $labels.vhost }}"
          description: "These messages have failed for good, and no pipeline manages the queue. Find the owner of the queue, and create a RetryPipeline for it: `redrive import` prints the manifest."
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/dead-letters.md#redrivebrokerdlqdeep

      - alert: RedriveBrokerDlqGrowing
        expr: |
          sum by (vhost, queue) (deriv(rabbitmq_detailed_queue_messages{queue=~".+[.]dlq([.]quarantine[.].+)?"}[5m])) > 1
          unless on (vhost, queue) last_over_time(redrive_queue_messages[1h])
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.queue }} of vhost {{ $labels.vhost }} grows by {{ $value | humanize }} messages per second"
          description: "The consumer of the work queue or one of its dependencies is failing. Find the common cause in the consumer's log before you move any messages back."
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/dead-letters.md#redrivebrokerdlqgrowing

      - alert: RedriveBrokerSourceWithoutConsumers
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
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.queue }} of vhost {{ $labels.vhost }} has {{ $value }} messages and no consumer"
          description: "The messages are not processed. The queue has a dead-letter queue, so it is probably a work queue. Check whether its consumer runs and reaches the broker."
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/consumers.md#redrivebrokersourcewithoutconsumers

      - alert: RedriveBrokerDeadLetteringStuck
        expr: |
          max by (vhost, queue) (
            rabbitmq_detailed_queue_messages
              - rabbitmq_detailed_queue_messages_ready
              - rabbitmq_detailed_queue_messages_unacked
          ) >= 32
          unless on (vhost, queue) last_over_time(redrive_queue_messages[1h])
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.queue }} of vhost {{ $labels.vhost }} holds {{ $value }} dead letters"
          description: "The next queue accepts no messages, so this queue dead-letters no further messages. Make room in the next queue, or start its nodes. Messages that wait for a delayed retry of RabbitMQ 4.3 count as well."
          runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/stuck-messages.md#redrivebrokerdeadletteringstuck
