# Five replicas that store their state, with mutual TLS, for Docker Compose. Run this in the folder of this file:
#
#   docker compose up --detach
#   docker compose exec epaxos-0 epaxos-operator propose put x 1
#
# Clients on this host reach the replicas at the ports 9001 to 9005 of localhost, as in the config.json of the
# repository. For other hosts, set ADDRESS to an address of this one, such as 10.0.0.7; the certificates then name
# it. With ADDRESS=0.0.0.0, set PUBLIC_HOST to what the clients dial. This copies the certificates to the folder certs:
#
#   docker cp "$(docker compose ps --all --quiet certs):/authority/." certs
#
# If R2 has lost its volume:
#
#   JOIN=--join docker compose up --detach epaxos-2
#   docker compose exec epaxos-2 epaxos-operator members replace 2
x-replica: &replica
  image: ${IMAGE:-epaxos-tui}
  command: >-
    replica --id auto --config /etc/epaxos/config.json --data /data --listen 9000 --metrics-listen 9090
    --tls-ca /certs/ca.pem --tls-cert /certs/replica.pem --tls-key /certs/replica.key ${JOIN:-}
  depends_on: {certs: {condition: service_completed_successfully}}
  restart: unless-stopped

services:
  # Creates the certificates at the first "up", and renews them at each later one. No replica sees the key of the
  # authority, or that of another replica.
  certs:
    image: ${IMAGE:-epaxos-tui}
    user: "0:0"
    network_mode: none
    entrypoint: [sh, -ec]
    command:
      - |
        cd /authority
        if [ -e ca.pem ]; then renew=--renew; fi
        epaxos-tui certs . --config /etc/epaxos/config.json $$renew \
          --host "${ADDRESS:-localhost}" --host "${PUBLIC_HOST:-localhost}"
        for id in 0 1 2 3 4; do
          cp ca.pem operator.pem operator.key /replicas/$$id
          cp replica-$$id.pem /replicas/$$id/replica.pem
          cp replica-$$id.key /replicas/$$id/replica.key
          chown -R 65534:65534 /replicas/$$id
        done
    volumes:
      - authority:/authority
      - certs-0:/replicas/0
      - certs-1:/replicas/1
      - certs-2:/replicas/2
      - certs-3:/replicas/3
      - certs-4:/replicas/4
  epaxos-0:
    <<: *replica
    hostname: epaxos-0
    networks: {default: {aliases: [epaxos-0.epaxos]}}
    ports: ["${ADDRESS:-127.0.0.1}:9001:9000"]
    volumes: ["data-0:/data", "certs-0:/certs:ro"]
  epaxos-1:
    <<: *replica
    hostname: epaxos-1
    networks: {default: {aliases: [epaxos-1.epaxos]}}
    ports: ["${ADDRESS:-127.0.0.1}:9002:9000"]
    volumes: ["data-1:/data", "certs-1:/certs:ro"]
  epaxos-2:
    <<: *replica
    hostname: epaxos-2
    networks: {default: {aliases: [epaxos-2.epaxos]}}
    ports: ["${ADDRESS:-127.0.0.1}:9003:9000"]
    volumes: ["data-2:/data", "certs-2:/certs:ro"]
  epaxos-3:
    <<: *replica
    hostname: epaxos-3
    networks: {default: {aliases: [epaxos-3.epaxos]}}
    ports: ["${ADDRESS:-127.0.0.1}:9004:9000"]
    volumes: ["data-3:/data", "certs-3:/certs:ro"]
  epaxos-4:
    <<: *replica
    hostname: epaxos-4
    networks: {default: {aliases: [epaxos-4.epaxos]}}
    ports: ["${ADDRESS:-127.0.0.1}:9005:9000"]
    volumes: ["data-4:/data", "certs-4:/certs:ro"]

volumes:
  authority:
  certs-0:
  certs-1:
  certs-2:
  certs-3:
  certs-4:
  data-0:
  data-1:
  data-2:
  data-3:
  data-4:
