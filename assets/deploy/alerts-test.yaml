# Tests of alerts.yaml: promtool test rules alerts-test.yaml
rule_files: [alerts.yaml]
evaluation_interval: 15s
tests:
  - name: all replicas go down, and then vanish from the service discovery
    interval: 15s
    input_series:
      - {series: 'up{job="epaxos", instance="r0"}', values: 1x8 0x12 stale}
      - {series: 'up{job="epaxos", instance="r1"}', values: 1x8 0x12 stale}
      - {series: 'up{job="epaxos", instance="r2"}', values: 1x8 0x12 stale}
      - {series: 'epaxos_ready{job="epaxos", instance="r0"}', values: 1x8 stale}
      - {series: 'epaxos_ready{job="epaxos", instance="r1"}', values: 1x8 stale}
      - {series: 'epaxos_ready{job="epaxos", instance="r2"}', values: 1x8 stale}
    alert_rule_test:
      - {eval_time: 2m, alertname: EpaxosNoMajority, exp_alerts: []}
      - eval_time: 3m
        alertname: EpaxosNoMajority
        exp_alerts: &no_majority
          - exp_labels: {severity: critical, job: epaxos}
            exp_annotations:
              summary: The cluster serves no clients, because a majority of its replicas is not ready.
      - {eval_time: 15m, alertname: EpaxosNoMajority, exp_alerts: *no_majority}
  - name: three members serve while four replicas wait to join, and then none serves
    interval: 15s
    input_series:
      - {series: 'up{job="epaxos", instance="r0"}', values: 1x20}
      - {series: 'epaxos_ready{job="epaxos", instance="r0"}', values: 1x10 0x10}
      - {series: 'epaxos_cluster_replicas{job="epaxos", instance="r0"}', values: 3x20}
      - {series: 'up{job="epaxos", instance="r1"}', values: 1x20}
      - {series: 'epaxos_ready{job="epaxos", instance="r1"}', values: 1x10 0x10}
      - {series: 'epaxos_cluster_replicas{job="epaxos", instance="r1"}', values: 3x20}
      - {series: 'up{job="epaxos", instance="r2"}', values: 1x20}
      - {series: 'epaxos_ready{job="epaxos", instance="r2"}', values: 1x10 0x10}
      - {series: 'epaxos_cluster_replicas{job="epaxos", instance="r2"}', values: 3x20}
      - {series: 'up{job="epaxos", instance="r3"}', values: 1x20}
      - {series: 'epaxos_ready{job="epaxos", instance="r3"}', values: 0x20}
      - {series: 'epaxos_cluster_replicas{job="epaxos", instance="r3"}', values: 7x20}
      - {series: 'up{job="epaxos", instance="r4"}', values: 1x20}
      - {series: 'epaxos_ready{job="epaxos", instance="r4"}', values: 0x20}
      - {series: 'epaxos_cluster_replicas{job="epaxos", instance="r4"}', values: 7x20}
      - {series: 'up{job="epaxos", instance="r5"}', values: 1x20}
      - {series: 'epaxos_ready{job="epaxos", instance="r5"}', values: 0x20}
      - {series: 'epaxos_cluster_replicas{job="epaxos", instance="r5"}', values: 7x20}
      - {series: 'up{job="epaxos", instance="r6"}', values: 1x20}
      - {series: 'epaxos_ready{job="epaxos", instance="r6"}', values: 0x20}
      - {series: 'epaxos_cluster_replicas{job="epaxos", instance="r6"}', values: 7x20}
    alert_rule_test:
      - {eval_time: 2m, alertname: EpaxosNoMajority, exp_alerts: []}
      - {eval_time: 4m, alertname: EpaxosNoMajority, exp_alerts: *no_majority}
  - name: a change and a write first take a moment, and then do not end
    interval: 15s
    input_series:
      - {series: 'epaxos_sealed_seconds{job="epaxos", instance="r0"}', values: 0 1 0 0+15x4}
      - {series: 'epaxos_journal_wait_seconds{job="epaxos", instance="r1"}', values: 0 1 0 0+15x4}
    alert_rule_test:
      - {eval_time: 15s, alertname: EpaxosChangeStalls, exp_alerts: []}
      - {eval_time: 15s, alertname: EpaxosDiskHangs, exp_alerts: []}
      - eval_time: 1m
        alertname: EpaxosChangeStalls
        exp_alerts:
          - exp_labels: {severity: critical, job: epaxos, instance: r0}
            exp_annotations:
              summary: A membership change defers all commands at r0. epaxos-tui members shows who is missing.
      - eval_time: 1m
        alertname: EpaxosDiskHangs
        exp_alerts:
          - exp_labels: {severity: critical, job: epaxos, instance: r1}
            exp_annotations: {summary: "The disk of r1 finishes no write. Repair it, or replace the member."}
  - name: one replica vanishes from the service discovery
    interval: 15s
    input_series:
      - {series: 'up{job="epaxos", instance="r0"}', values: 1x40}
      - {series: 'up{job="epaxos", instance="r1"}', values: 1x40}
      - {series: 'up{job="epaxos", instance="r2"}', values: 1x16 stale}
      - {series: 'epaxos_cluster_replicas{job="epaxos", instance="r0"}', values: 3x40}
    alert_rule_test:
      - {eval_time: 4m, alertname: EpaxosReplicaMissing, exp_alerts: []}
      - eval_time: 7m
        alertname: EpaxosReplicaMissing
        exp_alerts:
          - exp_labels: {severity: warning, job: epaxos}
            exp_annotations: {summary: Prometheus finds no target for 1 of the replicas.}
  - name: pods share their job with other programs; one dies, one vanishes, and another namespace stays healthy
    interval: 15s
    input_series:
      - {series: 'up{job="kubernetes-pods", namespace="a", pod="web", instance="web"}', values: 0x60}
      - {series: 'up{job="kubernetes-pods", namespace="a", pod="epaxos-0", instance="a-0"}', values: 1x60}
      - {series: 'epaxos_ready{job="kubernetes-pods", namespace="a", pod="epaxos-0", instance="a-0"}', values: 1x60}
      - {series: 'epaxos_cluster_replicas{job="kubernetes-pods", namespace="a", pod="epaxos-0", instance="a-0"}', values: 3x60}
      - {series: 'up{job="kubernetes-pods", namespace="a", pod="epaxos-1", instance="a-1"}', values: 1x36 stale}
      - {series: 'epaxos_ready{job="kubernetes-pods", namespace="a", pod="epaxos-1", instance="a-1"}', values: 1x36 stale}
      - {series: 'up{job="kubernetes-pods", namespace="a", pod="epaxos-2", instance="a-2"}', values: 1x16 0x44}
      - {series: 'epaxos_ready{job="kubernetes-pods", namespace="a", pod="epaxos-2", instance="a-2"}', values: 1x16 stale}
      - {series: 'up{job="kubernetes-pods", namespace="b", pod="epaxos-0", instance="b-0"}', values: 1x60}
      - {series: 'epaxos_ready{job="kubernetes-pods", namespace="b", pod="epaxos-0", instance="b-0"}', values: 1x60}
      - {series: 'epaxos_cluster_replicas{job="kubernetes-pods", namespace="b", pod="epaxos-0", instance="b-0"}', values: 3x60}
      - {series: 'up{job="kubernetes-pods", namespace="b", pod="epaxos-1", instance="b-1"}', values: 1x60}
      - {series: 'epaxos_ready{job="kubernetes-pods", namespace="b", pod="epaxos-1", instance="b-1"}', values: 1x60}
      - {series: 'up{job="kubernetes-pods", namespace="b", pod="epaxos-2", instance="b-2"}', values: 1x60}
      - {series: 'epaxos_ready{job="kubernetes-pods", namespace="b", pod="epaxos-2", instance="b-2"}', values: 1x60}
    alert_rule_test:
      - {eval_time: 3m, alertname: EpaxosNoMajority, exp_alerts: []}
      - {eval_time: 3m, alertname: EpaxosReplicaDown, exp_alerts: []}
      - {eval_time: 8m, alertname: EpaxosNoMajority, exp_alerts: []}
      - {eval_time: 8m, alertname: EpaxosReplicaMissing, exp_alerts: []}
      - eval_time: 8m
        alertname: EpaxosReplicaDown
        exp_alerts:
          - exp_labels: {severity: warning, job: kubernetes-pods, namespace: a, pod: epaxos-2, instance: a-2}
            exp_annotations: {summary: a-2 does not answer. Start it with its data directory.}
      - eval_time: 13m
        alertname: EpaxosReplicaMissing
        exp_alerts:
          - exp_labels: {severity: warning, job: kubernetes-pods, namespace: a}
            exp_annotations: {summary: Prometheus finds no target for 1 of the replicas.}
      - eval_time: 13m
        alertname: EpaxosNoMajority
        exp_alerts:
          - exp_labels: {severity: critical, job: kubernetes-pods, namespace: a}
            exp_annotations:
              summary: The cluster serves no clients, because a majority of its replicas is not ready.
  - name: a store fills up
    interval: 1m
    input_series:
      - {series: 'epaxos_store_bytes{job="epaxos", instance="r0"}', values: 0+100x10 1000x20}
      - {series: 'epaxos_store_max_bytes{job="epaxos", instance="r0"}', values: 1000x30}
      - {series: 'epaxos_quota_rejections_total{job="epaxos", instance="r0"}', values: 0x10 5x20}
    alert_rule_test:
      - {eval_time: 8m, alertname: EpaxosStoreAlmostFull, exp_alerts: []}
      - {eval_time: 10m, alertname: EpaxosStoreFull, exp_alerts: []}
      - eval_time: 12m
        alertname: EpaxosStoreAlmostFull
        exp_alerts:
          - exp_labels: {severity: warning, job: epaxos, instance: r0}
            exp_annotations: {summary: r0 uses more than 80 % of --max-store-bytes.}
      - eval_time: 12m
        alertname: EpaxosStoreFull
        exp_alerts:
          - exp_labels: {severity: critical, job: epaxos, instance: r0}
            exp_annotations: {summary: "r0 rejects writes. Delete keys, or raise --max-store-bytes."}
      - {eval_time: 20m, alertname: EpaxosStoreFull, exp_alerts: []}
  - name: r0 is not ready, lags and has a slow disk, while r1 catches up
    interval: 1m
    input_series:
      - {series: 'epaxos_ready{job="epaxos", instance="r0"}', values: 0x10}
      - {series: 'epaxos_ready{job="epaxos", instance="r1"}', values: 1x10}
      - {series: 'epaxos_lag_instances{job="epaxos", instance="r0"}', values: 20000x10}
      - {series: 'epaxos_lag_instances{job="epaxos", instance="r1"}', values: 90000-1000x10}
      - {series: 'epaxos_journal_write_seconds_bucket{job="epaxos", instance="r0", le="0.5"}', values: 0x10}
      - {series: 'epaxos_journal_write_seconds_bucket{job="epaxos", instance="r0", le="1.0"}', values: 0+60x10}
      - {series: 'epaxos_journal_write_seconds_bucket{job="epaxos", instance="r0", le="+Inf"}', values: 0+60x10}
      - {series: 'epaxos_journal_write_seconds_bucket{job="epaxos", instance="r1", le="0.5"}', values: 0+60x10}
      - {series: 'epaxos_journal_write_seconds_bucket{job="epaxos", instance="r1", le="+Inf"}', values: 0+60x10}
    alert_rule_test:
      - eval_time: 8m
        alertname: EpaxosReplicaNotReady
        exp_alerts:
          - exp_labels: {severity: warning, job: epaxos, instance: r0}
            exp_annotations: {summary: r0 serves no clients. Its page /readyz gives the reason.}
      - eval_time: 8m
        alertname: EpaxosReplicaLags
        exp_alerts:
          - exp_labels: {severity: warning, job: epaxos, instance: r0}
            exp_annotations:
              summary: r0 lacks 20000 instances and does not catch up. Beyond --max-lag, the others continue without it.
      - eval_time: 8m
        alertname: EpaxosSlowDisk
        exp_alerts:
          - exp_labels: {severity: warning, job: epaxos, instance: r0}
            exp_annotations: {summary: r0 needs more than half a second for a write to its disk.}
  - interval: 15s
    input_series:
      - {series: 'epaxos_paused{job="epaxos", instance="r0"}', values: 0x20}
      - {series: 'epaxos_paused{job="epaxos", instance="r1", by="monitor ann"}', values: 1x20}
    alert_rule_test:
      - {eval_time: 45s, alertname: EpaxosReplicaPaused, exp_alerts: []}
      - eval_time: 2m
        alertname: EpaxosReplicaPaused
        exp_alerts:
          - exp_labels: {severity: warning, job: epaxos, instance: r1, by: monitor ann}
            exp_annotations: {summary: "r1 is paused by monitor ann. Attach a monitor, and type run."}
  - interval: 15s
    input_series:
      - {series: 'up{job="epaxos", instance="r0"}', values: 1x40}
      - {series: 'up{job="epaxos", instance="r1"}', values: 1x40}
      - {series: 'up{job="epaxos", instance="r2"}', values: 1x8 0x32}
      - {series: 'epaxos_ready{job="epaxos", instance="r0"}', values: 1x20 0x20}
      - {series: 'epaxos_ready{job="epaxos", instance="r1"}', values: 1x40}
      - {series: 'epaxos_ready{job="epaxos", instance="r2"}', values: 1x8}
      - {series: 'epaxos_cluster_replicas{job="epaxos", instance="r1"}', values: 3x40}
    alert_rule_test:
      - {eval_time: 4m, alertname: EpaxosNoMajority, exp_alerts: []}
      - eval_time: 5m
        alertname: EpaxosReplicaDown
        exp_alerts:
          - exp_labels: {severity: warning, job: epaxos, instance: r2}
            exp_annotations: {summary: r2 does not answer. Start it with its data directory.}
      - eval_time: 9m
        alertname: EpaxosNoMajority
        exp_alerts:
          - exp_labels: {severity: critical, job: epaxos}
            exp_annotations:
              summary: The cluster serves no clients, because a majority of its replicas is not ready.
  # The certificate of r0 ends after 30 days and 5 minutes, and its authority 5 minutes later. r1 has no TLS.
  - interval: 1m
    input_series:
      - {series: 'epaxos_certificate_expiry_timestamp_seconds{instance="r0"}', values: 2592300x12}
      - {series: 'epaxos_authority_expiry_timestamp_seconds{instance="r0"}', values: 2592600x12}
      - {series: 'epaxos_certificate_expiry_timestamp_seconds{instance="r1"}', values: 0x12}
      - {series: 'epaxos_authority_expiry_timestamp_seconds{instance="r1"}', values: 0x12}
    alert_rule_test:
      - {eval_time: 4m, alertname: EpaxosCertificateExpires, exp_alerts: []}
      - {eval_time: 9m, alertname: EpaxosAuthorityExpires, exp_alerts: []}
      - eval_time: 6m
        alertname: EpaxosCertificateExpires
        exp_alerts:
          - exp_labels: {severity: warning, instance: r0}
            exp_annotations: {summary: The certificate of r0 has less than 30 days left. Renew it.}
      - eval_time: 11m
        alertname: EpaxosAuthorityExpires
        exp_alerts:
          - exp_labels: {severity: warning, instance: r0}
            exp_annotations: {summary: The certificate authority of r0 has less than 30 days left. Replace it.}
