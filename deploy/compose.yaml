# Three nodes, a gateway and both applications on one machine, to try the image of deploy/Dockerfile:
#     openssl rand -hex 32 > secret && ADMIN_PASS='12 characters or more' docker compose -f deploy/compose.yaml \
#         --profile fleet --profile energy up
# The profiles start DroneDispatch and EnergyGuard with simulated drones and meters. Without them only the cluster runs.
# Set STORMO_ENERGY_TIME_ZONE=Europe/Rome, or choose the building's zone on its page.
# For three gateways, on the ports 8080 to 8082, set GATEWAY_PORTS=8080-8082 and add --scale gateway=3.
# The containers' own network is safe, so they go without TLS. For several hosts see docs/operations.
x-service: &service
  image: stormo
  restart: unless-stopped
  depends_on:
    secret: {condition: service_completed_successfully}
  volumes: [&secret "secret:/run/stormo:ro"]
  environment: &settings
    STORMO_SEEDS: node-1:7400,node-2:7400,node-3:7400
    STORMO_SECRET_FILE: /run/stormo/secret
    STORMO_INSECURE: "true"
    STORMO_NODE_LISTEN: 0.0.0.0:7400
    STORMO_NODE_DATA: /var/lib/stormo
    STORMO_ENERGY_TIME_ZONE:

x-check: &check
  interval: 10s
  timeout: 5s
  retries: 3
  start_period: 60s

x-node: &node
  <<: *service
  healthcheck:
    <<: *check
    test: [CMD, stormo, wire, ping, "127.0.0.1:7400", --count, "1"]

x-agent: &agent
  <<: *service
  environment:
    <<: *settings
    STORMO_METRICS: 127.0.0.1:9400
  healthcheck:
    <<: *check
    test: [CMD, stormo, call, GET, /metrics, --url, "http://127.0.0.1:9400"]

services:
  # Compose mounts a secret with the owner and mode that it has on the host. This copy belongs to the image's user.
  secret:
    image: stormo
    user: root
    entrypoint: [install, -o, stormo, -g, stormo, -m, "400", /run/secrets/stormo, /run/stormo/secret]
    network_mode: none
    secrets: [stormo]
    volumes: ["secret:/run/stormo"]
  node-1:
    <<: *node
    command: node --name node-1 --advertise node-1:7400
    volumes: ["node-1:/var/lib/stormo", *secret]
  node-2:
    <<: *node
    command: node --name node-2 --advertise node-2:7400
    volumes: ["node-2:/var/lib/stormo", *secret]
  node-3:
    <<: *node
    command: node --name node-3 --advertise node-3:7400
    volumes: ["node-3:/var/lib/stormo", *secret]
  gateway:
    <<: *service
    command: gateway --listen 0.0.0.0:8080
    environment:
      <<: *settings
      ADMIN_PASS: ${ADMIN_PASS:?choose a password of 12 characters or more for admin}
    ports: ["127.0.0.1:${GATEWAY_PORTS:-8080}:8080"]
    healthcheck:
      <<: *check
      test: [CMD, stormo, call, GET, /ready, --url, "http://127.0.0.1:8080"]
  dispatcher:
    <<: *agent
    command: agent dispatcher --name dispatcher
    profiles: [fleet]
  drone-sim:
    <<: *agent
    command: agent drone-sim --name drone-sim
    profiles: [fleet]
  order-gen:
    <<: *agent
    command: agent order-gen --name order-gen --at-once 10
    profiles: [fleet]
  ingestor:
    <<: *agent
    command: agent ingestor --name ingestor
    profiles: [energy]
  detector:
    <<: *agent
    command: agent detector --name detector
    profiles: [energy]
  sensor-sim:
    <<: *agent
    command: agent sensor-sim --name sensor-sim
    profiles: [energy]

volumes:
  node-1:
  node-2:
  node-3:
  secret:

secrets:
  stormo:
    file: ../secret
