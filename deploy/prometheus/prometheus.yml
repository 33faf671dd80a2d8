# What Prometheus needs to know of a Stormo cluster. A gateway reports its own metrics and those of all nodes, so one is enough;
# with two, the second one goes on when the first is down.
global:
  scrape_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: stormo
    # What listens for other hosts speaks TLS; ca.crt is that of the cluster's authority.
    scheme: https
    tls_config:
      ca_file: ca.crt
    # Alerts name their queue or group only with a token: stormo token create prometheus --allow 'read:*:*'
    # authorization: {credentials_file: stormo-token}
    static_configs:
      - targets: [gateway-1.example:8080, gateway-2.example:8080]

  # Agents, and nodes where no gateway runs, answer at the address given by --metrics.
  - job_name: stormo-agents
    scheme: https
    tls_config:
      ca_file: ca.crt
    static_configs:
      - targets: [app-1.example:9400]
