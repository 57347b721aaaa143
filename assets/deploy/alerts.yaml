# Alerts of Prometheus. A cluster consists of the replicas in one job and namespace, and the job may have any name.
groups:
  - name: epaxos
    rules:
      - record: epaxos:up
        # A job such as kubernetes-pods also has other programs. A replica is a target that has answered as one, or
        # that has our name.
        expr: >-
          (up and last_over_time(epaxos_ready[1d]))
          or up{job="epaxos"}
          or up{app="epaxos"}
      - alert: EpaxosNoMajority
        # Only a ready replica knows the members: others may wait to join, or be removed. A replica that is down has
        # no series, and a sum over no series has no value.
        expr: >-
          sum by (job, namespace) (epaxos_ready)
          <= max by (job, namespace) (epaxos_cluster_replicas and epaxos_ready == 1) / 2
          or (count by (job, namespace) (epaxos:up or last_over_time(epaxos_ready[1h]))
          unless count by (job, namespace) (epaxos_ready == 1))
          or absent(epaxos:up or last_over_time(epaxos_ready[1h]))
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: The cluster serves no clients, because a majority of its replicas is not ready.
      - alert: EpaxosReplicaDown
        expr: epaxos:up == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer. Start it with its data directory."
      - alert: EpaxosReplicaMissing
        # With service discovery, a replica that has vanished has no series `up` either.
        expr: max by (job, namespace) (epaxos_cluster_replicas) - count by (job, namespace) (epaxos:up) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: Prometheus finds no target for {{ $value }} of the replicas.
      - alert: EpaxosStoreAlmostFull
        expr: epaxos_store_bytes > 0.8 * epaxos_store_max_bytes
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses more than 80 % of --max-store-bytes."
      - alert: EpaxosStoreFull
        expr: increase(epaxos_quota_rejections_total[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} rejects writes. Delete keys, or raise --max-store-bytes."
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
          histogram_quantile(0.99, sum by (job, instance, le) (rate(epaxos_journal_write_seconds_bucket[5m])))
          > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} needs more than half a second for a write to its disk."
      - alert: EpaxosDiskHangs
        expr: epaxos_journal_wait_seconds > 10
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} finishes no write. Repair it, or replace the member."
      - alert: EpaxosChangeStalls
        expr: epaxos_sealed_seconds > 10
        labels: {severity: critical}
        annotations:
          summary: >-
            A membership change defers all commands at {{ $labels.instance }}. epaxos-tui members shows who
            is missing.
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
