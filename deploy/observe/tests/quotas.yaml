# Tests of the alerts for quotas. Each has a healthy series beside the one that fires. promtool test rules deploy/observe/tests/quotas.yaml
rule_files: [../alerts.yaml]
evaluation_interval: 1m
tests:
  - name: the quota service cannot start
    interval: 1m
    input_series:
      - {series: 'fed_quota_service_up{region="eu"}', values: 0x7}
      - {series: 'fed_quota_service_up{region="ap"}', values: 1x7}
    alert_rule_test:
      - {alertname: FederationQuotaServiceDown, eval_time: 90s, exp_alerts: []}
      - alertname: FederationQuotaServiceDown
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, region: eu}
            exp_annotations:
              summary: "The quota service of eu cannot start; each gateway applies the quotas alone, so tenants may get more. `fed status` says why"
              runbook: docs/runbooks/quota-service-down.md

  - name: the store does not answer
    interval: 1m
    input_series:
      - {series: 'fed_quota_store_up{region="eu"}', values: 0x7}
      - {series: 'fed_quota_store_up{region="ap"}', values: 1x7}
    alert_rule_test:
      - {alertname: FederationQuotaStoreDown, eval_time: 90s, exp_alerts: []}
      - alertname: FederationQuotaStoreDown
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, region: eu}
            exp_annotations:
              summary: "The quota store of eu does not answer; each gateway uses its share of the quotas"
              runbook: docs/runbooks/quota-store-down.md

  - name: the allocator does not answer
    interval: 1m
    input_series:
      - {series: 'fed_quota_allocator_up{region="eu"}', values: 0x7}
      - {series: 'fed_quota_allocator_up{region="ap"}', values: 1x7}
    alert_rule_test:
      - {alertname: FederationQuotaAllocatorDown, eval_time: 90s, exp_alerts: []}
      - alertname: FederationQuotaAllocatorDown
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, region: eu}
            exp_annotations:
              summary: "eu does not reach the first region, which divides the quotas; it uses its equal part"
              runbook: docs/runbooks/quota-allocator-down.md

  - name: clients that wait most of the time, and others that rarely do
    interval: 1m
    input_series:
      - {series: 'fed_quota_throttle_seconds_total{region="eu",tenant="acme",limit="acme",dimension="produce"}', values: 0+50x30}
      - {series: 'fed_quota_throttle_seconds_total{region="us",tenant="acme",limit="acme",dimension="produce"}', values: 0+5x30}
    alert_rule_test:
      - {alertname: FederationQuotaReached, eval_time: 14m, exp_alerts: []}
      - alertname: FederationQuotaReached
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: info, region: eu, tenant: acme, limit: acme, dimension: produce}
            exp_annotations:
              summary: "Clients of acme in eu wait because of the quota for produce; `fed quota why acme` shows more"
              runbook: docs/runbooks/quota-reached.md

  - name: storage
    interval: 1m
    input_series:
      - {series: 'fed_quota_used{region="eu",tenant="acme",dimension="storage"}', values: 95x15}
      - {series: 'fed_quota_limit{region="eu",tenant="acme",dimension="storage"}', values: 100x15}
      - {series: 'fed_quota_used{region="eu",tenant="globex",dimension="storage"}', values: 80x15}
      - {series: 'fed_quota_limit{region="eu",tenant="globex",dimension="storage"}', values: 100x15}
    alert_rule_test:
      - {alertname: FederationStorageQuotaNearlyUsed, eval_time: 9m, exp_alerts: []}
      - alertname: FederationStorageQuotaNearlyUsed
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, region: eu, tenant: acme}
            exp_annotations:
              summary: "acme uses 95% of its quota for storage in eu; at 100 % its writes are refused"
              runbook: docs/runbooks/storage-quota-nearly-used.md

  - name: partitions
    interval: 1m
    input_series:
      - {series: 'fed_quota_used{region="eu",tenant="acme",dimension="partitions"}', values: 95x15}
      - {series: 'fed_quota_limit{region="eu",tenant="acme",dimension="partitions"}', values: 100x15}
      - {series: 'fed_quota_used{region="eu",tenant="globex",dimension="partitions"}', values: 80x15}
      - {series: 'fed_quota_limit{region="eu",tenant="globex",dimension="partitions"}', values: 100x15}
    alert_rule_test:
      - {alertname: FederationPartitionQuotaNearlyUsed, eval_time: 9m, exp_alerts: []}
      - alertname: FederationPartitionQuotaNearlyUsed
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, region: eu, tenant: acme}
            exp_annotations:
              summary: "acme has 95% of the partitions that its quota allows in eu; at 100 % it cannot create more"
              runbook: docs/runbooks/partition-quota-nearly-used.md

  - name: topics
    interval: 1m
    input_series:
      - {series: 'fed_quota_used{region="eu",tenant="acme",dimension="topics"}', values: 95x15}
      - {series: 'fed_quota_limit{region="eu",tenant="acme",dimension="topics"}', values: 100x15}
      - {series: 'fed_quota_used{region="eu",tenant="globex",dimension="topics"}', values: 80x15}
      - {series: 'fed_quota_limit{region="eu",tenant="globex",dimension="topics"}', values: 100x15}
    alert_rule_test:
      - {alertname: FederationTopicQuotaNearlyUsed, eval_time: 9m, exp_alerts: []}
      - alertname: FederationTopicQuotaNearlyUsed
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, region: eu, tenant: acme}
            exp_annotations:
              summary: "acme has 95% of the topics that its quota allows in eu; at 100 % it cannot create more"
              runbook: docs/runbooks/topic-quota-nearly-used.md

  - name: connections that are refused now, and ones that were
    interval: 1m
    input_series:
      - {series: 'federation_gateway_over_quota_connections_total{region="eu"}', values: 0+1x20}
      - {series: 'federation_gateway_over_quota_connections_total{region="us"}', values: 7x20}
    alert_rule_test:
      - {alertname: FederationConnectionsRefused, eval_time: 9m, exp_alerts: []}
      - alertname: FederationConnectionsRefused
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, region: eu}
            exp_annotations:
              summary: "Gateways in eu close new connections, because a tenant has as many as its quota allows, or opens too many per second; `fed quota why TENANT` shows how many"
              runbook: docs/runbooks/connections-refused.md
