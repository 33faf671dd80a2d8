# Run with: promtool test rules Tests/Process/Deployment/alerts.test.yml
rule_files: [../../../deploy/prometheus/alerts.yml]
tests:
  - name: a node's rate does not grow with the number of gateways that report it
    interval: 1m
    input_series:
      # 0.067 per second is below the limit of 0.1, and twice that is above it.
      - {series: 'stormo_node_outcomes_unknown_total{node="n1", instance="g1"}', values: 0+4x20}
      - {series: 'stormo_node_outcomes_unknown_total{node="n1", instance="g2"}', values: 0+4x20}
      - {series: 'stormo_node_outcomes_unknown_total{node="n2", instance="g1"}', values: 0+12x20}
    alert_rule_test:
      - eval_time: 20m
        alertname: StormoOutcomesUnknown
        exp_alerts:
          - exp_labels: {node: n2, severity: warning}
            exp_annotations:
              summary: Clients of n2 do not learn whether their writes were done.
              action: Run `stormo wire ping --all` and `stormo doctor`.

  - name: an agent that does not answer is named
    interval: 1m
    input_series:
      - {series: 'up{job="stormo-agents", instance="a1"}', values: 1 0 0 0}
      - {series: 'up{job="stormo-agents", instance="a2"}', values: 1 1 1 1}
    alert_rule_test:
      - eval_time: 3m
        alertname: StormoAgentDown
        exp_alerts:
          - exp_labels: {job: stormo-agents, instance: a1, severity: warning}
            exp_annotations:
              summary: The agent or node a1 does not answer.
              action: Read its log (`journalctl -u 'stormo-*'`).

  - name: a leap of the clocks is reported at once
    interval: 1m
    input_series:
      - {series: 'stormo_node_clock_leap_seconds{node="n1"}', values: 0 7200}
    alert_rule_test:
      - {eval_time: 0m, alertname: StormoClocksLeapt, exp_alerts: []}
      - eval_time: 1m
        alertname: StormoClocksLeapt
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: The clocks of most hosts have leapt ahead, and dated timers will follow them.
              action: Set them right at once, or run `stormo clock confirm` if they are.
