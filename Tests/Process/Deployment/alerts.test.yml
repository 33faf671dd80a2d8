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

  - name: a whole outage is critical until one gateway returns
    interval: 1m
    input_series:
      - {series: 'up{job="stormo", instance="g1"}', values: 1 0 0 0 1}
      - {series: 'up{job="stormo", instance="g2"}', values: 1 0 0 0 0}
    alert_rule_test:
      - {eval_time: 1m, alertname: StormoNoGatewayWorks, exp_alerts: []}
      - eval_time: 2m
        alertname: StormoNoGatewayWorks
        exp_alerts: &no-gateway
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: No gateway answers, or those that answer reach no node.
              action: Run `stormo status`. If the nodes work, read the gateways' logs.
      - {eval_time: 4m, alertname: StormoNoGatewayWorks, exp_alerts: []}

  - name: the alert lasts when cut-off gateways die one by one
    interval: 1m
    input_series:
      - {series: 'up{job="stormo", instance="g1"}', values: 1 1 1 0 0}
      - {series: 'up{job="stormo", instance="g2"}', values: 1 1 1 1 0}
      - {series: 'stormo_cluster_problems{job="stormo", instance="g1", kind="gateway_cut_off", severity="degraded"}', values: 0 1 1 stale}
      - {series: 'stormo_cluster_problems{job="stormo", instance="g2", kind="gateway_cut_off", severity="degraded"}', values: 0 1 1 1 stale}
    alert_rule_test:
      - {eval_time: 2m, alertname: StormoNoGatewayWorks, exp_alerts: *no-gateway}
      - {eval_time: 3m, alertname: StormoNoGatewayWorks, exp_alerts: *no-gateway}
      - {eval_time: 4m, alertname: StormoNoGatewayWorks, exp_alerts: *no-gateway}

  - name: gateways that service discovery has removed count as dead
    interval: 1m
    input_series:
      - {series: 'up{job="stormo", instance="g1"}', values: 1 stale}
    alert_rule_test:
      - {eval_time: 10m, alertname: StormoNoGatewayWorks, exp_alerts: *no-gateway}

  - name: one working gateway is enough beside a dead and a cut-off one
    interval: 1m
    input_series:
      - {series: 'up{job="stormo", instance="g1"}', values: 0x10}
      - {series: 'up{job="stormo", instance="g2"}', values: 1x10}
      - {series: 'up{job="stormo", instance="g3"}', values: 1x10}
      - {series: 'stormo_cluster_problems{job="stormo", instance="g2", kind="gateway_cut_off", severity="degraded"}', values: 1x10}
      - {series: 'stormo_cluster_problems{job="stormo", instance="g3", kind="gateway_cut_off", severity="degraded"}', values: 0x10}
    alert_rule_test:
      - {eval_time: 10m, alertname: StormoNoGatewayWorks, exp_alerts: []}
      - {eval_time: 10m, alertname: StormoDataUnavailable, exp_alerts: []}

  - name: a gateway of 0.7.0, which does not report being cut off, counts as working
    interval: 1m
    input_series:
      - {series: 'up{job="stormo", instance="g1"}', values: 1x10}
      - {series: 'up{job="stormo", instance="g2"}', values: 1x10}
      - {series: 'stormo_cluster_problems{job="stormo", instance="g2", kind="gateway_cut_off", severity="degraded"}', values: 1x10}
    alert_rule_test:
      - {eval_time: 10m, alertname: StormoNoGatewayWorks, exp_alerts: []}

  - name: a rolling restart is not critical, even if one scrape misses both gateways
    interval: 1m
    input_series:
      - {series: 'up{job="stormo", instance="g1"}', values: 1 0 0 0 1 1 1}
      - {series: 'up{job="stormo", instance="g2"}', values: 1 1 1 0 0 0 1}
    alert_rule_test:
      - {eval_time: 2m, alertname: StormoNoGatewayWorks, exp_alerts: []}
      - {eval_time: 3m, alertname: StormoNoGatewayWorks, exp_alerts: []}
      - {eval_time: 4m, alertname: StormoNoGatewayWorks, exp_alerts: []}
      - {eval_time: 5m, alertname: StormoNoGatewayWorks, exp_alerts: []}

  - name: a cluster without gateways raises no alert about them
    interval: 1m
    input_series:
      - {series: 'up{job="stormo-agents", instance="n1"}', values: 1x10}
    alert_rule_test:
      - {eval_time: 10m, alertname: StormoNoGatewayWorks, exp_alerts: []}
