# Tests of the alerts for findings, and for failures that missing or healthy series could hide.
rule_files: [../alerts.yaml]
evaluation_interval: 1m
tests:
  - name: two regions count the same findings, until these end
    interval: 1m
    input_series:
      - {series: 'federation_findings{region="eu",code="lease-ended",severity="critical"}', values: 1x15 stale}
      - {series: 'federation_findings{region="us",code="lease-ended",severity="critical"}', values: 1x15 stale}
      - {series: 'federation_findings{region="eu",code="loss-open",severity="warning"}', values: 1x15 stale}
      - {series: 'federation_findings{region="us",code="loss-open",severity="warning"}', values: 1x15 stale}
      - {series: 'federation_findings{region="eu",code="cluster-not-grown",severity="notice"}', values: 1x15 stale}
      - {series: 'federation_findings{region="us",code="cluster-not-grown",severity="notice"}', values: 1x15 stale}
    alert_rule_test:
      - alertname: FederationFindingCritical
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: critical, code: lease-ended}
            exp_annotations:
              summary: "The federation has the finding lease-ended; `fed status` says where, and what to do"
              runbook: docs/runbooks/finding.md
      - {alertname: FederationFindingCritical, eval_time: 17m, exp_alerts: []}
      - alertname: FederationFindingWarning
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, code: loss-open}
            exp_annotations:
              summary: "The federation has the finding loss-open; `fed status` says where, and what to do"
              runbook: docs/runbooks/finding.md
      - {alertname: FederationFindingWarning, eval_time: 17m, exp_alerts: []}
      - alertname: FederationFindingNotice
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: info, code: cluster-not-grown}
            exp_annotations:
              summary: "The federation has the finding cluster-not-grown; `fed status` says where, and what to do"
              runbook: docs/runbooks/finding.md
      - {alertname: FederationFindingNotice, eval_time: 17m, exp_alerts: []}

  - name: the count of eu is old
    interval: 1m
    input_series:
      - {series: 'federation_control_active{region="eu"}', values: 1x3}
      - {series: 'federation_control_active{region="us"}', values: 1x3}
      - {series: 'federation_findings_age_seconds{region="eu"}', values: 300x3}
      - {series: 'federation_findings_age_seconds{region="us"}', values: 5x3}
    alert_rule_test:
      - alertname: FederationFindingsNotCounted
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, region: eu}
            exp_annotations:
              summary: "eu does not count the findings, so their alerts may not fire; `fed status` says why"
              runbook: docs/runbooks/finding.md

  - name: all series of eu disappear, a pod of us is replaced, and in the end all targets are gone
    interval: 1m
    input_series:
      - {series: 'federation_control_available{region="eu"}', values: 1 stale}
      - {series: 'federation_control_available{region="us",instance="a"}', values: 1 stale}
      - {series: 'federation_control_available{region="us",instance="b"}', values: _ _ 1x20}
      - {series: 'up{job="federation"}', values: 1x20 stale}
    alert_rule_test:
      - {alertname: FederationRegionMissing, eval_time: 2m, exp_alerts: []}
      - alertname: FederationRegionMissing
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: critical, region: eu}
            exp_annotations:
              summary: "The metrics of eu have disappeared, so its other alerts cannot fire"
              runbook: docs/runbooks/region-down.md
      - {alertname: FederationNotScraped, eval_time: 20m, exp_alerts: []}
      - alertname: FederationNotScraped
        eval_time: 23m
        exp_alerts:
          - exp_labels: {severity: critical, job: federation}
            exp_annotations:
              summary: "Prometheus has no targets in the job federation, so no other alert can fire"
              runbook: docs/runbooks/region-down.md

  - name: a healthy cluster beside a broken one
    interval: 1m
    input_series:
      - {series: 'federation_control_active{region="eu"}', values: 1x20}
      - {series: 'broker_has_controller{region="eu"}', values: 1x20}
      - {series: 'broker_has_controller{region="eu",cluster="eu-2"}', values: 0x20}
      - {series: 'federation_cluster_sample_age_seconds{region="eu"}', values: 5x20}
      - {series: 'federation_cluster_sample_age_seconds{region="eu",cluster="eu-2"}', values: 300x20}
      - {series: 'federation_groups_sample_age_seconds{region="eu"}', values: 5x20}
      - {series: 'federation_groups_sample_age_seconds{region="eu",cluster="eu-2"}', values: 300x20}
      - {series: 'broker_remote_requests_total{region="eu"}', values: 0+1000x20}
      - {series: 'broker_remote_requests_total{region="eu",cluster="eu-2"}', values: 0+10x20}
      - {series: 'broker_remote_errors_total{region="eu"}', values: 0x20}
      - {series: 'broker_remote_errors_total{region="eu",cluster="eu-2"}', values: 0+5x20}
    alert_rule_test:
      - alertname: FederationControllerQuorumLost
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, region: eu, cluster: eu-2}
            exp_annotations:
              summary: "The cluster in eu (cluster eu-2) has no controller, so partitions get no new leaders; start a majority of its controllers"
              runbook: docs/runbooks/controller-quorum-lost.md
      - alertname: FederationDisksNotMeasured
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, region: eu, cluster: eu-2}
            exp_annotations:
              summary: "eu (cluster eu-2) cannot measure its disks, so their alert does not fire; `fed status` says why"
              runbook: docs/runbooks/disk-nearly-full.md
      - alertname: FederationGroupsNotMeasured
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, region: eu, cluster: eu-2}
            exp_annotations:
              summary: "eu (cluster eu-2) cannot measure the lag of its groups, so their alerts do not fire; `fed group list` says why"
              runbook: docs/runbooks/groups-not-measured.md
      - alertname: FederationRemoteStoreErrors
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, region: eu, cluster: eu-2}
            exp_annotations:
              summary: "50% of the calls to the object store of eu (cluster eu-2) fail"
              runbook: docs/runbooks/remote-store-failing.md
