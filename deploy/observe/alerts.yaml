# Alert rules for Prometheus. They expect a job named federation that scrapes /metrics of each process at the address in its setting
# `metrics`. Each rule names its runbook, and has a test: promtool test rules deploy/observe/tests/*.yaml
groups:
  - name: federation
    rules:
      - alert: FederationRegionDown
        expr: up{job="federation"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer; `fed status` in a region that runs says what that affects"
          runbook: docs/runbooks/region-down.md
      # Service discovery removes the targets of deleted pods and machines, so `up` is not 0 for them.
      - alert: FederationRegionMissing
        expr: group by (region) (last_over_time(federation_control_available[1d])) unless on (region) federation_control_available
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The metrics of {{ $labels.region }} have disappeared, so its other alerts cannot fire"
          runbook: docs/runbooks/region-down.md
      - alert: FederationNotScraped
        expr: group by (job) (last_over_time(up{job="federation"}[1d])) unless on (job) up
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Prometheus has no targets in the job federation, so no other alert can fire"
          runbook: docs/runbooks/region-down.md
      - alert: FederationGatewayWithoutCluster
        expr: federation_gateway_ready == 0 or (federation_gateway_cluster_reachable == 0 and ignoring (cluster) federation_gateway_ready == 1)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The gateway of {{ $labels.region }} does not reach its cluster{{ with $labels.cluster }} {{ . }}{{ end }}"
          runbook: docs/runbooks/gateway-without-cluster.md
      - alert: FederationControlUnavailable
        expr: federation_control_available == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} in {{ $labels.region }} receives no changes of the control ledger, so it cannot change topics and tenants; `fed status` says why"
          runbook: docs/runbooks/control-unavailable.md
      - alert: FederationRegionUnreachable
        expr: federation_region_reachable == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} in {{ $labels.region }} does not reach {{ $labels.other }}; `fed status` says what that affects"
          runbook: docs/runbooks/region-unreachable.md
      - alert: FederationLogFailed
        expr: broker_failed_logs > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} logs of a broker in {{ $labels.region }} accept no writes after an error of their disk; restart the broker when the disk works again"
          runbook: docs/runbooks/log-failed.md
      - alert: FederationBrokerWithoutController
        expr: broker_has_controller == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} reaches no controller of the cluster in {{ $labels.region }}, so writes may fail; `fed cluster status` shows the brokers that do not answer"
          runbook: docs/runbooks/broker-without-controller.md
      - alert: FederationPartitionsOffline
        expr: broker_offline_partitions > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions in {{ $labels.region }} have no leader; start their brokers, which `fed cluster status` shows"
          runbook: docs/runbooks/partitions-offline.md
      - alert: FederationPartitionsUnderMinIsr
        expr: broker_under_min_isr_partitions > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions that {{ $labels.instance }} leads refuse writes with acks=all or, as mirrors, show no new records, because too few replicas are in sync"
          runbook: docs/runbooks/partitions-under-min-isr.md
      - alert: FederationPartitionsUnderReplicated
        expr: broker_under_replicated_partitions > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions that {{ $labels.instance }} leads have replicas that are not in sync; `fed cluster status` shows the brokers"
          runbook: docs/runbooks/partitions-under-replicated.md
      - alert: FederationMirrorFailed
        expr: federation_mirror_state == 3
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The mirror of {{ $labels.topic }}-{{ $labels.partition }} in {{ $labels.destination }} has stopped; `fed mirror status` says why"
          runbook: docs/runbooks/mirror-failed.md
      - alert: FederationMirrorDisconnected
        expr: count without (partition) (federation_mirror_state == 0)
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.destination }} cannot read {{ $value }} partitions of {{ $labels.topic }} from {{ $labels.source }}; `fed status` says why"
          runbook: docs/runbooks/mirror-disconnected.md
      - alert: FederationMirrorBehind
        expr: federation_mirror_lag_milliseconds / 1000 > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The mirror of {{ $labels.topic }}-{{ $labels.partition }} in {{ $labels.destination }} is up to {{ $value | humanizeDuration }} behind its home"
          runbook: docs/runbooks/mirror-behind.md
      - alert: FederationCertificateExpires
        expr: federation_certificate_expires_seconds - time() < 7 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The certificate {{ $labels.file }} of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}; replace the file, which needs no restart"
          runbook: docs/runbooks/certificate-expires.md
      - alert: FederationQuotaServiceDown
        expr: fed_quota_service_up == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The quota service of {{ $labels.region }} cannot start; each gateway applies the quotas alone, so tenants may get more. `fed status` says why"
          runbook: docs/runbooks/quota-service-down.md
      - alert: FederationQuotaStoreDown
        expr: fed_quota_store_up == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The quota store of {{ $labels.region }} does not answer; each gateway uses its share of the quotas"
          runbook: docs/runbooks/quota-store-down.md
      - alert: FederationQuotaAllocatorDown
        expr: fed_quota_allocator_up == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.region }} does not reach the first region, which divides the quotas; it uses its equal part"
          runbook: docs/runbooks/quota-allocator-down.md
      - alert: FederationQuotaReached
        expr: sum by (region, tenant, limit, dimension) (rate(fed_quota_throttle_seconds_total[5m])) > 0.5
        for: 15m
        labels: {severity: info}
        annotations:
          summary: "Clients of {{ $labels.limit }} in {{ $labels.region }} wait because of the quota for {{ $labels.dimension }}; `fed quota why {{ $labels.tenant }}` shows more"
          runbook: docs/runbooks/quota-reached.md
      - alert: FederationStorageQuotaNearlyUsed
        expr: max by (region, tenant) (fed_quota_used{dimension="storage"} / fed_quota_limit) > 0.9
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.tenant }} uses {{ $value | humanizePercentage }} of its quota for storage in {{ $labels.region }}; at 100 % its writes are refused"
          runbook: docs/runbooks/storage-quota-nearly-used.md
      - alert: FederationPartitionQuotaNearlyUsed
        expr: max by (region, tenant) (fed_quota_used{dimension="partitions"} / fed_quota_limit) > 0.9
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.tenant }} has {{ $value | humanizePercentage }} of the partitions that its quota allows in {{ $labels.region }}; at 100 % it cannot create more"
          runbook: docs/runbooks/partition-quota-nearly-used.md
      - alert: FederationTopicQuotaNearlyUsed
        expr: max by (region, tenant) (fed_quota_used{dimension="topics"} / fed_quota_limit) > 0.9
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.tenant }} has {{ $value | humanizePercentage }} of the topics that its quota allows in {{ $labels.region }}; at 100 % it cannot create more"
          runbook: docs/runbooks/topic-quota-nearly-used.md
      - alert: FederationConnectionsRefused
        expr: sum by (region) (rate(federation_gateway_over_quota_connections_total[5m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Gateways in {{ $labels.region }} close new connections, because a tenant has as many as its quota allows, or opens too many per second; `fed quota why TENANT` shows how many"
          runbook: docs/runbooks/connections-refused.md
  # Each region counts the findings of all regions, so a lost region hides none that the others can see.
  - name: federation-findings
    rules:
      - alert: FederationFindingCritical
        expr: max by (code) (federation_findings{severity="critical"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The federation has the finding {{ $labels.code }}; `fed status` says where, and what to do"
          runbook: docs/runbooks/finding.md
      - alert: FederationFindingWarning
        expr: max by (code) (federation_findings{severity="warning"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The federation has the finding {{ $labels.code }}; `fed status` says where, and what to do"
          runbook: docs/runbooks/finding.md
      - alert: FederationFindingNotice
        expr: max by (code) (federation_findings{severity="notice"}) > 0
        for: 15m
        labels: {severity: info}
        annotations:
          summary: "The federation has the finding {{ $labels.code }}; `fed status` says where, and what to do"
          runbook: docs/runbooks/finding.md
      - alert: FederationFindingsNotCounted
        expr: group by (region) (federation_control_active) unless on (region) federation_findings_age_seconds <= 120
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.region }} does not count the findings, so their alerts may not fire; `fed status` says why"
          runbook: docs/runbooks/finding.md
  - name: federation-failures
    rules:
      - alert: FederationDiskFull
        expr: increase(broker_refused_appends_total[3m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} in {{ $labels.region }} refuses records; free space. If writes fail although other brokers have room, stop this one"
          runbook: docs/runbooks/disk-nearly-full.md
      # The last values bridge the seconds in which a standby takes over.
      - alert: FederationDiskNearlyFull
        expr: max by (region, cluster, broker, directory) (1 - last_over_time(federation_disk_free_bytes[2m]) / last_over_time(federation_disk_total_bytes[2m])) > 0.9
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The disk of broker {{ $labels.broker }} in {{ $labels.region }}{{ with $labels.cluster }} (cluster {{ . }}){{ end }} is {{ $value | humanizePercentage }} full; at 100 % it refuses writes"
          runbook: docs/runbooks/disk-nearly-full.md
      # Only the active control node measures. Without a control quorum, no standby can replace it.
      - alert: FederationDisksNotMeasured
        expr: |
          min by (region, cluster) (federation_cluster_sample_age_seconds) > 180
          or (group by (region) (federation_control_active) unless on (region) federation_cluster_sample_age_seconds)
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.region }}{{ with $labels.cluster }} (cluster {{ . }}){{ end }} cannot measure its disks, so their alert does not fire; `fed status` says why"
          runbook: docs/runbooks/disk-nearly-full.md
      - alert: FederationControllerQuorumLost
        expr: max by (region, cluster) (broker_has_controller) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The cluster in {{ $labels.region }}{{ with $labels.cluster }} (cluster {{ . }}){{ end }} has no controller, so partitions get no new leaders; start a majority of its controllers"
          runbook: docs/runbooks/controller-quorum-lost.md
      - alert: FederationControlQuorumLost
        expr: max(federation_control_available) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No region can change the control ledger, so no home moves; start a majority of the control nodes"
          runbook: docs/runbooks/control-quorum-lost.md
      # One incident changes the ISRs of many partitions, so this counts the scrapes that saw a change. A counter that is reset shows a restart.
      - alert: FederationIsrFlapping
        expr: |
          (changes(broker_isr_shrinks_total[30m]) >= 4 and changes(broker_isr_expands_total[30m]) >= 3)
          unless on (region, cluster) resets(broker_appended_bytes_total[30m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Replicas of partitions that {{ $labels.instance }} leads have left their ISR {{ $value }} times in 30 minutes, although no broker has restarted"
          runbook: docs/runbooks/isr-flapping.md
  # The promises of docs/reference/load-tests.md. Each limit is the bound of a bucket. With fewer than 300 samples, a few slow ones would decide the p99.
  - name: federation-promises
    rules:
      - alert: FederationProduceSlow
        expr: |
          histogram_quantile(0.99, sum by (region, le) (rate(federation_gateway_produce_seconds_bucket[5m]))) > 0.01
          and sum by (region) (increase(federation_gateway_produce_seconds_count[5m])) >= 300
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The p99 of produce requests in {{ $labels.region }} is {{ $value | humanizeDuration }}; the promise is 10 ms"
          runbook: docs/runbooks/produce-slow.md
      - alert: FederationEndToEndSlow
        expr: |
          histogram_quantile(0.99, sum by (region, cluster, le) (rate(broker_delivery_seconds_bucket[5m]))) > 0.05
          and sum by (region, cluster) (increase(broker_delivery_seconds_count[5m])) >= 300
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The p99 from a write to a waiting consumer in {{ $labels.region }}{{ with $labels.cluster }} (cluster {{ . }}){{ end }} is {{ $value | humanizeDuration }}; the promise is 50 ms"
          runbook: docs/runbooks/end-to-end-slow.md
      # Prometheus 3 stores the bound as 5.0.
      - alert: FederationElectionSlow
        expr: |
          sum by (region, cluster) (increase(broker_election_seconds_count[15m]))
          - sum by (region, cluster) (increase(broker_election_seconds_bucket{le=~"5|5.0"}[15m])) > 0.5
        labels: {severity: warning}
        annotations:
          summary: "Partitions in {{ $labels.region }}{{ with $labels.cluster }} (cluster {{ . }}){{ end }} have waited for new leaders for more than the promised 5 s"
          runbook: docs/runbooks/election-slow.md
      - alert: FederationMirrorLagHigh
        expr: |
          histogram_quantile(0.99, sum by (region, destination, le) (rate(federation_link_lag_seconds_bucket[5m]))) > 0.2
          and sum by (region, destination) (increase(federation_link_lag_seconds_count[5m])) >= 300
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The p99 of the mirror lag from {{ $labels.region }} to {{ $labels.destination }} is {{ $value | humanizeDuration }}; the promise is 200 ms"
          runbook: docs/runbooks/mirror-lag-high.md
  - name: federation-groups
    rules:
      # A group has copies of its offsets in other regions. They are a little behind, so they count only while the group has no members anywhere.
      - alert: FederationGroupLagRecords
        expr: |
          max by (tenant, group) (
            federation_group_lag_records > federation_group_lag_limit_records
            unless (federation_group_members == 0 and on (tenant, group) federation_group_members > 0))
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} of {{ $labels.tenant }} is {{ $value | humanize }} records behind; `fed group describe` shows where"
          runbook: docs/runbooks/group-lag.md
      - alert: FederationGroupLagSeconds
        expr: |
          max by (tenant, group) (
            federation_group_lag_seconds > federation_group_lag_limit_seconds
            unless (federation_group_members == 0 and on (tenant, group) federation_group_members > 0))
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} of {{ $labels.tenant }} is {{ $value | humanizeDuration }} behind; `fed group describe` shows where"
          runbook: docs/runbooks/group-lag.md
      # The second condition leaves out groups that keep up with a topic whose retention is short.
      - alert: FederationGroupRecordsExpire
        expr: |
          min by (tenant, group) (
            federation_group_retention_seconds < 6 * 3600 < federation_group_lag_seconds
            unless (federation_group_members == 0 and on (tenant, group) federation_group_members > 0))
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "In {{ $value | humanizeDuration }}, retention may delete records that group {{ $labels.group }} of {{ $labels.tenant }} has not read"
          runbook: docs/runbooks/group-records-expire.md
      - alert: FederationGroupCrashLoop
        expr: max by (region, tenant, group) (federation_group_crash_loops) > 0
        labels: {severity: warning}
        annotations:
          summary: "Members of group {{ $labels.group }} of {{ $labels.tenant }} in {{ $labels.region }} keep ending at the same offset; `fed status` shows the suspect records"
          runbook: docs/runbooks/group-crash-loop.md
      - alert: FederationGroupsNotMeasured
        expr: |
          min by (region, cluster) (federation_groups_sample_age_seconds) > 120
          or (group by (region) (federation_control_active) unless on (region) federation_groups_sample_age_seconds)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.region }}{{ with $labels.cluster }} (cluster {{ . }}){{ end }} cannot measure the lag of its groups, so their alerts do not fire; `fed group list` says why"
          runbook: docs/runbooks/groups-not-measured.md
  - name: tiered-storage
    rules:
      - alert: FederationRemoteStoreFailing
        expr: min by (region, cluster) (broker_remote_store_up) == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Brokers of {{ $labels.region }}{{ with $labels.cluster }} (cluster {{ . }}){{ end }} cannot use their object store, so their disks fill; `fed status` says why, and how long they will last"
          runbook: docs/runbooks/remote-store-failing.md
      - alert: FederationRemoteStoreErrors
        expr: |
          sum by (region, cluster) (rate(broker_remote_errors_total[10m])) / sum by (region, cluster) (rate(broker_remote_requests_total[10m])) > 0.05
          unless min by (region, cluster) (broker_remote_store_up) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the calls to the object store of {{ $labels.region }}{{ with $labels.cluster }} (cluster {{ . }}){{ end }} fail"
          runbook: docs/runbooks/remote-store-failing.md
      - alert: FederationUploadsBehind
        expr: max by (region, cluster) (broker_remote_copy_lag_seconds) > 1800
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Segments in {{ $labels.region }}{{ with $labels.cluster }} (cluster {{ . }}){{ end }} have waited {{ $value | humanizeDuration }} for their upload"
          runbook: docs/runbooks/remote-store-failing.md
      - alert: FederationRemoteLogDamaged
        expr: max by (region, cluster) (broker_remote_damaged_segments) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Objects in the store of {{ $labels.region }}{{ with $labels.cluster }} (cluster {{ . }}){{ end }} are damaged and not repaired, and consumers wait at them; `fed status` names them"
          runbook: docs/runbooks/remote-log-damaged.md
