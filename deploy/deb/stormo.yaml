# Settings of the services stormo-node, stormo-gateway and stormo-agent@NAME. Follow the six numbered steps, then:
#     systemctl enable --now stormo-node
# Further nodes on this host share this file (stormo-node@2, stormo-node@3): see docs/operations/big-hosts.md.
# Every other setting has a default: man stormo-node.

# 1. The initial nodes of the cluster, the same list on every host. A cluster of one host lists only its own address.
#    Write one entry for each node. A DNS name with the addresses of several hosts founds no cluster.
seeds:
  - 192.0.2.11:7400
  - 192.0.2.12:7400
  - 192.0.2.13:7400

# 2. The same file on every host. Make it once: openssl rand -hex 32 > /etc/stormo/secret
# and let Stormo read it: chown stormo: /etc/stormo/secret; chmod 600 /etc/stormo/secret
secret-file: /etc/stormo/secret
# There only while one secret replaces another.
accepted-secret-file: /etc/stormo/secret.accepted

# 3. This host's certificate, as 'stormo cert node' makes it: see docs/operations/network.md.
tls: /etc/stormo/tls

node:
  # 4. Unique in the cluster.
  name: n1
  # 5. This host's address, as the others reach it and as it stands among the seeds.
  advertise: 192.0.2.11:7400
  # 6. The number of initial nodes, each of which has its own entry in step 1: 1 for a cluster of one host.
  bootstrap-expect: 3
  listen: 0.0.0.0:7400
  # Another directory must exist, belong to the user stormo, and be opened to each unit under [Service]:
  #     systemctl edit stormo-node      ReadWritePaths=/srv/stormo
  #     systemctl edit stormo-node@     ReadWritePaths=/srv/stormo-%i     (further nodes use /srv/stormo-2 and so on)
  data: /var/lib/stormo

gateway:
  # For other hosts: 0.0.0.0:8080, which speaks HTTPS.
  listen: 127.0.0.1:8080

# If you monitor a building, give its time zone on the gateways' hosts, or choose it on its page.
# energy:
#   time-zone: Europe/Rome
