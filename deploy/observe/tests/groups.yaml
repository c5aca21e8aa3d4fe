# Tests of the alerts for groups: promtool test rules deploy/observe/tests/groups.yaml
rule_files: [../alerts.yaml]
evaluation_interval: 30s
tests:
  - name: an idle topic, with and without members
    interval: 30s
    input_series:
      - {series: 'federation_group_lag_records{region="eu",tenant="acme",group="idle"}', values: 0+0x20}
      - {series: 'federation_group_lag_seconds{region="eu",tenant="acme",group="idle"}', values: 0+0x20}
      - {series: 'federation_group_members{region="eu",tenant="acme",group="idle"}', values: 2+0x20}
      - {series: 'federation_group_lag_limit_records{region="eu",tenant="acme",group="idle"}', values: 1000000+0x20}
      - {series: 'federation_group_lag_limit_seconds{region="eu",tenant="acme",group="idle"}', values: 10+0x20}
      - {series: 'federation_group_crash_loops{region="eu",tenant="acme",group="idle"}', values: 0+0x20}
      - {series: 'federation_group_lag_records{region="eu",tenant="acme",group="nightly"}', values: 0+0x20}
      - {series: 'federation_group_lag_seconds{region="eu",tenant="acme",group="nightly"}', values: 0+0x20}
      - {series: 'federation_group_members{region="eu",tenant="acme",group="nightly"}', values: 0+0x20}
      - {series: 'federation_group_lag_limit_records{region="eu",tenant="acme",group="nightly"}', values: 1000000+0x20}
      - {series: 'federation_group_lag_limit_seconds{region="eu",tenant="acme",group="nightly"}', values: 10+0x20}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 1m, exp_samples: []}
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 10m, exp_samples: []}

  - name: a lag in records
    interval: 30s
    input_series:
      - {series: 'federation_group_lag_records{region="eu",tenant="acme",group="billing"}', values: 900000+50000x20}
      - {series: 'federation_group_lag_seconds{region="eu",tenant="acme",group="billing"}', values: 2+0x20}
      - {series: 'federation_group_members{region="eu",tenant="acme",group="billing"}', values: 2+0x20}
      - {series: 'federation_group_lag_limit_records{region="eu",tenant="acme",group="billing"}', values: 1000000+0x20}
      - {series: 'federation_group_lag_limit_seconds{region="eu",tenant="acme",group="billing"}', values: 10+0x20}
    alert_rule_test:
      - {alertname: FederationGroupLagRecords, eval_time: 2m, exp_alerts: []}
      - alertname: FederationGroupLagRecords
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: warning, tenant: acme, group: billing}
            exp_annotations:
              summary: "Group billing of acme is 1.2M records behind; `fed group describe` shows where"
              runbook: docs/runbooks/group-lag.md
      - {alertname: FederationGroupLagSeconds, eval_time: 3m, exp_alerts: []}

  - name: a lag in seconds, of a single record, in a group that has stopped in both regions
    interval: 30s
    input_series:
      - {series: 'federation_group_lag_records{region="eu",tenant="acme",group="billing"}', values: 1+0x20}
      - {series: 'federation_group_lag_seconds{region="eu",tenant="acme",group="billing"}', values: 0+30x20}
      - {series: 'federation_group_members{region="eu",tenant="acme",group="billing"}', values: 0+0x20}
      - {series: 'federation_group_lag_limit_records{region="eu",tenant="acme",group="billing"}', values: 1000000+0x20}
      - {series: 'federation_group_lag_limit_seconds{region="eu",tenant="acme",group="billing"}', values: 10+0x20}
      - {series: 'federation_group_lag_records{region="us",tenant="acme",group="billing"}', values: 1+0x20}
      - {series: 'federation_group_lag_seconds{region="us",tenant="acme",group="billing"}', values: 0+30x20}
      - {series: 'federation_group_members{region="us",tenant="acme",group="billing"}', values: 0+0x20}
      - {series: 'federation_group_lag_limit_records{region="us",tenant="acme",group="billing"}', values: 1000000+0x20}
      - {series: 'federation_group_lag_limit_seconds{region="us",tenant="acme",group="billing"}', values: 10+0x20}
    alert_rule_test:
      - {alertname: FederationGroupLagSeconds, eval_time: 1m, exp_alerts: []}
      - alertname: FederationGroupLagSeconds
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, tenant: acme, group: billing}
            exp_annotations:
              summary: "Group billing of acme is 2m 0s behind; `fed group describe` shows where"
              runbook: docs/runbooks/group-lag.md
      - {alertname: FederationGroupLagRecords, eval_time: 2m, exp_alerts: []}

  - name: a short peak, as during a rebalance
    interval: 30s
    input_series:
      - {series: 'federation_group_lag_records{region="eu",tenant="acme",group="billing"}', values: 0 0 2000000 0+0x17}
      - {series: 'federation_group_lag_seconds{region="eu",tenant="acme",group="billing"}', values: 0 0 25 0+0x17}
      - {series: 'federation_group_members{region="eu",tenant="acme",group="billing"}', values: 2+0x20}
      - {series: 'federation_group_lag_limit_records{region="eu",tenant="acme",group="billing"}', values: 1000000+0x20}
      - {series: 'federation_group_lag_limit_seconds{region="eu",tenant="acme",group="billing"}', values: 10+0x20}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 1m, exp_samples: []}
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 90s, exp_samples: []}
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 2m, exp_samples: []}

  - name: groups with a higher limit, and without limits
    interval: 30s
    input_series:
      - {series: 'federation_group_lag_records{region="eu",tenant="acme",group="hourly"}', values: 5+0x20}
      - {series: 'federation_group_lag_seconds{region="eu",tenant="acme",group="hourly"}', values: 3000+0x20}
      - {series: 'federation_group_members{region="eu",tenant="acme",group="hourly"}', values: 2+0x20}
      - {series: 'federation_group_lag_limit_records{region="eu",tenant="acme",group="hourly"}', values: 1000000+0x20}
      - {series: 'federation_group_lag_limit_seconds{region="eu",tenant="acme",group="hourly"}', values: 3600+0x20}
      - {series: 'federation_group_lag_records{region="eu",tenant="acme",group="archive"}', values: 5000000+0x20}
      - {series: 'federation_group_lag_seconds{region="eu",tenant="acme",group="archive"}', values: 90000+0x20}
      - {series: 'federation_group_members{region="eu",tenant="acme",group="archive"}', values: 2+0x20}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 10m, exp_samples: []}

  - name: a group with a lower limit
    interval: 30s
    input_series:
      - {series: 'federation_group_lag_records{region="eu",tenant="acme",group="urgent"}', values: 500+0x20}
      - {series: 'federation_group_lag_seconds{region="eu",tenant="acme",group="urgent"}', values: 1+0x20}
      - {series: 'federation_group_members{region="eu",tenant="acme",group="urgent"}', values: 2+0x20}
      - {series: 'federation_group_lag_limit_records{region="eu",tenant="acme",group="urgent"}', values: 100+0x20}
      - {series: 'federation_group_lag_limit_seconds{region="eu",tenant="acme",group="urgent"}', values: 10+0x20}
    alert_rule_test:
      - alertname: FederationGroupLagRecords
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, tenant: acme, group: urgent}
            exp_annotations:
              summary: "Group urgent of acme is 500 records behind; `fed group describe` shows where"
              runbook: docs/runbooks/group-lag.md

  - name: old copies of the offsets of a group that keeps up in another region
    interval: 30s
    input_series:
      - {series: 'federation_group_lag_records{region="eu",tenant="acme",group="billing"}', values: 0+0x20}
      - {series: 'federation_group_lag_seconds{region="eu",tenant="acme",group="billing"}', values: 0+0x20}
      - {series: 'federation_group_members{region="eu",tenant="acme",group="billing"}', values: 2+0x20}
      - {series: 'federation_group_lag_limit_records{region="eu",tenant="acme",group="billing"}', values: 1000000+0x20}
      - {series: 'federation_group_lag_limit_seconds{region="eu",tenant="acme",group="billing"}', values: 10+0x20}
      - {series: 'federation_group_lag_records{region="us",tenant="acme",group="billing"}', values: 2000000+0x20}
      - {series: 'federation_group_lag_seconds{region="us",tenant="acme",group="billing"}', values: 600+0x20}
      - {series: 'federation_group_members{region="us",tenant="acme",group="billing"}', values: 0+0x20}
      - {series: 'federation_group_lag_limit_records{region="us",tenant="acme",group="billing"}', values: 1000000+0x20}
      - {series: 'federation_group_lag_limit_seconds{region="us",tenant="acme",group="billing"}', values: 10+0x20}
      - {series: 'federation_group_retention_seconds{region="us",tenant="acme",group="billing"}', values: 60+0x20}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 10m, exp_samples: []}

  - name: records that expire, and a group that keeps up with a short retention
    interval: 30s
    input_series:
      - {series: 'federation_group_lag_records{region="eu",tenant="acme",group="slow"}', values: 10+0x20}
      - {series: 'federation_group_lag_seconds{region="eu",tenant="acme",group="slow"}', values: 82800+0x20}
      - {series: 'federation_group_members{region="eu",tenant="acme",group="slow"}', values: 2+0x20}
      - {series: 'federation_group_lag_limit_records{region="eu",tenant="acme",group="slow"}', values: 1000000+0x20}
      - {series: 'federation_group_retention_seconds{region="eu",tenant="acme",group="slow"}', values: 3600+0x20}
      - {series: 'federation_group_lag_records{region="eu",tenant="acme",group="fast"}', values: 10+0x20}
      - {series: 'federation_group_lag_seconds{region="eu",tenant="acme",group="fast"}', values: 3+0x20}
      - {series: 'federation_group_members{region="eu",tenant="acme",group="fast"}', values: 2+0x20}
      - {series: 'federation_group_lag_limit_records{region="eu",tenant="acme",group="fast"}', values: 1000000+0x20}
      - {series: 'federation_group_lag_limit_seconds{region="eu",tenant="acme",group="fast"}', values: 10+0x20}
      - {series: 'federation_group_retention_seconds{region="eu",tenant="acme",group="fast"}', values: 597+0x20}
    alert_rule_test:
      - alertname: FederationGroupRecordsExpire
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, tenant: acme, group: slow}
            exp_annotations:
              summary: "In 1h 0m 0s, retention may delete records that group slow of acme has not read"
              runbook: docs/runbooks/group-records-expire.md

  - name: a crash loop
    interval: 30s
    input_series:
      - {series: 'federation_group_crash_loops{region="eu",tenant="acme",group="billing"}', values: 0 0 1 1 0}
    alert_rule_test:
      - alertname: FederationGroupCrashLoop
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: warning, region: eu, tenant: acme, group: billing}
            exp_annotations:
              summary: "Members of group billing of acme in eu keep ending at the same offset; `fed status` shows the suspect records"
              runbook: docs/runbooks/group-crash-loop.md
      - {alertname: FederationGroupCrashLoop, eval_time: 2m, exp_alerts: []}

  - name: eu measures nothing, and ap has only a standby
    interval: 30s
    input_series:
      - {series: 'federation_control_active{region="eu"}', values: 1x20}
      - {series: 'federation_control_active{region="us"}', values: 1x20}
      - {series: 'federation_control_active{region="ap"}', values: 0x20}
      - {series: 'federation_groups_sample_age_seconds{region="eu"}', values: 1+30x20}
      - {series: 'federation_groups_sample_age_seconds{region="us"}', values: 1+0x20}
    alert_rule_test:
      - alertname: FederationGroupsNotMeasured
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: warning, region: eu}
            exp_annotations:
              summary: "eu cannot measure the lag of its groups, so their alerts do not fire; `fed group list` says why"
              runbook: docs/runbooks/groups-not-measured.md
          - exp_labels: {severity: warning, region: ap}
            exp_annotations:
              summary: "ap cannot measure the lag of its groups, so their alerts do not fire; `fed group list` says why"
              runbook: docs/runbooks/groups-not-measured.md
