# Five replicas that store their state, with mutual TLS, for a Docker Swarm. Run this in the folder of this file:
#
#   epaxos-tui certs certs --config config.json
#   docker stack deploy --compose-file swarm.yaml epaxos
#
# Clients reach the replicas at the ports 9001 to 9005 of each node, with the certificates in the folder certs.
#
# If R2 has lost its volume, deploy the stack with JOIN=--join, and run this in the container of a replica:
#
#   epaxos-operator members replace 2
x-replica: &replica
  image: ${IMAGE:-epaxos-tui}
  command: >-
    replica --id auto --config /etc/epaxos/config.json --data /data --listen 9000 --metrics-listen 9090
    --tls-ca /certs/ca.pem --tls-cert /certs/replica.pem --tls-key /certs/replica.key ${JOIN:-}
x-secrets:
  - &authority {source: ca.pem, target: /certs/ca.pem}
  - &operator {source: operator.pem, target: /certs/operator.pem}
  - &operator-key {source: operator.key, target: /certs/operator.key}

services:
  epaxos-0:
    <<: *replica
    hostname: epaxos-0
    networks: {default: {aliases: [epaxos-0.epaxos]}}
    ports: ["9001:9000"]
    volumes: ["data-0:/data"]
    secrets:
      - *authority
      - *operator
      - *operator-key
      - {source: replica-0.pem, target: /certs/replica.pem}
      - {source: replica-0.key, target: /certs/replica.key}
  epaxos-1:
    <<: *replica
    hostname: epaxos-1
    networks: {default: {aliases: [epaxos-1.epaxos]}}
    ports: ["9002:9000"]
    volumes: ["data-1:/data"]
    secrets:
      - *authority
      - *operator
      - *operator-key
      - {source: replica-1.pem, target: /certs/replica.pem}
      - {source: replica-1.key, target: /certs/replica.key}
  epaxos-2:
    <<: *replica
    hostname: epaxos-2
    networks: {default: {aliases: [epaxos-2.epaxos]}}
    ports: ["9003:9000"]
    volumes: ["data-2:/data"]
    secrets:
      - *authority
      - *operator
      - *operator-key
      - {source: replica-2.pem, target: /certs/replica.pem}
      - {source: replica-2.key, target: /certs/replica.key}
  epaxos-3:
    <<: *replica
    hostname: epaxos-3
    networks: {default: {aliases: [epaxos-3.epaxos]}}
    ports: ["9004:9000"]
    volumes: ["data-3:/data"]
    secrets:
      - *authority
      - *operator
      - *operator-key
      - {source: replica-3.pem, target: /certs/replica.pem}
      - {source: replica-3.key, target: /certs/replica.key}
  epaxos-4:
    <<: *replica
    hostname: epaxos-4
    networks: {default: {aliases: [epaxos-4.epaxos]}}
    ports: ["9005:9000"]
    volumes: ["data-4:/data"]
    secrets:
      - *authority
      - *operator
      - *operator-key
      - {source: replica-4.pem, target: /certs/replica.pem}
      - {source: replica-4.key, target: /certs/replica.key}

secrets:
  ca.pem: {file: certs/ca.pem}
  operator.pem: {file: certs/operator.pem}
  operator.key: {file: certs/operator.key}
  replica-0.pem: {file: certs/replica-0.pem}
  replica-0.key: {file: certs/replica-0.key}
  replica-1.pem: {file: certs/replica-1.pem}
  replica-1.key: {file: certs/replica-1.key}
  replica-2.pem: {file: certs/replica-2.pem}
  replica-2.key: {file: certs/replica-2.key}
  replica-3.pem: {file: certs/replica-3.pem}
  replica-3.key: {file: certs/replica-3.key}
  replica-4.pem: {file: certs/replica-4.pem}
  replica-4.key: {file: certs/replica-4.key}

volumes:
  data-0:
  data-1:
  data-2:
  data-3:
  data-4:
