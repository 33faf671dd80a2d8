# Settings for `stormo … --config deploy/stormo.yaml`. One file may serve all commands; each reads its own section.
# Every setting is described in docs/configuration.md. What stands here are the defaults unless a comment says otherwise.

cluster: stormo
# The initial members, the same list on every node (no default).
seeds:
  - 192.0.2.11:7400
  - 192.0.2.12:7400
  - 192.0.2.13:7400
# Needed as soon as something listens beyond 127.0.0.1 (no default). Make it with: openssl rand -hex 32
secret-file: /etc/stormo/secret
# The same: stormo.crt, stormo.key and ca.crt, made by 'stormo cert' (no default).
tls: /etc/stormo/tls
log-level: info
shutdown-grace: 10s

node:
  # Name and directory differ from node to node (no defaults).
  name: node-1
  data: /var/lib/stormo
  # All addresses of the machine (default 127.0.0.1:7400), so others need to know which one to use.
  listen: 0.0.0.0:7400
  advertise: 192.0.2.11:7400
  bootstrap-expect: 3
  zone: default
  replication-factor: 3
  virtual-nodes: 64

gateway:
  listen: 127.0.0.1:8080

agent:
  speed: 1

# For `stormo agent mqtt` (systemctl enable --now stormo-agent@mqtt). The password goes into STORMO_ENERGY_MQTT_PASSWORD.
# energy:
#   mqtt-broker: mqtts://broker.example.org
#   mqtt-user: stormo
