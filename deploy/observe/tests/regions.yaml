# Tests of the alerts for regions, brokers and mirrors. Each has a healthy series beside the one that fires. promtool test rules deploy/observe/tests/regions.yaml
rule_files: [../alerts.yaml]
evaluation_interval: 1m
tests:
  - name: a process that does not answer
    interval: 1m
    input_series:
      - {series: 'up{job="federation",instance="eu-1"}', values: 0x6}
      - {series: 'up{job="federation",instance="ap-1"}', values: 1x6}
    alert_rule_test:
      - {alertname: FederationRegionDown, eval_time: 30s, exp_alerts: []}
      - alertname: FederationRegionDown
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: critical, job: federation, instance: eu-1}
            exp_annotations:
              summary: "eu-1 does not answer; `fed status` in a region that runs says what that affects"
              runbook: docs/runbooks/region-down.md

  - name: a gateway without its cluster
    interval: 1m
    input_series:
      - {series: 'federation_gateway_ready{region="eu"}', values: 0x6}
      - {series: 'federation_gateway_ready{region="ap"}', values: 1x6}
      - {series: 'federation_gateway_cluster_reachable{region="eu", cluster="eu"}', values: 0x6}
      - {series: 'federation_gateway_cluster_reachable{region="ap", cluster="ap"}', values: 1x6}
      - {series: 'federation_gateway_cluster_reachable{region="ap", cluster="ap-2"}', values: 0x6}
    alert_rule_test:
      - {alertname: FederationGatewayWithoutCluster, eval_time: 30s, exp_alerts: []}
      - alertname: FederationGatewayWithoutCluster
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: critical, region: eu}
            exp_annotations:
              summary: "The gateway of eu does not reach its cluster"
              runbook: docs/runbooks/gateway-without-cluster.md
          - exp_labels: {severity: critical, region: ap, cluster: ap-2}
            exp_annotations:
              summary: "The gateway of ap does not reach its cluster ap-2"
              runbook: docs/runbooks/gateway-without-cluster.md

  - name: a region without the ledger
    interval: 1m
    input_series:
      - {series: 'federation_control_available{region="eu",instance="eu-1"}', values: 0x6}
      - {series: 'federation_control_available{region="ap"}', values: 1x6}
    alert_rule_test:
      - {alertname: FederationControlUnavailable, eval_time: 30s, exp_alerts: []}
      - alertname: FederationControlUnavailable
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: critical, region: eu, instance: eu-1}
            exp_annotations:
              summary: "eu-1 in eu receives no changes of the control ledger, so it cannot change topics and tenants; `fed status` says why"
              runbook: docs/runbooks/control-unavailable.md

  - name: one region without the ledger is no lost quorum
    interval: 1m
    input_series:
      - {series: 'federation_control_available{region="eu"}', values: 0x5}
      - {series: 'federation_control_available{region="us"}', values: 1x5}
    alert_rule_test:
      - {alertname: FederationControlQuorumLost, eval_time: 5m, exp_alerts: []}

  - name: a lost control quorum
    interval: 1m
    input_series:
      - {series: 'federation_control_available{region="eu"}', values: 1 0x5}
      - {series: 'federation_control_available{region="us"}', values: 1 stale}
    alert_rule_test:
      - {alertname: FederationControlQuorumLost, eval_time: 1m, exp_alerts: []}
      - alertname: FederationControlQuorumLost
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: "No region can change the control ledger, so no home moves; start a majority of the control nodes"
              runbook: docs/runbooks/control-quorum-lost.md

  - name: a region that is cut off
    interval: 1m
    input_series:
      - {series: 'federation_region_reachable{region="eu",instance="eu-1",other="us"}', values: 0x7}
      - {series: 'federation_region_reachable{region="ap",other="us"}', values: 1x7}
    alert_rule_test:
      - {alertname: FederationRegionUnreachable, eval_time: 90s, exp_alerts: []}
      - alertname: FederationRegionUnreachable
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, region: eu, instance: eu-1, other: us}
            exp_annotations:
              summary: "eu-1 in eu does not reach us; `fed status` says what that affects"
              runbook: docs/runbooks/region-unreachable.md

  - name: failed logs
    interval: 1m
    input_series:
      - {series: 'broker_failed_logs{region="eu"}', values: 2x5}
      - {series: 'broker_failed_logs{region="ap"}', values: 0x5}
    alert_rule_test:
      - alertname: FederationLogFailed
        eval_time: 0m
        exp_alerts:
          - exp_labels: {severity: critical, region: eu}
            exp_annotations:
              summary: "2 logs of a broker in eu accept no writes after an error of their disk; restart the broker when the disk works again"
              runbook: docs/runbooks/log-failed.md

  - name: a broker that is cut off
    interval: 1m
    input_series:
      - {series: 'broker_has_controller{region="eu",instance="eu-1"}', values: 0x6}
      - {series: 'broker_has_controller{region="eu",instance="eu-2"}', values: 1x6}
    alert_rule_test:
      - {alertname: FederationBrokerWithoutController, eval_time: 30s, exp_alerts: []}
      - alertname: FederationBrokerWithoutController
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: critical, region: eu, instance: eu-1}
            exp_annotations:
              summary: "eu-1 reaches no controller of the cluster in eu, so writes may fail; `fed cluster status` shows the brokers that do not answer"
              runbook: docs/runbooks/broker-without-controller.md

  - name: no broker of eu has a controller, and one of us has
    interval: 1m
    input_series:
      - {series: 'broker_has_controller{region="eu",instance="eu-1"}', values: 0x5}
      - {series: 'broker_has_controller{region="us",instance="us-1"}', values: 0x5}
      - {series: 'broker_has_controller{region="us",instance="us-2"}', values: 1x5}
    alert_rule_test:
      - {alertname: FederationControllerQuorumLost, eval_time: 30s, exp_alerts: []}
      - alertname: FederationControllerQuorumLost
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: critical, region: eu}
            exp_annotations:
              summary: "The cluster in eu has no controller, so partitions get no new leaders; start a majority of its controllers"
              runbook: docs/runbooks/controller-quorum-lost.md

  - name: offline partitions
    interval: 1m
    input_series:
      - {series: 'broker_offline_partitions{region="eu"}', values: 3x6}
      - {series: 'broker_offline_partitions{region="ap"}', values: 0x6}
    alert_rule_test:
      - {alertname: FederationPartitionsOffline, eval_time: 30s, exp_alerts: []}
      - alertname: FederationPartitionsOffline
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: critical, region: eu}
            exp_annotations:
              summary: "3 partitions in eu have no leader; start their brokers, which `fed cluster status` shows"
              runbook: docs/runbooks/partitions-offline.md

  - name: too few replicas in sync
    interval: 1m
    input_series:
      - {series: 'broker_under_min_isr_partitions{region="eu",instance="eu-1"}', values: 3x6}
      - {series: 'broker_under_min_isr_partitions{region="ap",instance="ap-1"}', values: 0x6}
    alert_rule_test:
      - {alertname: FederationPartitionsUnderMinIsr, eval_time: 30s, exp_alerts: []}
      - alertname: FederationPartitionsUnderMinIsr
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: critical, region: eu, instance: eu-1}
            exp_annotations:
              summary: "3 partitions that eu-1 leads refuse writes with acks=all or, as mirrors, show no new records, because too few replicas are in sync"
              runbook: docs/runbooks/partitions-under-min-isr.md

  - name: replicas that are not in sync
    interval: 1m
    input_series:
      - {series: 'broker_under_replicated_partitions{region="eu",instance="eu-1"}', values: 3x15}
      - {series: 'broker_under_replicated_partitions{region="ap",instance="ap-1"}', values: 0x15}
    alert_rule_test:
      - {alertname: FederationPartitionsUnderReplicated, eval_time: 570s, exp_alerts: []}
      - alertname: FederationPartitionsUnderReplicated
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, region: eu, instance: eu-1}
            exp_annotations:
              summary: "3 partitions that eu-1 leads have replicas that are not in sync; `fed cluster status` shows the brokers"
              runbook: docs/runbooks/partitions-under-replicated.md

  - name: an ISR flaps in eu, brokers restart in us, and many partitions lose a replica once in ap
    interval: 1m
    input_series:
      - {series: 'broker_isr_shrinks_total{region="eu",instance="eu-1"}', values: 0 1 1 2 2 3 3 4x5}
      - {series: 'broker_isr_expands_total{region="eu",instance="eu-1"}', values: 0 0 1 1 2 2 3 3x5}
      - {series: 'broker_appended_bytes_total{region="eu",instance="eu-1"}', values: 0+9x12}
      - {series: 'broker_isr_shrinks_total{region="us",instance="us-1"}', values: 0 1 1 2 2 3 3 4x5}
      - {series: 'broker_isr_expands_total{region="us",instance="us-1"}', values: 0 0 1 1 2 2 3 3x5}
      - {series: 'broker_appended_bytes_total{region="us",instance="us-2"}', values: 90 0+9x11}
      - {series: 'broker_isr_shrinks_total{region="ap"}', values: 0 500x11}
      - {series: 'broker_isr_expands_total{region="ap"}', values: 0 0 100+100x4 500x5}
    alert_rule_test:
      - {alertname: FederationIsrFlapping, eval_time: 6m, exp_alerts: []}
      - alertname: FederationIsrFlapping
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warning, region: eu, instance: eu-1}
            exp_annotations:
              summary: "Replicas of partitions that eu-1 leads have left their ISR 4 times in 30 minutes, although no broker has restarted"
              runbook: docs/runbooks/isr-flapping.md

  - name: a disk that refuses records, and one that did so earlier
    interval: 1m
    input_series:
      - {series: 'broker_refused_appends_total{region="eu",instance="eu-1"}', values: 0 0 7}
      - {series: 'broker_refused_appends_total{region="eu",instance="eu-2"}', values: 7x2}
    alert_rule_test:
      - alertname: FederationDiskFull
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, region: eu, instance: eu-1}
            exp_annotations:
              summary: "The disk of eu-1 in eu refuses records; free space. If writes fail although other brokers have room, stop this one"
              runbook: docs/runbooks/disk-nearly-full.md

  - name: a disk at 95 % while a standby takes over, and one at 85 %
    interval: 1m
    input_series:
      - {series: 'federation_disk_free_bytes{region="eu",instance="eu-1",broker="1",directory="logs"}', values: 5 5 5 stale}
      - {series: 'federation_disk_total_bytes{region="eu",instance="eu-1",broker="1",directory="logs"}', values: 100 100 100 stale}
      - {series: 'federation_disk_free_bytes{region="eu",instance="eu-2",broker="1",directory="logs"}', values: _ _ _ _ 5x5}
      - {series: 'federation_disk_total_bytes{region="eu",instance="eu-2",broker="1",directory="logs"}', values: _ _ _ _ 100x5}
      - {series: 'federation_disk_free_bytes{region="eu",broker="2",directory="logs"}', values: 15x9}
      - {series: 'federation_disk_total_bytes{region="eu",broker="2",directory="logs"}', values: 100x9}
    alert_rule_test:
      - {alertname: FederationDiskNearlyFull, eval_time: 4m, exp_alerts: []}
      - alertname: FederationDiskNearlyFull
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: critical, region: eu, broker: "1", directory: logs}
            exp_annotations:
              summary: "The disk of broker 1 in eu is 95% full; at 100 % it refuses writes"
              runbook: docs/runbooks/disk-nearly-full.md

  - name: eu has an old sample of its disks, and us has only a standby
    interval: 1m
    input_series:
      - {series: 'federation_control_active{region="eu"}', values: 1x7}
      - {series: 'federation_control_active{region="us"}', values: 0x7}
      - {series: 'federation_control_active{region="ap"}', values: 1x7}
      - {series: 'federation_cluster_sample_age_seconds{region="eu"}', values: 300x7}
      - {series: 'federation_cluster_sample_age_seconds{region="ap"}', values: 5x7}
    alert_rule_test:
      - {alertname: FederationDisksNotMeasured, eval_time: 90s, exp_alerts: []}
      - alertname: FederationDisksNotMeasured
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, region: eu}
            exp_annotations:
              summary: "eu cannot measure its disks, so their alert does not fire; `fed status` says why"
              runbook: docs/runbooks/disk-nearly-full.md
          - exp_labels: {severity: warning, region: us}
            exp_annotations:
              summary: "us cannot measure its disks, so their alert does not fire; `fed status` says why"
              runbook: docs/runbooks/disk-nearly-full.md

  - name: a mirror that has stopped
    interval: 1m
    input_series:
      - {series: 'federation_mirror_state{region="us",topic="acme.orders",partition="0",source="eu",destination="us"}', values: 3x6}
      - {series: 'federation_mirror_state{region="ap",topic="acme.orders",partition="0",source="eu",destination="us"}', values: 2x6}
    alert_rule_test:
      - {alertname: FederationMirrorFailed, eval_time: 30s, exp_alerts: []}
      - alertname: FederationMirrorFailed
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: critical, region: us, topic: acme.orders, partition: "0", source: eu, destination: us}
            exp_annotations:
              summary: "The mirror of acme.orders-0 in us has stopped; `fed mirror status` says why"
              runbook: docs/runbooks/mirror-failed.md

  - name: a mirror without its home
    interval: 1m
    input_series:
      - {series: 'federation_mirror_state{region="us",topic="acme.orders",partition="0",source="eu",destination="us"}', values: 0x7}
      - {series: 'federation_mirror_state{region="us",topic="acme.orders",partition="1",source="eu",destination="us"}', values: 0x7}
      - {series: 'federation_mirror_state{region="ap",topic="acme.orders",partition="0",source="eu",destination="us"}', values: 2x7}
    alert_rule_test:
      - {alertname: FederationMirrorDisconnected, eval_time: 90s, exp_alerts: []}
      - alertname: FederationMirrorDisconnected
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, region: us, topic: acme.orders, source: eu, destination: us}
            exp_annotations:
              summary: "us cannot read 2 partitions of acme.orders from eu; `fed status` says why"
              runbook: docs/runbooks/mirror-disconnected.md

  - name: a mirror that is behind
    interval: 1m
    input_series:
      - {series: 'federation_mirror_lag_milliseconds{region="us",topic="acme.orders",partition="0",source="eu",destination="us"}', values: 90000x10}
      - {series: 'federation_mirror_lag_milliseconds{region="ap",topic="acme.orders",partition="0",source="eu",destination="us"}', values: 500x10}
    alert_rule_test:
      - {alertname: FederationMirrorBehind, eval_time: 270s, exp_alerts: []}
      - alertname: FederationMirrorBehind
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, region: us, topic: acme.orders, partition: "0", source: eu, destination: us}
            exp_annotations:
              summary: "The mirror of acme.orders-0 in us is up to 1m 30s behind its home"
              runbook: docs/runbooks/mirror-behind.md

  - name: a certificate that expires in a day, and one in 30 days
    interval: 1m
    input_series:
      - {series: 'federation_certificate_expires_seconds{region="eu",instance="eu-1",file="node.pem"}', values: 90000x65}
      - {series: 'federation_certificate_expires_seconds{region="ap",instance="ap-1",file="node.pem"}', values: 2592000x65}
    alert_rule_test:
      - {alertname: FederationCertificateExpires, eval_time: 3570s, exp_alerts: []}
      - alertname: FederationCertificateExpires
        eval_time: 60m
        exp_alerts:
          - exp_labels: {severity: warning, region: eu, instance: eu-1, file: node.pem}
            exp_annotations:
              summary: "The certificate node.pem of eu-1 expires in 1d 0h 0m 0s; replace the file, which needs no restart"
              runbook: docs/runbooks/certificate-expires.md
