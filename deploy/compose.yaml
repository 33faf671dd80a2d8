# Three nodes, a gateway and both applications on one machine, to try the image of deploy/Dockerfile:
#     openssl rand -hex 32 > secret && ADMIN_PASS='12 characters or more' docker compose -f deploy/compose.yaml \
#         --profile fleet --profile energy up
# The profiles start DroneDispatch and EnergyGuard with simulated drones and meters. Without them only the cluster runs.
# The containers' own network is safe, so they go without TLS. For several hosts see docs/operations.
x-node: &node
  image: stormo
  restart: unless-stopped
  environment: &settings
    STORMO_SEEDS: node-1:7400,node-2:7400,node-3:7400
    STORMO_SECRET_FILE: /run/secrets/stormo
    STORMO_INSECURE: "true"
    STORMO_NODE_LISTEN: 0.0.0.0:7400
    STORMO_NODE_DATA: /var/lib/stormo
  secrets: [stormo]

services:
  node-1:
    <<: *node
    command: node --name node-1 --advertise node-1:7400
    volumes: ["node-1:/var/lib/stormo"]
  node-2:
    <<: *node
    command: node --name node-2 --advertise node-2:7400
    volumes: ["node-2:/var/lib/stormo"]
  node-3:
    <<: *node
    command: node --name node-3 --advertise node-3:7400
    volumes: ["node-3:/var/lib/stormo"]
  gateway:
    <<: *node
    command: gateway --listen 0.0.0.0:8080
    environment:
      <<: *settings
      ADMIN_PASS: ${ADMIN_PASS:?choose a password of 12 characters or more for admin}
    ports: ["127.0.0.1:8080:8080"]
  dispatcher:
    <<: *node
    command: agent dispatcher --name dispatcher
    profiles: [fleet]
  drone-sim:
    <<: *node
    command: agent drone-sim --name drone-sim
    profiles: [fleet]
  order-gen:
    <<: *node
    command: agent order-gen --name order-gen --at-once 10
    profiles: [fleet]
  ingestor:
    <<: *node
    command: agent ingestor --name ingestor
    profiles: [energy]
  detector:
    <<: *node
    command: agent detector --name detector
    profiles: [energy]
  sensor-sim:
    <<: *node
    command: agent sensor-sim --name sensor-sim
    profiles: [energy]

volumes:
  node-1:
  node-2:
  node-3:

secrets:
  stormo:
    file: ../secret
