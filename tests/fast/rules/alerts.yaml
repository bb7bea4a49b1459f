# For promtool: when each alert of charts/redrive/rules/alerts.yaml fires, and when it does not.
#
# What fires is read from the series ALERTS, so that no text of an annotation stands here. That the
# annotations use only labels which an alert has is checked in mod.rs.
rule_files:
  - ../../../charts/redrive/rules/recording.yaml
  - ../../../charts/redrive/rules/alerts.yaml

evaluation_interval: 1m
# Left to chance otherwise: alerts on recorded series would be a minute late at times.
group_eval_order:
  - redrive-rates
  - redrive-outage-state
  - redrive-slo
  - redrive-outages
  - redrive-dead-letters
  - redrive-retries
  - redrive-pipelines
  - redrive-recovery
  - redrive-replays
  - redrive-operator
  - redrive-budgets

tests:
  # RedriveDlqDeep
  - interval: 1m
    input_series:
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.dlq",role="dlq",pod="a"}'
        values: '101x20'
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="bills",owner="checkout",vhost="/",queue="bills.queue.dlq",role="dlq",pod="a"}'
        values: '100x20'
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="bills",owner="checkout",vhost="/",queue="bills.queue",role="source",pod="a"}'
        values: '5000x20'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveDlqDeep",alertstate="firing"}
        eval_time: 4m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveDlqDeep",alertstate="firing"}
        eval_time: 6m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveDlqDeep",alertstate="firing",severity="warning",resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.dlq"}'
            value: 1

  # The same while another copy of the operator takes the lead.
  - interval: 1m
    input_series:
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.dlq",role="dlq",pod="a"}'
        values: '500x3 stale'
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.dlq",role="dlq",pod="b"}'
        values: '_x3 500x20'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveDlqDeep",alertstate="firing"}
        eval_time: 5m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveDlqDeep",alertstate="firing",severity="warning",resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.dlq"}'
            value: 1

  # RedriveDlqGrowing: by two a second, by one in two seconds, and while a replay empties it.
  - interval: 1m
    input_series:
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.dlq",role="dlq"}'
        values: '0+120x20'
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="bills",owner="checkout",vhost="/",queue="bills.queue.dlq",role="dlq"}'
        values: '0+30x20'
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="mails",owner="checkout",vhost="/",queue="mails.queue.dlq",role="dlq"}'
        values: '5000-120x20'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveDlqGrowing",alertstate="firing"}
        eval_time: 5m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveDlqGrowing",alertstate="firing"}
        eval_time: 12m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveDlqGrowing",alertstate="firing",severity="warning",outage="true",resource_namespace="shop",pipeline="orders",owner="checkout"}'
            value: 1

  # RedriveDlqNotEmpty
  - interval: 1m
    input_series:
      - series: 'redrive_queue_nonempty_since_timestamp_seconds{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.dlq",role="dlq"}'
        values: '120x45'
      - series: 'redrive_queue_nonempty_since_timestamp_seconds{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.retry.0",role="retry"}'
        values: '0x45'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveDlqNotEmpty",alertstate="firing"}
        eval_time: 32m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveDlqNotEmpty",alertstate="firing"}
        eval_time: 33m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveDlqNotEmpty",alertstate="firing",severity="warning",resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.dlq"}'
            value: 1

  # The age from a survey takes precedence: an old dead letter after a restart of the operator (orders), and
  # young dead letters in a queue that is never empty (bills). mails has no survey.
  - interval: 1m
    input_series:
      - series: 'redrive_queue_nonempty_since_timestamp_seconds{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.dlq",role="dlq"}'
        values: '0x70'
      - series: 'redrive_dead_letter_oldest_timestamp_seconds{resource_namespace="shop",pipeline="orders",owner="checkout"}'
        values: '-7200x70'
      - series: 'redrive_queue_nonempty_since_timestamp_seconds{resource_namespace="shop",pipeline="bills",owner="checkout",vhost="/",queue="bills.queue.dlq",role="dlq"}'
        values: '0x70'
      - series: 'redrive_dead_letter_oldest_timestamp_seconds{resource_namespace="shop",pipeline="bills",owner="checkout"}'
        values: '0+60x70'
      - series: 'redrive_queue_nonempty_since_timestamp_seconds{resource_namespace="shop",pipeline="mails",owner="checkout",vhost="/",queue="mails.queue.dlq",role="dlq"}'
        values: '0x70'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveDlqNotEmpty",alertstate="firing"}
        eval_time: 1m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveDlqNotEmpty",alertstate="firing",severity="warning",resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.dlq"}'
            value: 1
      - expr: ALERTS{alertname="RedriveDlqNotEmpty",alertstate="firing"}
        eval_time: 65m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveDlqNotEmpty",alertstate="firing",severity="warning",resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.dlq"}'
            value: 1
          - labels: 'ALERTS{alertname="RedriveDlqNotEmpty",alertstate="firing",severity="warning",resource_namespace="shop",pipeline="mails",owner="checkout",vhost="/",queue="mails.queue.dlq"}'
            value: 1
      - expr: pipeline:redrive_triage_late:bool
        eval_time: 1m
        exp_samples:
          - labels: 'pipeline:redrive_triage_late:bool{resource_namespace="shop",pipeline="orders",owner="checkout"}'
            value: 1
          - labels: 'pipeline:redrive_triage_late:bool{resource_namespace="shop",pipeline="bills",owner="checkout"}'
            value: 0
          - labels: 'pipeline:redrive_triage_late:bool{resource_namespace="shop",pipeline="mails",owner="checkout"}'
            value: 0
      - expr: pipeline:redrive_triage_late:bool
        eval_time: 65m
        exp_samples:
          - labels: 'pipeline:redrive_triage_late:bool{resource_namespace="shop",pipeline="orders",owner="checkout"}'
            value: 1
          - labels: 'pipeline:redrive_triage_late:bool{resource_namespace="shop",pipeline="bills",owner="checkout"}'
            value: 0
          - labels: 'pipeline:redrive_triage_late:bool{resource_namespace="shop",pipeline="mails",owner="checkout"}'
            value: 1

  # A survey makes all dead letters unacknowledged for one poll. No alert ends or begins.
  - interval: 1m
    input_series:
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.dlq",role="dlq"}'
        values: '5000x20'
      - series: 'redrive_queue_messages_ready{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.dlq",role="dlq"}'
        values: '5000x9 0 5000x9'
      - series: 'redrive_queue_messages_unacknowledged{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.dlq",role="dlq"}'
        values: '0x9 5000 0x9'
      - series: 'redrive_queue_consumers{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.dlq",role="dlq"}'
        values: '0x9 1 0x9'
      - series: 'redrive_queue_deliveries_total{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.dlq",role="dlq"}'
        values: '0x9 5000x10'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveDlqDeep",alertstate="firing"}
        eval_time: 10m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveDlqDeep",alertstate="firing",severity="warning",resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.dlq"}'
            value: 1
      - expr: ALERTS{alertname="RedriveDlqDeep",alertstate="firing"}
        eval_time: 11m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveDlqDeep",alertstate="firing",severity="warning",resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.dlq"}'
            value: 1
      - expr: pipeline:redrive_dead_letters:rate5m
        eval_time: 12m
        exp_samples:
          - labels: 'pipeline:redrive_dead_letters:rate5m{resource_namespace="shop",pipeline="orders",owner="checkout"}'
            value: 0
      - expr: ALERTS{alertname!="RedriveDlqDeep",pipeline="orders"}
        eval_time: 12m
        exp_samples: []

  # RedriveNewCause: for an hour after the first failure (orders), or until the messages are replayed (bills).
  # The second cause of orders is a day old.
  - interval: 1m
    input_series:
      - series: 'redrive_dead_letter_cause_since_timestamp_seconds{resource_namespace="shop",pipeline="orders",owner="checkout",cause="kqzmwhtbxa",summary="TimeoutError"}'
        values: '_x10 480x70'
      - series: 'redrive_dead_letter_cause_since_timestamp_seconds{resource_namespace="shop",pipeline="orders",owner="checkout",cause="pdnvrcyega",summary="rejected"}'
        values: '-86400x80'
      - series: 'redrive_dead_letter_cause_since_timestamp_seconds{resource_namespace="shop",pipeline="bills",owner="checkout",cause="kqzmwhtbxa",summary="TimeoutError"}'
        values: '_x10 480x10 stale'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveNewCause",alertstate="firing"}
        eval_time: 9m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveNewCause",alertstate="firing"}
        eval_time: 11m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveNewCause",alertstate="firing",severity="warning",resource_namespace="shop",pipeline="orders",owner="checkout",cause="kqzmwhtbxa",summary="TimeoutError"}'
            value: 1
          - labels: 'ALERTS{alertname="RedriveNewCause",alertstate="firing",severity="warning",resource_namespace="shop",pipeline="bills",owner="checkout",cause="kqzmwhtbxa",summary="TimeoutError"}'
            value: 1
      - expr: ALERTS{alertname="RedriveNewCause",alertstate="firing"}
        eval_time: 25m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveNewCause",alertstate="firing",severity="warning",resource_namespace="shop",pipeline="orders",owner="checkout",cause="kqzmwhtbxa",summary="TimeoutError"}'
            value: 1
      - expr: ALERTS{alertname="RedriveNewCause",alertstate="firing"}
        eval_time: 67m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveNewCause",alertstate="firing",severity="warning",resource_namespace="shop",pipeline="orders",owner="checkout",cause="kqzmwhtbxa",summary="TimeoutError"}'
            value: 1
      - expr: ALERTS{alertname="RedriveNewCause",alertstate="firing"}
        eval_time: 69m
        exp_samples: []

  # An old cause does not become new when its oldest messages are replayed (orders) or expire (bills), or when
  # the leader changes (mails).
  - interval: 1m
    input_series:
      - series: 'redrive_dead_letter_cause_since_timestamp_seconds{resource_namespace="shop",pipeline="orders",owner="checkout",cause="kqzmwhtbxa",summary="TimeoutError"}'
        values: '-86400x10 540x140'
      - series: 'redrive_dead_letter_cause_since_timestamp_seconds{resource_namespace="shop",pipeline="bills",owner="checkout",cause="kqzmwhtbxa",summary="TimeoutError"}'
        values: '-86400 -600+60x150'
      - series: 'redrive_dead_letter_cause_since_timestamp_seconds{resource_namespace="shop",pipeline="mails",owner="checkout",cause="kqzmwhtbxa",summary="TimeoutError",pod="a"}'
        values: '-86400x10 stale'
      - series: 'redrive_dead_letter_cause_since_timestamp_seconds{resource_namespace="shop",pipeline="mails",owner="checkout",cause="kqzmwhtbxa",summary="TimeoutError",pod="b"}'
        values: '_x12 -86400x140'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveNewCause",alertstate="firing"}
        eval_time: 15m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveNewCause",alertstate="firing"}
        eval_time: 100m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveNewCause",alertstate="firing"}
        eval_time: 140m
        exp_samples: []

  # RedriveDeadLetterTopicUnhealthy
  - interval: 1m
    input_series:
      - series: 'redrive_pipeline_condition{resource_namespace="shop",pipeline="orders",owner="checkout",type="DeadLetterTopicHealthy",status="False",reason="TopicCompacted",pod="a"}'
        values: '1x20'
      - series: 'redrive_pipeline_condition{resource_namespace="shop",pipeline="bills",owner="checkout",type="DeadLetterTopicHealthy",status="False",reason="TopicNotFound",pod="a"}'
        values: '1x20'
      - series: 'redrive_pipeline_condition{resource_namespace="shop",pipeline="carts",owner="checkout",type="DeadLetterTopicHealthy",status="Unknown",reason="Inconclusive",pod="a"}'
        values: '1x20'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveDeadLetterTopicUnhealthy",alertstate="firing"}
        eval_time: 14m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveDeadLetterTopicUnhealthy",alertstate="firing"}
        eval_time: 16m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveDeadLetterTopicUnhealthy",alertstate="firing",severity="warning",resource_namespace="shop",pipeline="orders",owner="checkout",reason="TopicCompacted"}'
            value: 1

  # RedriveDeadLetterQueueUnhealthy
  - interval: 1m
    input_series:
      - series: 'redrive_pipeline_condition{resource_namespace="shop",pipeline="orders",owner="checkout",type="DeadLetterQueueHealthy",status="False",reason="RetentionTooShort",pod="a"}'
        values: '1x20'
      - series: 'redrive_pipeline_condition{resource_namespace="shop",pipeline="bills",owner="checkout",type="DeadLetterQueueHealthy",status="False",reason="QueueNotFound",pod="a"}'
        values: '1x20'
      - series: 'redrive_pipeline_condition{resource_namespace="shop",pipeline="carts",owner="checkout",type="DeadLetterQueueHealthy",status="Unknown",reason="Inconclusive",pod="a"}'
        values: '1x20'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveDeadLetterQueueUnhealthy",alertstate="firing"}
        eval_time: 14m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveDeadLetterQueueUnhealthy",alertstate="firing"}
        eval_time: 16m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveDeadLetterQueueUnhealthy",alertstate="firing",severity="warning",resource_namespace="shop",pipeline="orders",owner="checkout",reason="RetentionTooShort"}'
            value: 1

  # RedriveCollectorStuck
  - interval: 1m
    input_series:
      - series: 'redrive_pipeline_condition{resource_namespace="shop",pipeline="orders",owner="checkout",type="CollectorHealthy",status="False",reason="CollectorStuck",pod="a"}'
        values: '1x10'
      - series: 'redrive_pipeline_condition{resource_namespace="shop",pipeline="bills",owner="checkout",type="CollectorHealthy",status="False",reason="MessagesMissed",pod="a"}'
        values: '1x10'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveCollectorStuck",alertstate="firing"}
        eval_time: 4m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveCollectorStuck",alertstate="firing"}
        eval_time: 6m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveCollectorStuck",alertstate="firing",severity="warning",resource_namespace="shop",pipeline="orders",owner="checkout",reason="CollectorStuck"}'
            value: 1

  # RedriveMessagesNotCollected: a loss between two leaders (orders), an old loss (bills), late advisories (carts),
  # and a first count above zero (mails).
  - interval: 1m
    input_series:
      - series: 'redrive_collector_uncollected_messages{resource_namespace="shop",pipeline="orders",owner="checkout",reason="gone",pod="a"}'
        values: '2x1504 stale'
      - series: 'redrive_collector_uncollected_messages{resource_namespace="shop",pipeline="orders",owner="checkout",reason="gone",pod="b"}'
        values: '_x1510 5x20'
      - series: 'redrive_collector_uncollected_messages{resource_namespace="shop",pipeline="bills",owner="checkout",reason="gone",pod="a"}'
        values: '7x1530'
      - series: 'redrive_collector_uncollected_messages{resource_namespace="shop",pipeline="carts",owner="checkout",reason="missed",pod="a"}'
        values: '0x1509 3 0x20'
      - series: 'redrive_collector_uncollected_messages{resource_namespace="shop",pipeline="mails",owner="checkout",reason="missed",pod="b"}'
        values: '_x1510 4x20'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveMessagesNotCollected",alertstate="firing"}
        eval_time: 1519m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveMessagesNotCollected",alertstate="firing"}
        eval_time: 1521m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveMessagesNotCollected",alertstate="firing",severity="warning",resource_namespace="shop",pipeline="orders",owner="checkout",reason="gone"}'
            value: 1
          - labels: 'ALERTS{alertname="RedriveMessagesNotCollected",alertstate="firing",severity="warning",resource_namespace="shop",pipeline="mails",owner="checkout",reason="missed"}'
            value: 1

  # RedriveDeadLettersExpiring: a retention of an hour, until a replay removes the oldest messages (orders);
  # a retention of a week (bills); no retention (mails).
  - interval: 1m
    input_series:
      - series: 'redrive_dead_letter_oldest_timestamp_seconds{resource_namespace="shop",pipeline="orders",owner="checkout"}'
        values: '0x56 3000x10'
      - series: 'redrive_dead_letter_retention_seconds{resource_namespace="shop",pipeline="orders",owner="checkout"}'
        values: '3600x70'
      - series: 'redrive_dead_letter_oldest_timestamp_seconds{resource_namespace="shop",pipeline="bills",owner="checkout"}'
        values: '0x70'
      - series: 'redrive_dead_letter_retention_seconds{resource_namespace="shop",pipeline="bills",owner="checkout"}'
        values: '604800x70'
      - series: 'redrive_dead_letter_oldest_timestamp_seconds{resource_namespace="shop",pipeline="mails",owner="checkout"}'
        values: '-864000x70'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveDeadLettersExpiring",alertstate="firing"}
        eval_time: 48m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveDeadLettersExpiring",alertstate="firing"}
        eval_time: 55m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveDeadLettersExpiring",alertstate="firing",severity="warning",resource_namespace="shop",pipeline="orders",owner="checkout"}'
            value: 1
      - expr: ALERTS{alertname="RedriveDeadLettersExpiring",alertstate="firing"}
        eval_time: 58m
        exp_samples: []

  # RedriveDlqNearlyFull: a DLQ over 80 %, one below, one without a limit, and a work queue.
  - interval: 1m
    input_series:
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.dlq",role="dlq"}'
        values: '81x10'
      - series: 'redrive_queue_max_messages{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.dlq",role="dlq"}'
        values: '100x10'
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="bills",owner="checkout",vhost="/",queue="bills.queue.dlq",role="dlq"}'
        values: '80x10'
      - series: 'redrive_queue_max_messages{resource_namespace="shop",pipeline="bills",owner="checkout",vhost="/",queue="bills.queue.dlq",role="dlq"}'
        values: '100x10'
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="mails",owner="checkout",vhost="/",queue="mails.queue.dlq",role="dlq"}'
        values: '90x10'
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="mails",owner="checkout",vhost="/",queue="mails.queue",role="source"}'
        values: '99x10'
      - series: 'redrive_queue_max_messages{resource_namespace="shop",pipeline="mails",owner="checkout",vhost="/",queue="mails.queue",role="source"}'
        values: '100x10'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveDlqNearlyFull",alertstate="firing"}
        eval_time: 1m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveDlqNearlyFull",alertstate="firing"}
        eval_time: 3m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveDlqNearlyFull",alertstate="firing",severity="critical",resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.dlq"}'
            value: 1

  # RedrivePoisonMessages: new ones; and only old ones.
  - interval: 1m
    input_series:
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.dlq.quarantine.poison",role="quarantine"}'
        values: '0x5 1x40'
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="bills",owner="checkout",vhost="/",queue="bills.queue.dlq.quarantine.poison",role="quarantine"}'
        values: '7x45'
    promql_expr_test:
      - expr: ALERTS{alertname="RedrivePoisonMessages",alertstate="firing"}
        eval_time: 6m
        exp_samples: []
      - expr: ALERTS{alertname="RedrivePoisonMessages",alertstate="firing"}
        eval_time: 8m
        exp_samples:
          - labels: 'ALERTS{alertname="RedrivePoisonMessages",alertstate="firing",severity="warning",resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.dlq.quarantine.poison"}'
            value: 1
      - expr: ALERTS{alertname="RedrivePoisonMessages",alertstate="firing"}
        eval_time: 30m
        exp_samples: []

  # RedriveDlqWithoutOwner
  - interval: 5m
    input_series:
      - series: 'redrive_pipeline_info{resource_namespace="shop",pipeline="orders",owner="",broker="secret rabbit-connection",vhost="/",source="orders.queue",mode="Broker"}'
        values: '1x20'
      - series: 'redrive_pipeline_info{resource_namespace="shop",pipeline="bills",owner="checkout",broker="secret rabbit-connection",vhost="/",source="bills.queue",mode="Broker"}'
        values: '1x20'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveDlqWithoutOwner",alertstate="firing"}
        eval_time: 59m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveDlqWithoutOwner",alertstate="firing"}
        eval_time: 65m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveDlqWithoutOwner",alertstate="firing",severity="info",resource_namespace="shop",pipeline="orders"}'
            value: 1

  # RedriveRetryStorm: 60 messages of 5 s and 60 of 30 s are 14 a second; 200 of 30 s are under 7.
  - interval: 1m
    input_series:
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.retry.0",role="retry"}'
        values: '60x20'
      - series: 'redrive_queue_delay_seconds{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.retry.0",role="retry"}'
        values: '5x20'
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.retry.1",role="retry"}'
        values: '60x20'
      - series: 'redrive_queue_delay_seconds{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.retry.1",role="retry"}'
        values: '30x20'
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="bills",owner="checkout",vhost="/",queue="bills.queue.retry.1",role="retry"}'
        values: '200x20'
      - series: 'redrive_queue_delay_seconds{resource_namespace="shop",pipeline="bills",owner="checkout",vhost="/",queue="bills.queue.retry.1",role="retry"}'
        values: '30x20'
      - series: 'redrive_retry_cause_since_timestamp_seconds{resource_namespace="shop",pipeline="orders",owner="checkout",cause="kqzmwhtbxa",summary="TimeoutError"}'
        values: '30x20'
      - series: 'redrive_retry_cause_since_timestamp_seconds{resource_namespace="shop",pipeline="orders",owner="checkout",cause="kcrcrnbcxg",summary="KeyError"}'
        values: '60x20'
    alert_rule_test:
      - alertname: RedriveRetryStorm
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, resource_namespace: shop, pipeline: orders, owner: checkout}
            exp_annotations:
              summary: shop/orders retries 14 messages per second
              description: "A dependency of the consumer is probably down. Each retry adds load to it, and after the last retry the messages become dead letters. Run `redrive status -n shop` to check whether the failures continue."
              top_cause: KeyError (kcrcrnbcxg), TimeoutError (kqzmwhtbxa)
              runbook_url: https://github.com/redrive/redrive/blob/main/docs/runbooks/outage.md#redriveretrystorm
    promql_expr_test:
      - expr: pipeline:redrive_retries:rate5m{pipeline="orders"}
        eval_time: 10m
        exp_samples:
          - labels: 'pipeline:redrive_retries:rate5m{resource_namespace="shop",pipeline="orders",owner="checkout"}'
            value: 14
      - expr: ALERTS{alertname="RedriveRetryStorm",alertstate="firing"}
        eval_time: 4m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveRetryStorm",alertstate="firing"}
        eval_time: 10m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveRetryStorm",alertstate="firing",severity="warning",resource_namespace="shop",pipeline="orders",owner="checkout"}'
            value: 1

  # RedriveRetryRateHigh: one retry a second after three hours with one in ten seconds; and as ever. A
  # third pipeline is too quiet for it to matter.
  - interval: 10m
    input_series:
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.retry.0",role="retry"}'
        values: '1x18 10x10'
      - series: 'redrive_queue_delay_seconds{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.retry.0",role="retry"}'
        values: '10x32'
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="bills",owner="checkout",vhost="/",queue="bills.queue.retry.0",role="retry"}'
        values: '10x32'
      - series: 'redrive_queue_delay_seconds{resource_namespace="shop",pipeline="bills",owner="checkout",vhost="/",queue="bills.queue.retry.0",role="retry"}'
        values: '10x32'
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="mails",owner="checkout",vhost="/",queue="mails.queue.retry.0",role="retry"}'
        values: '0x18 30x10'
      - series: 'redrive_queue_delay_seconds{resource_namespace="shop",pipeline="mails",owner="checkout",vhost="/",queue="mails.queue.retry.0",role="retry"}'
        values: '600x32'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveRetryRateHigh",alertstate="firing"}
        eval_time: 3h23m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveRetryRateHigh",alertstate="firing"}
        eval_time: 4h10m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveRetryRateHigh",alertstate="firing",severity="warning",resource_namespace="shop",pipeline="orders",owner="checkout"}'
            value: 1

  # RedriveRetryTierStuck: nothing moves; another one is in use; a third may still wait, as its
  # delay is an hour. Then one of an hour that waited six in vain, and one of twenty hours.
  - interval: 1m
    input_series:
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.retry.3",role="retry"}'
        values: '4x30'
      - series: 'redrive_queue_delay_seconds{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.retry.3",role="retry"}'
        values: '600x30'
      - series: 'redrive_queue_nonempty_since_timestamp_seconds{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.retry.3",role="retry"}'
        values: '0x30'
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="bills",owner="checkout",vhost="/",queue="bills.queue.retry.3",role="retry"}'
        values: '4x10 5x10 4x10'
      - series: 'redrive_queue_delay_seconds{resource_namespace="shop",pipeline="bills",owner="checkout",vhost="/",queue="bills.queue.retry.3",role="retry"}'
        values: '600x30'
      - series: 'redrive_queue_nonempty_since_timestamp_seconds{resource_namespace="shop",pipeline="bills",owner="checkout",vhost="/",queue="bills.queue.retry.3",role="retry"}'
        values: '0x30'
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="mails",owner="checkout",vhost="/",queue="mails.queue.retry.3",role="retry"}'
        values: '4x30'
      - series: 'redrive_queue_delay_seconds{resource_namespace="shop",pipeline="mails",owner="checkout",vhost="/",queue="mails.queue.retry.3",role="retry"}'
        values: '3600x30'
      - series: 'redrive_queue_nonempty_since_timestamp_seconds{resource_namespace="shop",pipeline="mails",owner="checkout",vhost="/",queue="mails.queue.retry.3",role="retry"}'
        values: '0x30'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveRetryTierStuck",alertstate="firing"}
        eval_time: 20m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveRetryTierStuck",alertstate="firing"}
        eval_time: 25m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveRetryTierStuck",alertstate="firing",severity="warning",outage="true",resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.retry.3"}'
            value: 1
  - interval: 5m
    input_series:
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="bills",owner="checkout",vhost="/",queue="bills.queue.retry.3",role="retry"}'
        values: '4x80'
      - series: 'redrive_queue_delay_seconds{resource_namespace="shop",pipeline="bills",owner="checkout",vhost="/",queue="bills.queue.retry.3",role="retry"}'
        values: '72000x80'
      - series: 'redrive_queue_nonempty_since_timestamp_seconds{resource_namespace="shop",pipeline="bills",owner="checkout",vhost="/",queue="bills.queue.retry.3",role="retry"}'
        values: '0x80'
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.retry.3",role="retry"}'
        values: '4x80'
      - series: 'redrive_queue_delay_seconds{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.retry.3",role="retry"}'
        values: '3600x80'
      - series: 'redrive_queue_nonempty_since_timestamp_seconds{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.retry.3",role="retry"}'
        values: '0x80'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveRetryTierStuck",alertstate="firing"}
        eval_time: 6h5m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveRetryTierStuck",alertstate="firing"}
        eval_time: 6h15m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveRetryTierStuck",alertstate="firing",severity="warning",outage="true",resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.retry.3"}'
            value: 1

  # RedriveDeadLetteringStuck: by the operator's word; by the number held; and some on their way.
  - interval: 1m
    input_series:
      - series: 'redrive_pipeline_condition{resource_namespace="shop",pipeline="orders",owner="checkout",type="Ready",status="False",reason="DeadLettersStuck"}'
        values: '_x3 1x20'
      - series: 'redrive_queue_messages_dead_lettering{resource_namespace="shop",pipeline="bills",owner="checkout",vhost="/",queue="bills.queue",role="source"}'
        values: '0x2 32x30'
      - series: 'redrive_queue_messages_dead_lettering{resource_namespace="shop",pipeline="mails",owner="checkout",vhost="/",queue="mails.queue",role="source"}'
        values: '31x30'
      - series: 'redrive_queue_messages_dead_lettering{resource_namespace="shop",pipeline="texts",owner="checkout",vhost="/",queue="texts.queue",role="source"}'
        values: '40x7 0 40x7 0 40x7 0'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveDeadLetteringStuck",alertstate="firing"}
        eval_time: 3m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveDeadLetteringStuck",alertstate="firing"}
        eval_time: 8m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveDeadLetteringStuck",alertstate="firing",severity="warning",outage="true",resource_namespace="shop",pipeline="orders",owner="checkout"}'
            value: 1
      - expr: ALERTS{alertname="RedriveDeadLetteringStuck",alertstate="firing"}
        eval_time: 20m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveDeadLetteringStuck",alertstate="firing",severity="warning",outage="true",resource_namespace="shop",pipeline="orders",owner="checkout"}'
            value: 1
          - labels: 'ALERTS{alertname="RedriveDeadLetteringStuck",alertstate="firing",severity="warning",outage="true",resource_namespace="shop",pipeline="bills",owner="checkout"}'
            value: 1

  # RedriveSourceWithoutConsumers: messages and nobody; nothing to do; and somebody at work.
  - interval: 1m
    input_series:
      - series: 'redrive_queue_messages_ready{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue",role="source"}'
        values: '3x10'
      - series: 'redrive_queue_consumers{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue",role="source"}'
        values: '0x10'
      - series: 'redrive_queue_messages_ready{resource_namespace="shop",pipeline="bills",owner="checkout",vhost="/",queue="bills.queue",role="source"}'
        values: '0x10'
      - series: 'redrive_queue_consumers{resource_namespace="shop",pipeline="bills",owner="checkout",vhost="/",queue="bills.queue",role="source"}'
        values: '0x10'
      - series: 'redrive_queue_messages_ready{resource_namespace="shop",pipeline="mails",owner="checkout",vhost="/",queue="mails.queue",role="source"}'
        values: '3x10'
      - series: 'redrive_queue_consumers{resource_namespace="shop",pipeline="mails",owner="checkout",vhost="/",queue="mails.queue",role="source"}'
        values: '1x10'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveSourceWithoutConsumers",alertstate="firing"}
        eval_time: 4m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveSourceWithoutConsumers",alertstate="firing"}
        eval_time: 6m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveSourceWithoutConsumers",alertstate="firing",severity="warning",outage="true",resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue"}'
            value: 1

  # RedriveBacklogSlow: a backlog of 100 minutes (orders), connected consumers that receive nothing (bills),
  # and consumers that restart again and again (mails).
  - interval: 1m
    input_series:
      - series: 'redrive_queue_messages_ready{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue",role="source"}'
        values: '6000x30'
      - series: 'redrive_queue_consumers{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue",role="source"}'
        values: '2x30'
      - series: 'redrive_queue_deliveries_total{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue",role="source"}'
        values: '0+60x30'
      - series: 'redrive_queue_messages_ready{resource_namespace="shop",pipeline="bills",owner="checkout",vhost="/",queue="bills.queue",role="source"}'
        values: '5x30'
      - series: 'redrive_queue_consumers{resource_namespace="shop",pipeline="bills",owner="checkout",vhost="/",queue="bills.queue",role="source"}'
        values: '2x30'
      - series: 'redrive_queue_deliveries_total{resource_namespace="shop",pipeline="bills",owner="checkout",vhost="/",queue="bills.queue",role="source"}'
        values: '700x30'
      - series: 'redrive_queue_messages_ready{resource_namespace="shop",pipeline="mails",owner="checkout",vhost="/",queue="mails.queue",role="source"}'
        values: '6000x30'
      - series: 'redrive_queue_consumers{resource_namespace="shop",pipeline="mails",owner="checkout",vhost="/",queue="mails.queue",role="source"}'
        values: '1 0 0 1 0 0 1 0 0 1 0 0 1 0 0 1 0 0 1 0 0 1 0 0 1 0 0 1 0 0'
      - series: 'redrive_queue_deliveries_total{resource_namespace="shop",pipeline="mails",owner="checkout",vhost="/",queue="mails.queue",role="source"}'
        values: '0+1x30'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveBacklogSlow",alertstate="firing"}
        eval_time: 9m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveBacklogSlow",alertstate="firing"}
        eval_time: 15m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveBacklogSlow",alertstate="firing",severity="warning",resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue"}'
            value: 1
          - labels: 'ALERTS{alertname="RedriveBacklogSlow",alertstate="firing",severity="warning",resource_namespace="shop",pipeline="bills",owner="checkout",vhost="/",queue="bills.queue"}'
            value: 1
          - labels: 'ALERTS{alertname="RedriveBacklogSlow",alertstate="firing",severity="warning",resource_namespace="shop",pipeline="mails",owner="checkout",vhost="/",queue="mails.queue"}'
            value: 1

  # Not for a busy queue with a steady backlog, even if its counter resets (orders), an idle queue (bills), a
  # burst that is delivered in time (mails), or a broker without statistics (parcels).
  - interval: 1m
    input_series:
      - series: 'redrive_queue_messages_ready{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue",role="source"}'
        values: '200x30'
      - series: 'redrive_queue_consumers{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue",role="source"}'
        values: '2x30'
      - series: 'redrive_queue_deliveries_total{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue",role="source"}'
        values: '0+600x12 0+600x17'
      - series: 'redrive_queue_messages_ready{resource_namespace="shop",pipeline="bills",owner="checkout",vhost="/",queue="bills.queue",role="source"}'
        values: '0x30'
      - series: 'redrive_queue_consumers{resource_namespace="shop",pipeline="bills",owner="checkout",vhost="/",queue="bills.queue",role="source"}'
        values: '2x30'
      - series: 'redrive_queue_deliveries_total{resource_namespace="shop",pipeline="bills",owner="checkout",vhost="/",queue="bills.queue",role="source"}'
        values: '700x30'
      - series: 'redrive_queue_messages_ready{resource_namespace="shop",pipeline="mails",owner="checkout",vhost="/",queue="mails.queue",role="source"}'
        values: '0x9 12000-1000x12 0x7'
      - series: 'redrive_queue_consumers{resource_namespace="shop",pipeline="mails",owner="checkout",vhost="/",queue="mails.queue",role="source"}'
        values: '2x30'
      - series: 'redrive_queue_deliveries_total{resource_namespace="shop",pipeline="mails",owner="checkout",vhost="/",queue="mails.queue",role="source"}'
        values: '0x10 1000+1000x11 12000x7'
      - series: 'redrive_queue_messages_ready{resource_namespace="shop",pipeline="parcels",owner="checkout",vhost="/",queue="parcels.queue",role="source"}'
        values: '6000x30'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveBacklogSlow",alertstate="firing"}
        eval_time: 12m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveBacklogSlow",alertstate="firing"}
        eval_time: 15m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveBacklogSlow",alertstate="firing"}
        eval_time: 20m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveBacklogSlow",alertstate="firing"}
        eval_time: 25m
        exp_samples: []

  # Five minutes after the last consumer has gone, RedriveSourceWithoutConsumers replaces it.
  - interval: 1m
    input_series:
      - series: 'redrive_queue_messages_ready{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue",role="source"}'
        values: '6000x30'
      - series: 'redrive_queue_consumers{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue",role="source"}'
        values: '2x14 0x15'
      - series: 'redrive_queue_deliveries_total{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue",role="source"}'
        values: '700x30'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveBacklogSlow",alertstate="firing"}
        eval_time: 18m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveBacklogSlow",alertstate="firing",severity="warning",resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue"}'
            value: 1
      - expr: ALERTS{alertname="RedriveSourceWithoutConsumers",alertstate="firing"}
        eval_time: 18m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveBacklogSlow",alertstate="firing"}
        eval_time: 20m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveSourceWithoutConsumers",alertstate="firing"}
        eval_time: 20m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveSourceWithoutConsumers",alertstate="firing",severity="warning",outage="true",resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue"}'
            value: 1

  # It continues when the leader changes.
  - interval: 1m
    input_series:
      - series: 'redrive_queue_messages_ready{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue",role="source",pod="a"}'
        values: '6000x14 stale'
      - series: 'redrive_queue_consumers{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue",role="source",pod="a"}'
        values: '2x14 stale'
      - series: 'redrive_queue_deliveries_total{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue",role="source",pod="a"}'
        values: '0+60x14 stale'
      - series: 'redrive_queue_messages_ready{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue",role="source",pod="b"}'
        values: '_x15 6000x15'
      - series: 'redrive_queue_consumers{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue",role="source",pod="b"}'
        values: '_x15 2x15'
      - series: 'redrive_queue_deliveries_total{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue",role="source",pod="b"}'
        values: '_x15 900+60x15'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveBacklogSlow",alertstate="firing"}
        eval_time: 15m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveBacklogSlow",alertstate="firing",severity="warning",resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue"}'
            value: 1
      - expr: ALERTS{alertname="RedriveBacklogSlow",alertstate="firing"}
        eval_time: 16m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveBacklogSlow",alertstate="firing",severity="warning",resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue"}'
            value: 1
      - expr: ALERTS{alertname="RedriveBacklogSlow",alertstate="firing"}
        eval_time: 26m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveBacklogSlow",alertstate="firing",severity="warning",resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue"}'
            value: 1

  # RedriveConsumerMistake
  - interval: 1m
    input_series:
      - series: 'redrive_pipeline_condition{resource_namespace="shop",pipeline="orders",owner="checkout",type="ConsumersHealthy",status="False",reason="Requeueing"}'
        values: '1x20'
      - series: 'redrive_pipeline_condition{resource_namespace="shop",pipeline="bills",owner="checkout",type="ConsumersHealthy",status="True",reason="Healthy"}'
        values: '1x10'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveConsumerMistake",alertstate="firing"}
        eval_time: 14m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveConsumerMistake",alertstate="firing"}
        eval_time: 15m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveConsumerMistake",alertstate="firing",severity="warning",outage="true",resource_namespace="shop",pipeline="orders",owner="checkout",reason="Requeueing"}'
            value: 1

  # RedriveBrokerUnreachable
  - interval: 1m
    input_series:
      - series: 'redrive_broker_up{broker="rabbit.shop.svc:15672",vhost="/"}'
        values: '1x2 0x10'
      - series: 'redrive_broker_up{broker="rabbit.shop.svc:15672",vhost="bills"}'
        values: '1 0 1x10'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveBrokerUnreachable",alertstate="firing"}
        eval_time: 5m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveBrokerUnreachable",alertstate="firing"}
        eval_time: 8m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveBrokerUnreachable",alertstate="firing",severity="critical",broker="rabbit.shop.svc:15672",vhost="/"}'
            value: 1

  # RedriveDrift
  - interval: 1m
    input_series:
      - series: 'redrive_pipeline_condition{resource_namespace="shop",pipeline="orders",owner="checkout",type="Drifted",status="True",reason="DriftFound"}'
        values: '1x20'
      - series: 'redrive_pipeline_condition{resource_namespace="shop",pipeline="bills",owner="checkout",type="Drifted",status="False",reason="InSync"}'
        values: '1x20'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveDrift",alertstate="firing"}
        eval_time: 9m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveDrift",alertstate="firing"}
        eval_time: 11m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveDrift",alertstate="firing",severity="warning",resource_namespace="shop",pipeline="orders",owner="checkout"}'
            value: 1

  # RedriveDriftRepeated: once in five minutes; and once.
  - interval: 1m
    input_series:
      - series: 'redrive_pipeline_drift_corrections_total{resource_namespace="shop",pipeline="orders",owner="checkout"}'
        values: '0x4 1x4 2x4 3x4 4x4 5x4 6x4'
      - series: 'redrive_pipeline_drift_corrections_total{resource_namespace="shop",pipeline="bills",owner="checkout"}'
        values: '0x4 1x30'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveDriftRepeated",alertstate="firing"}
        eval_time: 20m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveDriftRepeated",alertstate="firing"}
        eval_time: 30m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveDriftRepeated",alertstate="firing",severity="warning",resource_namespace="shop",pipeline="orders",owner="checkout"}'
            value: 1

  # RedriveDangerousPolicy and RedrivePipelineNotReady: each has reasons of its own.
  - interval: 1m
    input_series:
      - series: 'redrive_pipeline_condition{resource_namespace="shop",pipeline="orders",owner="checkout",type="Ready",status="False",reason="PolicyShadowed"}'
        values: '1x30'
      - series: 'redrive_pipeline_condition{resource_namespace="shop",pipeline="bills",owner="checkout",type="Ready",status="False",reason="Unauthorized"}'
        values: '1x30'
      - series: 'redrive_pipeline_condition{resource_namespace="shop",pipeline="mails",owner="checkout",type="Ready",status="True",reason="Reconciled"}'
        values: '1x30'
      - series: 'redrive_pipeline_condition{resource_namespace="shop",pipeline="mails",owner="checkout",type="Suspended",status="False",reason="Reconciled"}'
        values: '1x30'
      - series: 'redrive_pipeline_condition{resource_namespace="shop",pipeline="texts",owner="checkout",type="Ready",status="False",reason="Progressing"}'
        values: '1x5 stale'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveDangerousPolicy",alertstate="firing"}
        eval_time: 0m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveDangerousPolicy",alertstate="firing"}
        eval_time: 2m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveDangerousPolicy",alertstate="firing",severity="critical",resource_namespace="shop",pipeline="orders",owner="checkout",reason="PolicyShadowed"}'
            value: 1
      - expr: ALERTS{alertname="RedrivePipelineNotReady",alertstate="firing"}
        eval_time: 14m
        exp_samples: []
      - expr: ALERTS{alertname="RedrivePipelineNotReady",alertstate="firing"}
        eval_time: 16m
        exp_samples:
          - labels: 'ALERTS{alertname="RedrivePipelineNotReady",alertstate="firing",severity="warning",resource_namespace="shop",pipeline="bills",owner="checkout",reason="Unauthorized"}'
            value: 1

  # RedriveReplayStopped is news for an hour; one that went well never is.
  - interval: 1m
    input_series:
      - series: 'redrive_replay_phase{resource_namespace="shop",replay="after-fix",pipeline="orders",owner="checkout",phase="Running",pod="a"}'
        values: '1x10 stale'
      - series: 'redrive_replay_phase{resource_namespace="shop",replay="after-fix",pipeline="orders",owner="checkout",phase="Stopped",pod="a"}'
        values: '_x10 1x30 stale'
      - series: 'redrive_replay_phase{resource_namespace="shop",replay="after-fix",pipeline="orders",owner="checkout",phase="Stopped",pod="b"}'
        values: '_x41 1x60'
      - series: 'redrive_replay_phase{resource_namespace="shop",replay="other",pipeline="bills",owner="checkout",phase="Completed",pod="a"}'
        values: '1x100'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveReplayStopped",alertstate="firing"}
        eval_time: 9m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveReplayStopped",alertstate="firing"}
        eval_time: 60m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveReplayStopped",alertstate="firing",severity="warning",resource_namespace="shop",replay="after-fix",pipeline="orders",owner="checkout",phase="Stopped"}'
            value: 1
      - expr: ALERTS{alertname="RedriveReplayStopped",alertstate="firing"}
        eval_time: 75m
        exp_samples: []

  # RedriveReplayPaused: it may also test now and then. One that is soon over.
  - interval: 1m
    input_series:
      - series: 'redrive_replay_phase{resource_namespace="shop",replay="after-fix",pipeline="orders",owner="checkout",phase="Paused"}'
        values: '1x20 stale _x4 1x30'
      - series: 'redrive_replay_phase{resource_namespace="shop",replay="after-fix",pipeline="orders",owner="checkout",phase="Canary"}'
        values: '_x20 1x6 stale'
      - series: 'redrive_replay_phase{resource_namespace="shop",replay="other",pipeline="bills",owner="checkout",phase="Paused"}'
        values: '1x20 stale'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveReplayPaused",alertstate="firing"}
        eval_time: 29m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveReplayPaused",alertstate="firing"}
        eval_time: 32m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveReplayPaused",alertstate="firing",severity="warning",resource_namespace="shop",replay="after-fix",pipeline="orders",owner="checkout"}'
            value: 1

  # RedriveReplayUnaudited: its first hour is news.
  - interval: 1m
    input_series:
      - series: 'redrive_replay_condition{resource_namespace="shop",replay="after-fix",pipeline="orders",owner="checkout",type="Audited",status="Unknown",reason="Running"}'
        values: '1x10 stale'
      - series: 'redrive_replay_condition{resource_namespace="shop",replay="after-fix",pipeline="orders",owner="checkout",type="Audited",status="False",reason="AuditStreamUnavailable"}'
        values: '_x10 1x100'
      - series: 'redrive_replay_condition{resource_namespace="shop",replay="other",pipeline="bills",owner="checkout",type="Audited",status="True",reason="Completed"}'
        values: '1x100'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveReplayUnaudited",alertstate="firing"}
        eval_time: 9m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveReplayUnaudited",alertstate="firing"}
        eval_time: 30m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveReplayUnaudited",alertstate="firing",severity="warning",resource_namespace="shop",replay="after-fix",pipeline="orders",owner="checkout"}'
            value: 1
      - expr: ALERTS{alertname="RedriveReplayUnaudited",alertstate="firing"}
        eval_time: 80m
        exp_samples: []

  # RedriveReplayAwaitingApproval, RedriveReplayStarted, RedriveReplayFinished, one after the other.
  - interval: 1m
    input_series:
      - series: 'redrive_replay_phase{resource_namespace="shop",replay="after-fix",pipeline="orders",owner="checkout",phase="AwaitingApproval"}'
        values: '1x20 stale'
      - series: 'redrive_replay_phase{resource_namespace="shop",replay="after-fix",pipeline="orders",owner="checkout",phase="Running"}'
        values: '_x20 1x10 stale'
      - series: 'redrive_replay_phase{resource_namespace="shop",replay="after-fix",pipeline="orders",owner="checkout",phase="Completed"}'
        values: '_x30 1x60'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveReplayAwaitingApproval",alertstate="firing"}
        eval_time: 14m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveReplayAwaitingApproval",alertstate="firing"}
        eval_time: 16m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveReplayAwaitingApproval",alertstate="firing",severity="info",resource_namespace="shop",replay="after-fix",pipeline="orders",owner="checkout"}'
            value: 1
      - expr: ALERTS{alertname="RedriveReplayStarted",alertstate="firing"}
        eval_time: 16m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveReplayStarted",alertstate="firing"}
        eval_time: 25m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveReplayStarted",alertstate="firing",severity="info",resource_namespace="shop",replay="after-fix",pipeline="orders",owner="checkout"}'
            value: 1
      - expr: ALERTS{alertname="RedriveReplayFinished",alertstate="firing"}
        eval_time: 25m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveReplayFinished",alertstate="firing"}
        eval_time: 40m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveReplayFinished",alertstate="firing",severity="info",resource_namespace="shop",replay="after-fix",pipeline="orders",owner="checkout"}'
            value: 1
      - expr: ALERTS{alertname="RedriveReplayFinished",alertstate="firing"}
        eval_time: 50m
        exp_samples: []

  # RedriveDiscardDone: one that deletes, also where nobody saw it run; one that moves; one that found nothing.
  - interval: 1m
    input_series:
      - series: 'redrive_replay_info{resource_namespace="shop",replay="away",pipeline="orders",owner="checkout",target="discard"}'
        values: '1x90'
      - series: 'redrive_replay_messages_total{resource_namespace="shop",replay="away",pipeline="orders",owner="checkout",outcome="replayed"}'
        values: '0x10 5x80'
      - series: 'redrive_replay_phase{resource_namespace="shop",replay="away",pipeline="orders",owner="checkout",phase="Planning"}'
        values: '1x10 stale'
      - series: 'redrive_replay_phase{resource_namespace="shop",replay="away",pipeline="orders",owner="checkout",phase="Completed"}'
        values: '_x10 1x80'
      - series: 'redrive_replay_info{resource_namespace="shop",replay="back",pipeline="orders",owner="checkout",target="work-queue"}'
        values: '1x90'
      - series: 'redrive_replay_messages_total{resource_namespace="shop",replay="back",pipeline="orders",owner="checkout",outcome="replayed"}'
        values: '12x90'
      - series: 'redrive_replay_phase{resource_namespace="shop",replay="back",pipeline="orders",owner="checkout",phase="Completed"}'
        values: '1x90'
      - series: 'redrive_replay_info{resource_namespace="shop",replay="none",pipeline="orders",owner="checkout",target="discard"}'
        values: '1x90'
      - series: 'redrive_replay_messages_total{resource_namespace="shop",replay="none",pipeline="orders",owner="checkout",outcome="replayed"}'
        values: '0x90'
      - series: 'redrive_replay_phase{resource_namespace="shop",replay="none",pipeline="orders",owner="checkout",phase="Completed"}'
        values: '1x90'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveDiscardDone",alertstate="firing"}
        eval_time: 10m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveDiscardDone",alertstate="firing"}
        eval_time: 12m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveDiscardDone",alertstate="firing",severity="info",resource_namespace="shop",replay="away",pipeline="orders",owner="checkout"}'
            value: 1
      - expr: ALERTS{alertname="RedriveDiscardDone",alertstate="firing"}
        eval_time: 80m
        exp_samples: []

  # RedriveOperatorDown
  - interval: 1m
    input_series:
      - series: 'redrive_build_info{version="0.1.0",instance="a"}'
        values: '1x5 stale'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveOperatorDown",alertstate="firing"}
        eval_time: 10m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveOperatorDown",alertstate="firing"}
        eval_time: 12m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveOperatorDown",alertstate="firing",severity="critical"}'
            value: 1

  # RedriveNoLeader: none of two, one of two, and somebody else's operator.
  - interval: 1m
    input_series:
      - series: 'redrive_build_info{version="0.1.0",instance="a"}'
        values: '1x20'
      - series: 'redrive_build_info{version="0.1.0",instance="b"}'
        values: '1x20'
      - series: 'leader_election_master_status{name="redrive",namespace="redrive",instance="a"}'
        values: '1x5 0x15'
      - series: 'leader_election_master_status{name="redrive",namespace="redrive",instance="b"}'
        values: '0x20'
      - series: 'leader_election_master_status{name="other",namespace="other",instance="c"}'
        values: '0x20'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveNoLeader",alertstate="firing"}
        eval_time: 8m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveNoLeader",alertstate="firing"}
        eval_time: 10m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveNoLeader",alertstate="firing",severity="critical",namespace="redrive",name="redrive"}'
            value: 1

  # RedriveReconcileErrors: one in five, one in twenty, and somebody else's controller.
  - interval: 1m
    input_series:
      - series: 'controller_runtime_reconcile_total{controller="retrypipeline",result="error",instance="a"}'
        values: '0+2x30'
      - series: 'controller_runtime_reconcile_total{controller="retrypipeline",result="success",instance="a"}'
        values: '0+8x30'
      - series: 'controller_runtime_reconcile_errors_total{controller="retrypipeline",instance="a"}'
        values: '0+2x30'
      - series: 'controller_runtime_reconcile_total{controller="dlqreplay",result="success",instance="a"}'
        values: '0+20x30'
      - series: 'controller_runtime_reconcile_errors_total{controller="dlqreplay",instance="a"}'
        values: '0+1x30'
      - series: 'controller_runtime_reconcile_total{controller="rabbitmqcluster",result="error",instance="a"}'
        values: '0+2x30'
      - series: 'controller_runtime_reconcile_errors_total{controller="rabbitmqcluster",instance="a"}'
        values: '0+2x30'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveReconcileErrors",alertstate="firing"}
        eval_time: 10m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveReconcileErrors",alertstate="firing"}
        eval_time: 20m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveReconcileErrors",alertstate="firing",severity="warning",controller="retrypipeline"}'
            value: 1

  # RedriveBudgetBurnsFast, RedriveBudgetBurnsSlowly: ten messages a second, of which none, one in
  # three hundred or one in ten dies; or two in ten wait for two minutes. A burst is young, and the
  # last pipeline is well again.
  - interval: 1m
    input_series:
      - series: 'redrive_queue_consumers{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue",role="source",pod="a"}'
        values: '3x420'
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.dlq",role="dlq",pod="a"}'
        values: '0x420'
      - series: 'rabbitmq_detailed_queue_messages_acked_total{vhost="/",queue="orders.queue",instance="rabbit-0"}'
        values: '0+300x420'
      - series: 'rabbitmq_detailed_queue_messages_acked_total{vhost="/",queue="orders.queue",instance="rabbit-1"}'
        values: '0+300x420'
      - series: 'redrive_queue_consumers{resource_namespace="shop",pipeline="bills",owner="checkout",vhost="/",queue="bills.queue",role="source",pod="a"}'
        values: '3x420'
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="bills",owner="checkout",vhost="/",queue="bills.queue.dlq",role="dlq",pod="a"}'
        values: '0+2x420'
      - series: 'rabbitmq_detailed_queue_messages_acked_total{vhost="/",queue="bills.queue",instance="rabbit-0"}'
        values: '0+598x420'
      - series: 'redrive_queue_consumers{resource_namespace="shop",pipeline="mails",owner="checkout",vhost="/",queue="mails.queue",role="source",pod="a"}'
        values: '3x420'
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="mails",owner="checkout",vhost="/",queue="mails.queue.dlq",role="dlq",pod="a"}'
        values: '0+60x420'
      - series: 'rabbitmq_detailed_queue_messages_acked_total{vhost="/",queue="mails.queue",instance="rabbit-0"}'
        values: '0+540x420'
      - series: 'redrive_queue_consumers{resource_namespace="shop",pipeline="texts",owner="checkout",vhost="/",queue="texts.queue",role="source",pod="a"}'
        values: '3x420'
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="texts",owner="checkout",vhost="/",queue="texts.queue.dlq",role="dlq",pod="a"}'
        values: '0x420'
      - series: 'rabbitmq_detailed_queue_messages_acked_total{vhost="/",queue="texts.queue",instance="rabbit-0"}'
        values: '0+600x420'
      - series: 'redrive_queue_consumers{resource_namespace="shop",pipeline="bursts",owner="checkout",vhost="/",queue="bursts.queue",role="source",pod="a"}'
        values: '3x420'
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="bursts",owner="checkout",vhost="/",queue="bursts.queue.dlq",role="dlq",pod="a"}'
        values: '0x412 0+60x8'
      - series: 'rabbitmq_detailed_queue_messages_acked_total{vhost="/",queue="bursts.queue",instance="rabbit-0"}'
        values: '0+600x420'
      - series: 'redrive_queue_consumers{resource_namespace="shop",pipeline="cured",owner="checkout",vhost="/",queue="cured.queue",role="source",pod="a"}'
        values: '3x420'
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="cured",owner="checkout",vhost="/",queue="cured.queue.dlq",role="dlq",pod="a"}'
        values: '0+60x380 22800+3x40'
      - series: 'rabbitmq_detailed_queue_messages_acked_total{vhost="/",queue="cured.queue",instance="rabbit-0"}'
        values: '0+600x420'
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="texts",owner="checkout",vhost="/",queue="texts.queue.retry.2",role="retry",pod="a"}'
        values: '240x420'
      - series: 'redrive_queue_delay_seconds{resource_namespace="shop",pipeline="texts",owner="checkout",vhost="/",queue="texts.queue.retry.2",role="retry",pod="a"}'
        values: '120x420'
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="texts",owner="checkout",vhost="/",queue="texts.queue.retry.0",role="retry",pod="a"}'
        values: '50x420'
      - series: 'redrive_queue_delay_seconds{resource_namespace="shop",pipeline="texts",owner="checkout",vhost="/",queue="texts.queue.retry.0",role="retry",pod="a"}'
        values: '5x420'
    promql_expr_test:
      - expr: round(pipeline:redrive_outcomes:rate5m{pipeline!~"bursts|cured"}, 0.01)
        eval_time: 2h
        exp_samples:
          - labels: '{resource_namespace="shop",pipeline="orders",owner="checkout"}'
            value: 10
          - labels: '{resource_namespace="shop",pipeline="bills",owner="checkout"}'
            value: 10
          - labels: '{resource_namespace="shop",pipeline="mails",owner="checkout"}'
            value: 10
          - labels: '{resource_namespace="shop",pipeline="texts",owner="checkout"}'
            value: 10
      - expr: round(pipeline:redrive_budget_burn:ratio1h{pipeline!~"bursts|cured",slo="two-minutes"}, 0.01)
        eval_time: 2h
        exp_samples:
          - labels: '{resource_namespace="shop",pipeline="orders",owner="checkout",slo="two-minutes"}'
            value: 0
          - labels: '{resource_namespace="shop",pipeline="bills",owner="checkout",slo="two-minutes"}'
            value: 0.33
          - labels: '{resource_namespace="shop",pipeline="mails",owner="checkout",slo="two-minutes"}'
            value: 10
          - labels: '{resource_namespace="shop",pipeline="texts",owner="checkout",slo="two-minutes"}'
            value: 20
      - expr: round(pipeline:redrive_budget_burn:ratio1h{pipeline!~"bursts|cured",slo="half-hour"}, 0.01)
        eval_time: 2h
        exp_samples:
          - labels: '{resource_namespace="shop",pipeline="orders",owner="checkout",slo="half-hour"}'
            value: 0
          - labels: '{resource_namespace="shop",pipeline="bills",owner="checkout",slo="half-hour"}'
            value: 3.33
          - labels: '{resource_namespace="shop",pipeline="mails",owner="checkout",slo="half-hour"}'
            value: 100
          - labels: '{resource_namespace="shop",pipeline="texts",owner="checkout",slo="half-hour"}'
            value: 0
      - expr: ALERTS{alertname="RedriveBudgetBurnsFast",alertstate="firing"}
        eval_time: 2m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveBudgetBurnsFast",alertstate="firing"}
        eval_time: 7h
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveBudgetBurnsFast",alertstate="firing",severity="warning",resource_namespace="shop",pipeline="mails",owner="checkout",slo="half-hour"}'
            value: 1
          - labels: 'ALERTS{alertname="RedriveBudgetBurnsFast",alertstate="firing",severity="warning",resource_namespace="shop",pipeline="texts",owner="checkout",slo="two-minutes"}'
            value: 1
      - expr: ALERTS{alertname="RedriveBudgetBurnsSlowly",alertstate="firing"}
        eval_time: 15m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveBudgetBurnsSlowly",alertstate="firing"}
        eval_time: 7h
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveBudgetBurnsSlowly",alertstate="firing",severity="warning",resource_namespace="shop",pipeline="mails",owner="checkout",slo="two-minutes"}'
            value: 1
          - labels: 'ALERTS{alertname="RedriveBudgetBurnsSlowly",alertstate="firing",severity="warning",resource_namespace="shop",pipeline="mails",owner="checkout",slo="half-hour"}'
            value: 1
          - labels: 'ALERTS{alertname="RedriveBudgetBurnsSlowly",alertstate="firing",severity="warning",resource_namespace="shop",pipeline="texts",owner="checkout",slo="two-minutes"}'
            value: 1

  # A dead letter that nobody looked at for an hour, and one that is young.
  - interval: 5m
    input_series:
      - series: 'redrive_queue_nonempty_since_timestamp_seconds{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.dlq",role="dlq",pod="a"}'
        values: '0x20'
      - series: 'redrive_queue_nonempty_since_timestamp_seconds{resource_namespace="shop",pipeline="bills",owner="checkout",vhost="/",queue="bills.queue.dlq",role="dlq",pod="a"}'
        values: '_x10 3000x10'
    promql_expr_test:
      - expr: pipeline:redrive_triage_late:bool
        eval_time: 65m
        exp_samples:
          - labels: 'pipeline:redrive_triage_late:bool{resource_namespace="shop",pipeline="orders",owner="checkout"}'
            value: 1
          - labels: 'pipeline:redrive_triage_late:bool{resource_namespace="shop",pipeline="bills",owner="checkout"}'
            value: 0

  # A circuit breaker stays open, one closes, and a third pipeline is deleted while its breaker is open.
  - interval: 1m
    input_series:
      - series: 'redrive_pipeline_retries_paused{resource_namespace="shop",pipeline="orders",owner="checkout"}'
        values: '1x60'
      - series: 'redrive_pipeline_retries_paused{resource_namespace="shop",pipeline="bills",owner="checkout"}'
        values: '1x10 0x50'
      - series: 'redrive_pipeline_retries_paused{resource_namespace="shop",pipeline="mails",owner="checkout"}'
        values: '1x5'
      - series: 'redrive_pipeline_info{resource_namespace="shop",pipeline="orders",owner="checkout",broker="secret s",vhost="/",source="q",mode="Broker"}'
        values: '1x60'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveRetriesPaused",alertstate="firing"}
        eval_time: 10m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveRetriesPaused",alertstate="firing"}
        eval_time: 30m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveRetriesPaused",alertstate="firing",severity="warning",resource_namespace="shop",pipeline="orders",owner="checkout"}'
            value: 1

  # The operator dies while one circuit breaker is open, and after another has closed.
  - interval: 1m
    input_series:
      - series: 'redrive_pipeline_retries_paused{resource_namespace="shop",pipeline="orders",owner="checkout"}'
        values: '1x5'
      - series: 'redrive_pipeline_retries_paused{resource_namespace="shop",pipeline="bills",owner="checkout"}'
        values: '1x2 0x3'
      - series: 'redrive_pipeline_info{resource_namespace="shop",pipeline="orders",owner="checkout",broker="secret s",vhost="/",source="q",mode="Broker"}'
        values: '1x5'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveRetriesPaused",alertstate="firing"}
        eval_time: 2h
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveRetriesPaused",alertstate="firing",severity="warning",resource_namespace="shop",pipeline="orders",owner="checkout"}'
            value: 1

  # Recovery gives up messages, and is blocked apart from a short attempt.
  - interval: 1m
    input_series:
      - series: 'redrive_recovery_given_up_messages{resource_namespace="shop",pipeline="orders",owner="checkout"}'
        values: '0x10 3x50'
      - series: 'redrive_recovery_state{resource_namespace="shop",pipeline="orders",owner="checkout",state="Blocked",reason="ReplayFailed"}'
        values: '1x20 stale 1x40'
      - series: 'redrive_recovery_state{resource_namespace="shop",pipeline="bills",owner="checkout",state="Blocked",reason="ManualReplay"}'
        values: '1x10 stale'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveMessagesGivenUp",alertstate="firing"}
        eval_time: 10m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveMessagesGivenUp",alertstate="firing"}
        eval_time: 20m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveMessagesGivenUp",alertstate="firing",severity="warning",resource_namespace="shop",pipeline="orders",owner="checkout"}'
            value: 1
      - expr: ALERTS{alertname="RedriveRecoveryBlocked",alertstate="firing"}
        eval_time: 20m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveRecoveryBlocked",alertstate="firing"}
        eval_time: 35m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveRecoveryBlocked",alertstate="firing",severity="warning",resource_namespace="shop",pipeline="orders",owner="checkout"}'
            value: 1

  # Automatic replays run, stop and complete.
  - interval: 1m
    input_series:
      - series: 'redrive_replay_phase{resource_namespace="shop",pipeline="orders",owner="checkout",replay="a",phase="Running"}'
        values: '1x10'
      - series: 'redrive_replay_automatic{resource_namespace="shop",pipeline="orders",owner="checkout",replay="a"}'
        values: '1x10'
      - series: 'redrive_replay_phase{resource_namespace="shop",pipeline="orders",owner="checkout",replay="b",phase="Stopped"}'
        values: '1x10'
      - series: 'redrive_replay_automatic{resource_namespace="shop",pipeline="orders",owner="checkout",replay="b"}'
        values: '1x10'
      - series: 'redrive_replay_phase{resource_namespace="shop",pipeline="orders",owner="checkout",replay="c",phase="Completed"}'
        values: '1x10'
      - series: 'redrive_replay_automatic{resource_namespace="shop",pipeline="orders",owner="checkout",replay="c"}'
        values: '1x10'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveReplayStarted",alertstate="firing"}
        eval_time: 5m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveReplayStopped",alertstate="firing"}
        eval_time: 5m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveReplayFinished",alertstate="firing"}
        eval_time: 5m
        exp_samples: []

  # RedriveOutageUnresolved and RedriveOutage: a failed batch (orders), the same number among many deliveries
  # (bills), old dead letters (mails), and a few new ones (parcels). incidents.rs has whole outages.
  - interval: 1m
    input_series:
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.dlq",role="dlq"}'
        values: '0 500x40'
      - series: 'redrive_queue_deliveries_total{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue",role="source"}'
        values: '0 2500x40'
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="bills",owner="checkout",vhost="/",queue="bills.queue.dlq",role="dlq"}'
        values: '0 500x40'
      - series: 'redrive_queue_deliveries_total{resource_namespace="shop",pipeline="bills",owner="checkout",vhost="/",queue="bills.queue",role="source"}'
        values: '0+6000x40'
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="mails",owner="checkout",vhost="/",queue="mails.queue.dlq",role="dlq"}'
        values: '500x40'
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="parcels",owner="checkout",vhost="/",queue="parcels.queue.dlq",role="dlq"}'
        values: '0 20x40'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveOutageUnresolved",alertstate="firing"}
        eval_time: 30m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveOutage",alertstate="firing"}
        eval_time: 30m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveOutageUnresolved",alertstate="firing"}
        eval_time: 32m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveOutageUnresolved",alertstate="firing",severity="warning",outage="true",resource_namespace="shop",pipeline="orders",owner="checkout"}'
            value: 1
      - expr: ALERTS{alertname="RedriveOutage",alertstate="firing"}
        eval_time: 32m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveOutage",alertstate="firing",severity="critical",owner="checkout"}'
            value: 1

  # RedriveNewOutage: one pipeline never has a consumer (mails). Two more lose theirs after 90 and 110 minutes
  # (orders, bills), and a fourth after 200 minutes (parcels).
  - interval: 1m
    input_series:
      - series: 'redrive_build_info{version="1"}'
        values: '1x210'
      - series: 'redrive_queue_messages_ready{resource_namespace="shop",pipeline="mails",owner="checkout",vhost="/",queue="mails.queue",role="source"}'
        values: '5x210'
      - series: 'redrive_queue_consumers{resource_namespace="shop",pipeline="mails",owner="checkout",vhost="/",queue="mails.queue",role="source"}'
        values: '0x210'
      - series: 'redrive_queue_messages_ready{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue",role="source"}'
        values: '5x210'
      - series: 'redrive_queue_consumers{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue",role="source"}'
        values: '1x89 0x120'
      - series: 'redrive_queue_messages_ready{resource_namespace="shop",pipeline="bills",owner="checkout",vhost="/",queue="bills.queue",role="source"}'
        values: '5x210'
      - series: 'redrive_queue_consumers{resource_namespace="shop",pipeline="bills",owner="checkout",vhost="/",queue="bills.queue",role="source"}'
        values: '1x109 0x100'
      - series: 'redrive_queue_messages_ready{resource_namespace="shop",pipeline="parcels",owner="checkout",vhost="/",queue="parcels.queue",role="source"}'
        values: '5x210'
      - series: 'redrive_queue_consumers{resource_namespace="shop",pipeline="parcels",owner="checkout",vhost="/",queue="parcels.queue",role="source"}'
        values: '1x199 0x10'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveNewOutage",alertstate="firing"}
        eval_time: 94m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveNewOutage",alertstate="firing"}
        eval_time: 97m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveNewOutage",alertstate="firing",severity="critical",owner="checkout"}'
            value: 1
      # The page continues until 45 minutes after the last pipeline began to fail.
      - expr: ALERTS{alertname="RedriveNewOutage",alertstate="firing"}
        eval_time: 160m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveNewOutage",alertstate="firing",severity="critical",owner="checkout"}'
            value: 1
      - expr: ALERTS{alertname="RedriveNewOutage",alertstate="firing"}
        eval_time: 162m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveNewOutage",alertstate="firing"}
        eval_time: 204m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveNewOutage",alertstate="firing"}
        eval_time: 207m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveNewOutage",alertstate="firing",severity="critical",owner="checkout"}'
            value: 1
      - expr: ALERTS{alertname="RedriveOutage",alertstate="firing"}
        eval_time: 207m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveOutage",alertstate="firing",severity="critical",owner="checkout"}'
            value: 1
      - expr: count(ALERTS{alertname="RedriveSourceWithoutConsumers",alertstate="firing"})
        eval_time: 207m
        exp_samples: [{labels: '{}', value: 4}]

  # One outage reaches another pipeline every 50 minutes.
  - interval: 1m
    input_series:
      - series: 'redrive_build_info{version="1"}'
        values: '1x210'
      - series: 'redrive_queue_messages_ready{resource_namespace="shop",pipeline="mails",owner="checkout",vhost="/",queue="mails.queue",role="source"}'
        values: '5x170'
      - series: 'redrive_queue_consumers{resource_namespace="shop",pipeline="mails",owner="checkout",vhost="/",queue="mails.queue",role="source"}'
        values: '0x170'
      - series: 'redrive_queue_messages_ready{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue",role="source"}'
        values: '5x170'
      - series: 'redrive_queue_consumers{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue",role="source"}'
        values: '1x49 0x120'
      - series: 'redrive_queue_messages_ready{resource_namespace="shop",pipeline="bills",owner="checkout",vhost="/",queue="bills.queue",role="source"}'
        values: '5x170'
      - series: 'redrive_queue_consumers{resource_namespace="shop",pipeline="bills",owner="checkout",vhost="/",queue="bills.queue",role="source"}'
        values: '1x99 0x70'
      - series: 'redrive_queue_messages_ready{resource_namespace="shop",pipeline="parcels",owner="checkout",vhost="/",queue="parcels.queue",role="source"}'
        values: '5x170'
      - series: 'redrive_queue_consumers{resource_namespace="shop",pipeline="parcels",owner="checkout",vhost="/",queue="parcels.queue",role="source"}'
        values: '1x149 0x20'
    promql_expr_test:
      - expr: max_over_time(ALERTS{alertname="RedriveNewOutage"}[170m])
        eval_time: 170m
        exp_samples: []
      - expr: count(ALERTS{alertname="RedriveSourceWithoutConsumers",alertstate="firing"})
        eval_time: 170m
        exp_samples: [{labels: '{}', value: 4}]

  # A warning that keeps returning (mails) neither pages again nor prevents the page for another pipeline (orders).
  - interval: 1m
    input_series:
      - series: 'redrive_build_info{version="1"}'
        values: '1x210'
      - series: 'redrive_queue_messages_ready{resource_namespace="shop",pipeline="bills",owner="checkout",vhost="/",queue="bills.queue",role="source"}'
        values: '5x140'
      - series: 'redrive_queue_consumers{resource_namespace="shop",pipeline="bills",owner="checkout",vhost="/",queue="bills.queue",role="source"}'
        values: '0x140'
      - series: 'redrive_queue_messages_ready{resource_namespace="shop",pipeline="mails",owner="checkout",vhost="/",queue="mails.queue",role="source"}'
        values: '5x140'
      - series: 'redrive_queue_consumers{resource_namespace="shop",pipeline="mails",owner="checkout",vhost="/",queue="mails.queue",role="source"}'
        values: '0x9 1x29 0x9 1x29 0x9 1x29 0x9 1x10'
      - series: 'redrive_queue_messages_ready{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue",role="source"}'
        values: '5x140'
      - series: 'redrive_queue_consumers{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue",role="source"}'
        values: '1x129 0x10'
    promql_expr_test:
      - expr: max_over_time(ALERTS{alertname="RedriveNewOutage"}[134m])
        eval_time: 134m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveNewOutage",alertstate="firing"}
        eval_time: 137m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveNewOutage",alertstate="firing",severity="critical",owner="checkout"}'
            value: 1
      - expr: count(ALERTS{alertname="RedriveSourceWithoutConsumers",alertstate="firing"})
        eval_time: 137m
        exp_samples: [{labels: '{}', value: 2}]

  # The second outage starts after RedriveOutage has ended, so only RedriveOutage pages.
  - interval: 1m
    input_series:
      - series: 'redrive_build_info{version="1"}'
        values: '1x210'
      - series: 'redrive_queue_messages_ready{resource_namespace="shop",pipeline="mails",owner="checkout",vhost="/",queue="mails.queue",role="source"}'
        values: '5x120'
      - series: 'redrive_queue_consumers{resource_namespace="shop",pipeline="mails",owner="checkout",vhost="/",queue="mails.queue",role="source"}'
        values: '0x69 1x50'
      - series: 'redrive_queue_messages_ready{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue",role="source"}'
        values: '5x120'
      - series: 'redrive_queue_consumers{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue",role="source"}'
        values: '1x99 0x20'
    promql_expr_test:
      - expr: max_over_time(ALERTS{alertname="RedriveNewOutage"}[120m])
        eval_time: 120m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveOutage",alertstate="firing"}
        eval_time: 100m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveOutage",alertstate="firing"}
        eval_time: 120m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveOutage",alertstate="firing",severity="critical",owner="checkout"}'
            value: 1
      - expr: count(ALERTS{alertname="RedriveSourceWithoutConsumers",alertstate="firing"})
        eval_time: 120m
        exp_samples: [{labels: '{}', value: 1}]

  # The operator is down for two hours, and then reports the same outage.
  - interval: 1m
    input_series:
      - series: 'redrive_queue_messages_ready{resource_namespace="shop",pipeline="mails",owner="checkout",vhost="/",queue="mails.queue",role="source"}'
        values: '5x19 stale _x119 5x20'
      - series: 'redrive_queue_consumers{resource_namespace="shop",pipeline="mails",owner="checkout",vhost="/",queue="mails.queue",role="source"}'
        values: '0x19 stale _x119 0x20'
      - series: 'redrive_build_info{version="1"}'
        values: '1x19 stale _x119 1x20'
    promql_expr_test:
      - expr: max_over_time(ALERTS{alertname="RedriveNewOutage"}[160m])
        eval_time: 160m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveOutage",alertstate="firing"}
        eval_time: 139m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveOutage",alertstate="firing",severity="critical",owner="checkout"}'
            value: 1
      - expr: count(ALERTS{alertname="RedriveSourceWithoutConsumers",alertstate="firing"})
        eval_time: 160m
        exp_samples: [{labels: '{}', value: 1}]

  # Six dead letters an hour: all messages (orders), all messages among the tests of recovery (mails), and a
  # small share (bills). A single failed batch (parcels) is no lasting outage.
  - interval: 5m
    input_series:
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.dlq",role="dlq"}'
        values: '0+0.5x105'
      - series: 'redrive_queue_deliveries_total{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders",role="source"}'
        values: '0+2.5x105'
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="mails",owner="checkout",vhost="/",queue="mails.dlq",role="dlq"}'
        values: '0+0.5x105'
      - series: 'redrive_queue_deliveries_total{resource_namespace="shop",pipeline="mails",owner="checkout",vhost="/",queue="mails",role="source"}'
        values: '0+50x105'
      - series: 'redrive_recovery_state{resource_namespace="shop",pipeline="mails",owner="checkout",state="Waiting",reason="Outage"}'
        values: '1x105'
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="bills",owner="checkout",vhost="/",queue="bills.dlq",role="dlq"}'
        values: '0+0.5x105'
      - series: 'redrive_queue_deliveries_total{resource_namespace="shop",pipeline="bills",owner="checkout",vhost="/",queue="bills",role="source"}'
        values: '0+50x105'
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="parcels",owner="checkout",vhost="/",queue="parcels.dlq",role="dlq"}'
        values: '0x75 500x29'
      - series: 'redrive_queue_deliveries_total{resource_namespace="shop",pipeline="parcels",owner="checkout",vhost="/",queue="parcels",role="source"}'
        values: '0x75 2500x29'
    promql_expr_test:
      - expr: count by (pipeline) (ALERTS{alertname="RedriveOutageUnresolved",alertstate="firing"})
        eval_time: 8h
        exp_samples: []
      - expr: count by (pipeline) (ALERTS{alertname="RedriveOutageUnresolved",alertstate="firing"})
        eval_time: 8h45m
        exp_samples:
          - {labels: '{pipeline="orders"}', value: 1}
          - {labels: '{pipeline="mails"}', value: 1}

  # A queue that loses one message a minute pages (orders). A replay that ends soon does not (bills).
  - interval: 1m
    input_series:
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.dlq",role="dlq"}'
        values: '0 5000-1x35'
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="bills",owner="checkout",vhost="/",queue="bills.dlq",role="dlq"}'
        values: '0 5000x25 4900-100x9'
    promql_expr_test:
      - expr: count by (pipeline) (pipeline:redrive_outage:dead_letters)
        eval_time: 33m
        exp_samples:
          - {labels: '{pipeline="orders"}', value: 1}

  # A shared queue grows for 12 minutes. Surveys show that the messages belong to orders, and not to bills.
  # The survey of mails is out of date, and parcels has none.
  - interval: 1m
    input_series:
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="shared.dlq",role="dlq"}'
        values: '3+120x12 1443x50'
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="bills",owner="checkout",vhost="/",queue="shared.dlq",role="dlq"}'
        values: '3+120x12 1443x50'
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="mails",owner="checkout",vhost="/",queue="shared.dlq",role="dlq"}'
        values: '3+120x12 1443x50'
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="parcels",owner="checkout",vhost="/",queue="shared.dlq",role="dlq"}'
        values: '3+120x12 1443x50'
      - series: 'redrive_dead_letters{resource_namespace="shop",pipeline="orders",owner="checkout",error_type="Timeout"}'
        values: '_ 120+120x11 1440x50'
      - series: 'redrive_dead_letter_survey_timestamp_seconds{resource_namespace="shop",pipeline="orders",owner="checkout"}'
        values: '_ 60+60x11 720x50'
      - series: 'redrive_dead_letters{resource_namespace="shop",pipeline="bills",owner="checkout",error_type="Timeout"}'
        values: '3x63'
      - series: 'redrive_dead_letter_survey_timestamp_seconds{resource_namespace="shop",pipeline="bills",owner="checkout"}'
        values: '0+60x12 720x50'
      - series: 'redrive_dead_letters{resource_namespace="shop",pipeline="mails",owner="checkout",error_type="Timeout"}'
        values: '3x63'
      - series: 'redrive_dead_letter_survey_timestamp_seconds{resource_namespace="shop",pipeline="mails",owner="checkout"}'
        values: '-3600x63'
    promql_expr_test:
      - expr: count by (pipeline) (ALERTS{alertname="RedriveDlqGrowing",alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{pipeline="orders"}', value: 1}
          - {labels: '{pipeline="mails"}', value: 1}
          - {labels: '{pipeline="parcels"}', value: 1}
      - expr: count by (pipeline) (ALERTS{alertname="RedriveOutageUnresolved",alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{pipeline="orders"}', value: 1}
          - {labels: '{pipeline="mails"}', value: 1}
          - {labels: '{pipeline="parcels"}', value: 1}

  # A change of the reason does not restart RedriveConsumerMistake.
  - interval: 1m
    input_series:
      - series: 'redrive_pipeline_condition{resource_namespace="shop",pipeline="orders",owner="checkout",type="ConsumersHealthy",status="False",reason="Requeueing"}'
        values: '1x7 stale'
      - series: 'redrive_pipeline_condition{resource_namespace="shop",pipeline="orders",owner="checkout",type="ConsumersHealthy",status="False",reason="Crashing"}'
        values: '_x8 1x8 stale'
    promql_expr_test:
      - expr: count by (pipeline) (ALERTS{alertname="RedriveConsumerMistake",alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{pipeline="orders"}', value: 1}
      - expr: count by (pipeline) (ALERTS{alertname="RedriveConsumerMistake",alertstate="firing"})
        eval_time: 17m
        exp_samples: []

  # Critical alerts continue through a restart of the operator, and end after the repair.
  - interval: 1m
    input_series:
      - series: 'redrive_pipeline_info{resource_namespace="shop",pipeline="orders",owner="checkout",broker="secret s",vhost="/",source="q",mode="Broker"}'
        values: '1x4 stale _x2 1x5'
      - series: 'redrive_pipeline_condition{resource_namespace="shop",pipeline="orders",owner="checkout",type="ConsumersHealthy",status="False",reason="AutoAcknowledging"}'
        values: '1x4 stale _x2 1x1 stale'
      - series: 'redrive_pipeline_condition{resource_namespace="shop",pipeline="orders",owner="checkout",type="Ready",status="False",reason="PolicyShadowed"}'
        values: '1x4 stale _x2 1x1 stale'
      - series: 'redrive_queue_messages{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.dlq",role="dlq"}'
        values: '90x4 stale _x2 90x1 0'
      - series: 'redrive_queue_max_messages{resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.dlq",role="dlq"}'
        values: '100x4 stale _x2 100x2'
      - series: 'redrive_broker_up{broker="b",vhost="/"}'
        values: '0x4 stale _x2 0x1 1'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveConsumersLoseMessages",alertstate="firing"}
        eval_time: 8m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveConsumersLoseMessages",alertstate="firing",severity="critical",resource_namespace="shop",pipeline="orders",owner="checkout"}'
            value: 1
      - expr: ALERTS{alertname="RedriveDangerousPolicy",alertstate="firing"}
        eval_time: 8m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveDangerousPolicy",alertstate="firing",severity="critical",resource_namespace="shop",pipeline="orders",owner="checkout",reason="PolicyShadowed"}'
            value: 1
      - expr: ALERTS{alertname="RedriveDlqNearlyFull",alertstate="firing"}
        eval_time: 8m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveDlqNearlyFull",alertstate="firing",severity="critical",resource_namespace="shop",pipeline="orders",owner="checkout",vhost="/",queue="orders.queue.dlq"}'
            value: 1
      - expr: ALERTS{alertname="RedriveBrokerUnreachable",alertstate="firing"}
        eval_time: 8m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveBrokerUnreachable",alertstate="firing",severity="critical",broker="b",vhost="/"}'
            value: 1
      - expr: ALERTS{alertname="RedriveConsumersLoseMessages",alertstate="firing"}
        eval_time: 10m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveDangerousPolicy",alertstate="firing"}
        eval_time: 10m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveDlqNearlyFull",alertstate="firing"}
        eval_time: 10m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveBrokerUnreachable",alertstate="firing"}
        eval_time: 10m
        exp_samples: []

  # RedriveBrokerMetricsMissing: each vhost is on its own broker, and is named after the state of its scrapes.
  - interval: 1m
    input_series:
      - series: 'redrive_queue_messages{resource_namespace="complete",pipeline="orders",owner="checkout",vhost="complete",queue="orders.queue",role="source"}'
        values: '0x40'
      - series: 'rabbitmq_detailed_queue_messages{instance="complete",vhost="complete",queue="orders.queue"}'
        values: '0x40'
      - series: 'rabbitmq_detailed_queue_consumers{instance="complete",vhost="complete",queue="orders.queue"}'
        values: '0x40'
      - series: 'rabbitmq_alarms_memory_used_watermark{instance="complete"}'
        values: '0x40'
      - series: 'redrive_queue_messages{resource_namespace="restarted",pipeline="orders",owner="checkout",vhost="restarted",queue="orders.queue",role="source"}'
        values: '0x40'
      - series: 'rabbitmq_detailed_queue_messages{instance="restarted",vhost="restarted",queue="orders.queue"}'
        values: '0x4 stale _x9 0x30'
      - series: 'rabbitmq_detailed_queue_consumers{instance="restarted",vhost="restarted",queue="orders.queue"}'
        values: '0x4 stale _x9 0x30'
      - series: 'rabbitmq_alarms_memory_used_watermark{instance="restarted"}'
        values: '0x4 stale _x9 0x30'
      # A pipeline on Kafka has no vhost, and needs no exporter.
      - series: 'redrive_queue_messages{resource_namespace="kafka",pipeline="orders",owner="checkout",vhost="",queue="orders",role="source"}'
        values: '0x40'
      - series: 'redrive_queue_messages{resource_namespace="never",pipeline="orders",owner="checkout",vhost="never",queue="orders.queue",role="source"}'
        values: '0x40'
      - series: 'redrive_queue_messages{resource_namespace="ended",pipeline="orders",owner="checkout",vhost="ended",queue="orders.queue",role="source"}'
        values: '0x40'
      - series: 'rabbitmq_detailed_queue_messages{instance="ended",vhost="ended",queue="orders.queue"}'
        values: '0x19 stale'
      - series: 'rabbitmq_detailed_queue_consumers{instance="ended",vhost="ended",queue="orders.queue"}'
        values: '0x19 stale'
      - series: 'rabbitmq_alarms_memory_used_watermark{instance="ended"}'
        values: '0x19 stale'
      - series: 'redrive_queue_messages{resource_namespace="only-detailed",pipeline="orders",owner="checkout",vhost="only-detailed",queue="orders.queue",role="source"}'
        values: '0x40'
      - series: 'rabbitmq_detailed_queue_messages{instance="only-detailed",vhost="only-detailed",queue="orders.queue"}'
        values: '0x40'
      - series: 'rabbitmq_detailed_queue_consumers{instance="only-detailed",vhost="only-detailed",queue="orders.queue"}'
        values: '0x40'
      - series: 'redrive_queue_messages{resource_namespace="one-family",pipeline="orders",owner="checkout",vhost="one-family",queue="orders.queue",role="source"}'
        values: '0x40'
      - series: 'rabbitmq_detailed_queue_messages{instance="one-family",vhost="one-family",queue="orders.queue"}'
        values: '0x40'
      - series: 'rabbitmq_alarms_memory_used_watermark{instance="one-family"}'
        values: '0x40'
    promql_expr_test:
      - expr: ALERTS{alertname="RedriveBrokerMetricsMissing",alertstate="firing"}
        eval_time: 14m
        exp_samples: []
      - expr: ALERTS{alertname="RedriveBrokerMetricsMissing",alertstate="firing"}
        eval_time: 21m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveBrokerMetricsMissing",alertstate="firing",severity="warning",vhost="never"}'
            value: 1
          - labels: 'ALERTS{alertname="RedriveBrokerMetricsMissing",alertstate="firing",severity="warning",vhost="only-detailed"}'
            value: 1
          - labels: 'ALERTS{alertname="RedriveBrokerMetricsMissing",alertstate="firing",severity="warning",vhost="one-family"}'
            value: 1
      - expr: ALERTS{alertname="RedriveBrokerMetricsMissing",alertstate="firing"}
        eval_time: 36m
        exp_samples:
          - labels: 'ALERTS{alertname="RedriveBrokerMetricsMissing",alertstate="firing",severity="warning",vhost="never"}'
            value: 1
          - labels: 'ALERTS{alertname="RedriveBrokerMetricsMissing",alertstate="firing",severity="warning",vhost="only-detailed"}'
            value: 1
          - labels: 'ALERTS{alertname="RedriveBrokerMetricsMissing",alertstate="firing",severity="warning",vhost="one-family"}'
            value: 1
          - labels: 'ALERTS{alertname="RedriveBrokerMetricsMissing",alertstate="firing",severity="warning",vhost="ended"}'
            value: 1
