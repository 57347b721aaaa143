# Alerts of Prometheus for a cluster whose replicas are the job `epaxos`.
groups:
  - name: epaxos
    rules:
      - alert: EpaxosNoMajority
        expr: sum by (job) (epaxos_ready) <= count by (job) (up{job="epaxos"}) / 2
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: The cluster serves no clients, because a majority of its replicas is not ready.
      - alert: EpaxosReplicaDown
        expr: up{job="epaxos"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer. Start it with its data folder."
      - alert: EpaxosReplicaNotReady
        expr: epaxos_ready == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} serves no clients. Its page /readyz gives the reason."
      - alert: EpaxosReplicaPaused
        expr: epaxos_paused == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is paused by {{ $labels.by }}. Attach a monitor, and type run."
      - alert: EpaxosReplicaLags
        expr: epaxos_lag_instances > 10000 and deriv(epaxos_lag_instances[5m]) >= 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.instance }} lacks {{ $value }} instances and does not catch up. Beyond --max-lag,
            the others continue without it.
      - alert: EpaxosSlowDisk
        expr: >-
          histogram_quantile(0.99, sum by (instance, le) (rate(epaxos_journal_write_seconds_bucket[5m])))
          > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} needs more than half a second for a write to its disk."
      - alert: EpaxosCertificateExpires
        expr: (epaxos_certificate_expiry_timestamp_seconds > 0) - time() < 30 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.instance }} has less than 30 days left. Renew it."
      - alert: EpaxosAuthorityExpires
        expr: (epaxos_authority_expiry_timestamp_seconds > 0) - time() < 30 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The certificate authority of {{ $labels.instance }} has less than 30 days left. Replace it."
