# Five replicas that store their state, for Docker Compose and for a Swarm:
#
#   docker compose --file assets/deploy/compose.yaml up --detach
#   docker stack deploy --compose-file assets/deploy/compose.yaml epaxos
#
# Clients on this host reach the replicas at the ports 9001 to 9005, as in the config.json of the
# repository. ADDRESS=0.0.0.0 opens the ports to other hosts; a Swarm always does so.
#
# If R2 has lost its volume, run this in the folder of this file:
#
#   JOIN=--join docker compose up --detach epaxos-2
#   docker compose exec epaxos-2 epaxos-tui members replace 2 --config /etc/epaxos/config.json
x-replica: &replica
  image: ${IMAGE:-epaxos-tui}
  command: >-
    replica --id auto --config /etc/epaxos/config.json --data /data --listen 9000 --metrics-listen 9090 --insecure ${JOIN:-}
  restart: unless-stopped

services:
  epaxos-0:
    <<: *replica
    hostname: epaxos-0
    networks: {default: {aliases: [epaxos-0.epaxos]}}
    ports: ["${ADDRESS:-127.0.0.1}:9001:9000"]
    volumes: ["data-0:/data"]
  epaxos-1:
    <<: *replica
    hostname: epaxos-1
    networks: {default: {aliases: [epaxos-1.epaxos]}}
    ports: ["${ADDRESS:-127.0.0.1}:9002:9000"]
    volumes: ["data-1:/data"]
  epaxos-2:
    <<: *replica
    hostname: epaxos-2
    networks: {default: {aliases: [epaxos-2.epaxos]}}
    ports: ["${ADDRESS:-127.0.0.1}:9003:9000"]
    volumes: ["data-2:/data"]
  epaxos-3:
    <<: *replica
    hostname: epaxos-3
    networks: {default: {aliases: [epaxos-3.epaxos]}}
    ports: ["${ADDRESS:-127.0.0.1}:9004:9000"]
    volumes: ["data-3:/data"]
  epaxos-4:
    <<: *replica
    hostname: epaxos-4
    networks: {default: {aliases: [epaxos-4.epaxos]}}
    ports: ["${ADDRESS:-127.0.0.1}:9005:9000"]
    volumes: ["data-4:/data"]

volumes:
  data-0:
  data-1:
  data-2:
  data-3:
  data-4:
