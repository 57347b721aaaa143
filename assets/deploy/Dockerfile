# An image of epaxos-tui. Run this in the root of the repository:
#
#   cargo build --release
#   docker build --tag epaxos-tui --file assets/deploy/Dockerfile .
#
# The system in the image must be at least as new as the one that builds the program.
ARG BASE=debian:stable-slim
FROM ${BASE}
RUN mkdir -p /data && chown 65534:65534 /data
COPY assets/deploy/config.json /etc/epaxos/config.json
COPY assets/deploy/epaxos-operator /usr/local/bin/epaxos-operator
COPY target/release/epaxos-tui /usr/local/bin/epaxos-tui
USER 65534:65534
VOLUME /data
# Replicas and clients connect to port 9000, Prometheus and probes to port 9090.
EXPOSE 9000 9090
# A replica admits only callers with a certificate. Mount ca.pem in /certs, and its two files as replica.pem and
# replica.key. For epaxos-operator, add operator.pem and operator.key.
ENTRYPOINT ["/usr/local/bin/epaxos-tui"]
CMD ["replica", "--id", "auto", "--config", "/etc/epaxos/config.json", "--data", "/data", \
     "--listen", "9000", "--metrics-listen", "9090", \
     "--tls-ca", "/certs/ca.pem", "--tls-cert", "/certs/replica.pem", "--tls-key", "/certs/replica.key"]
