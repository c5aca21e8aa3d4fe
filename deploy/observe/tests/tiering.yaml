rule_files: [../alerts.yaml]
tests:
  # One broker of eu cannot use the store, so its uploads fall behind. The store of us fails for two minutes.
  - interval: 1m
    input_series:
      - {series: 'broker_remote_store_up{region="eu", instance="eu-1"}', values: 1x60}
      - {series: 'broker_remote_store_up{region="eu", instance="eu-2"}', values: 0x60}
      - {series: 'broker_remote_store_up{region="us", instance="us-1"}', values: 1x7 0 0 1x50}
      - {series: 'broker_remote_copy_lag_seconds{region="eu", instance="eu-2"}', values: 0+60x60}
      - {series: 'broker_remote_copy_lag_seconds{region="us", instance="us-1"}', values: 30x60}
      - {series: 'broker_remote_requests_total{region="eu", instance="eu-2"}', values: 0+60x60}
      - {series: 'broker_remote_errors_total{region="eu", instance="eu-2"}', values: 0+60x60}
    alert_rule_test:
      - eval_time: 9m
        alertname: FederationRemoteStoreFailing
        exp_alerts:
          - exp_labels: {region: eu, severity: critical}
            exp_annotations:
              summary: "Brokers of eu cannot use their object store, so their disks fill; `fed status` says why, and how long they will last"
              runbook: docs/runbooks/remote-store-failing.md
      - {eval_time: 30m, alertname: FederationUploadsBehind}
      - eval_time: 40m
        alertname: FederationUploadsBehind
        exp_alerts:
          - exp_labels: {region: eu, severity: warning}
            exp_annotations:
              summary: Segments in eu have waited 40m 0s for their upload
              runbook: docs/runbooks/remote-store-failing.md
      - {eval_time: 40m, alertname: FederationRemoteStoreErrors}

  # The stores work. One call in ten fails in eu, and one in a hundred in us. An object of us stays damaged, and one of eu is repaired.
  - interval: 1m
    input_series:
      - {series: 'broker_remote_store_up{region="eu"}', values: 1x30}
      - {series: 'broker_remote_requests_total{region="eu"}', values: 0+100x30}
      - {series: 'broker_remote_errors_total{region="eu"}', values: 0+10x30}
      - {series: 'broker_remote_requests_total{region="us"}', values: 0+100x30}
      - {series: 'broker_remote_errors_total{region="us"}', values: 0+1x30}
      - {series: 'broker_remote_damaged_segments{region="eu"}', values: 0x7 1 1 0x20}
      - {series: 'broker_remote_damaged_segments{region="us"}', values: 2x30}
    alert_rule_test:
      - eval_time: 30m
        alertname: FederationRemoteStoreErrors
        exp_alerts:
          - exp_labels: {region: eu, severity: warning}
            exp_annotations:
              summary: 10% of the calls to the object store of eu fail
              runbook: docs/runbooks/remote-store-failing.md
      - eval_time: 9m
        alertname: FederationRemoteLogDamaged
        exp_alerts:
          - exp_labels: {region: us, severity: critical}
            exp_annotations:
              summary: "Objects in the store of us are damaged and not repaired, and consumers wait at them; `fed status` names them"
              runbook: docs/runbooks/remote-log-damaged.md
