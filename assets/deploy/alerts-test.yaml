# Tests of alerts.yaml: promtool test rules alerts-test.yaml
rule_files: [alerts.yaml]
evaluation_interval: 15s
tests:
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
    alert_rule_test:
      - {eval_time: 4m, alertname: EpaxosNoMajority, exp_alerts: []}
      - eval_time: 5m
        alertname: EpaxosReplicaDown
        exp_alerts:
          - exp_labels: {severity: warning, job: epaxos, instance: r2}
            exp_annotations: {summary: r2 does not answer. Start it with its data folder.}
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
