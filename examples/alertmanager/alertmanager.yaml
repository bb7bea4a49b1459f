# Routes, grouping and inhibit rules for Redrive's alerts (docs/operate/alerts.md).
# Copy the route and the receivers of the team checkout for each of your teams.
route:
  receiver: platform-chat
  routes:
    - matchers: ['alertname=~"Redrive.+"']
      # One group for all pipelines of a team. Different alerts never wait for each other.
      # Keep alertname, so that RedriveNewOutage opens its own incident while that of RedriveOutage is open.
      group_by: [alertname, owner]
      group_wait: 30s
      group_interval: 5m
      # A reminder, if the alert still fires.
      repeat_interval: 12h
      routes:
        - matchers: ['owner="checkout"']
          receiver: checkout-chat
          routes:
            - {matchers: ['severity="critical"'], receiver: checkout-pager}
        - {matchers: ['severity="critical"'], receiver: platform-pager}

inhibit_rules:
  # The alert that reports the outage of a pipeline replaces its symptoms.
  - source_matchers: ['alertname=~"Redrive.+"', 'outage="true"']
    target_matchers:
      - alertname=~"Redrive(RetryStorm|RetryRateHigh|BudgetBurnsFast|BudgetBurnsSlowly|BacklogSlow|DlqDeep|DlqNotEmpty)"
      - severity!="critical"
    equal: [resource_namespace, pipeline]
  # The more urgent alert on the same failures replaces the others.
  - source_matchers: ['alertname=~"Redrive(RetryStorm|BudgetBurnsFast)"']
    target_matchers: ['alertname=~"Redrive(RetryRateHigh|BudgetBurnsSlowly)"', 'severity!="critical"']
    equal: [resource_namespace, pipeline]

# Mount a Secret with the Slack webhook and the PagerDuty keys at /etc/alertmanager/secrets/keys.
receivers:
  - name: checkout-chat
    slack_configs:
      - channel: "#checkout-oncall"
        api_url_file: /etc/alertmanager/secrets/keys/slack
        text: &text "{{ range .Alerts }}{{ .Annotations.summary | reReplaceAll `<` `&lt;` }} {{ or .Annotations.console_url .Annotations.runbook_url }}\n{{ end }}"
  - name: checkout-pager
    pagerduty_configs:
      - routing_key_file: /etc/alertmanager/secrets/keys/checkout
        client_url: &link "{{ with (index .Alerts 0).Annotations }}{{ or .console_url .runbook_url }}{{ end }}"
  - name: platform-chat
    slack_configs: [{channel: "#platform-oncall", api_url_file: /etc/alertmanager/secrets/keys/slack, text: *text}]
  - name: platform-pager
    pagerduty_configs: [{routing_key_file: /etc/alertmanager/secrets/keys/platform, client_url: *link}]
