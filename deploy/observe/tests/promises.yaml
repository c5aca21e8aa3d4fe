# Tests of the alerts for the promises. Each has a healthy series beside the one that fires. promtool test rules deploy/observe/tests/promises.yaml
rule_files: [../alerts.yaml]
evaluation_interval: 1m
tests:
  - name: produce; 2 % are slow in eu, 0.5 % in us, and all of the few in ap
    interval: 1m
    input_series:
      - {series: 'federation_gateway_produce_seconds_bucket{region="eu",le="0.01"}', values: 0+980x30}
      - {series: 'federation_gateway_produce_seconds_bucket{region="eu",le="0.02"}', values: 0+1000x30}
      - {series: 'federation_gateway_produce_seconds_bucket{region="eu",le="+Inf"}', values: 0+1000x30}
      - {series: 'federation_gateway_produce_seconds_count{region="eu"}', values: 0+1000x30}
      - {series: 'federation_gateway_produce_seconds_bucket{region="us",le="0.01"}', values: 0+995x30}
      - {series: 'federation_gateway_produce_seconds_bucket{region="us",le="0.02"}', values: 0+1000x30}
      - {series: 'federation_gateway_produce_seconds_bucket{region="us",le="+Inf"}', values: 0+1000x30}
      - {series: 'federation_gateway_produce_seconds_count{region="us"}', values: 0+1000x30}
      - {series: 'federation_gateway_produce_seconds_bucket{region="ap",le="0.01"}', values: 0+0x30}
      - {series: 'federation_gateway_produce_seconds_bucket{region="ap",le="0.02"}', values: 0+10x30}
      - {series: 'federation_gateway_produce_seconds_bucket{region="ap",le="+Inf"}', values: 0+10x30}
      - {series: 'federation_gateway_produce_seconds_count{region="ap"}', values: 0+10x30}
    alert_rule_test:
      - {alertname: FederationProduceSlow, eval_time: 9m, exp_alerts: []}
      - alertname: FederationProduceSlow
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, region: eu}
            exp_annotations:
              summary: "The p99 of produce requests in eu is 15ms; the promise is 10 ms"
              runbook: docs/runbooks/produce-slow.md

  - name: end to end; 2 % are slow in eu, 0.5 % in us, and all of the few in ap
    interval: 1m
    input_series:
      - {series: 'broker_delivery_seconds_bucket{region="eu",le="0.05"}', values: 0+980x30}
      - {series: 'broker_delivery_seconds_bucket{region="eu",le="0.1"}', values: 0+1000x30}
      - {series: 'broker_delivery_seconds_bucket{region="eu",le="+Inf"}', values: 0+1000x30}
      - {series: 'broker_delivery_seconds_count{region="eu"}', values: 0+1000x30}
      - {series: 'broker_delivery_seconds_bucket{region="us",le="0.05"}', values: 0+995x30}
      - {series: 'broker_delivery_seconds_bucket{region="us",le="0.1"}', values: 0+1000x30}
      - {series: 'broker_delivery_seconds_bucket{region="us",le="+Inf"}', values: 0+1000x30}
      - {series: 'broker_delivery_seconds_count{region="us"}', values: 0+1000x30}
      - {series: 'broker_delivery_seconds_bucket{region="ap",le="0.05"}', values: 0+0x30}
      - {series: 'broker_delivery_seconds_bucket{region="ap",le="0.1"}', values: 0+10x30}
      - {series: 'broker_delivery_seconds_bucket{region="ap",le="+Inf"}', values: 0+10x30}
      - {series: 'broker_delivery_seconds_count{region="ap"}', values: 0+10x30}
    alert_rule_test:
      - {alertname: FederationEndToEndSlow, eval_time: 9m, exp_alerts: []}
      - alertname: FederationEndToEndSlow
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, region: eu}
            exp_annotations:
              summary: "The p99 from a write to a waiting consumer in eu is 75ms; the promise is 50 ms"
              runbook: docs/runbooks/end-to-end-slow.md

  - name: mirror lag; 2 % are slow in eu, 0.5 % in us, and all of the few in ap
    interval: 1m
    input_series:
      - {series: 'federation_link_lag_seconds_bucket{region="eu",destination="sa",le="0.2"}', values: 0+980x30}
      - {series: 'federation_link_lag_seconds_bucket{region="eu",destination="sa",le="0.5"}', values: 0+1000x30}
      - {series: 'federation_link_lag_seconds_bucket{region="eu",destination="sa",le="+Inf"}', values: 0+1000x30}
      - {series: 'federation_link_lag_seconds_count{region="eu",destination="sa"}', values: 0+1000x30}
      - {series: 'federation_link_lag_seconds_bucket{region="us",destination="sa",le="0.2"}', values: 0+995x30}
      - {series: 'federation_link_lag_seconds_bucket{region="us",destination="sa",le="0.5"}', values: 0+1000x30}
      - {series: 'federation_link_lag_seconds_bucket{region="us",destination="sa",le="+Inf"}', values: 0+1000x30}
      - {series: 'federation_link_lag_seconds_count{region="us",destination="sa"}', values: 0+1000x30}
      - {series: 'federation_link_lag_seconds_bucket{region="ap",destination="sa",le="0.2"}', values: 0+0x30}
      - {series: 'federation_link_lag_seconds_bucket{region="ap",destination="sa",le="0.5"}', values: 0+10x30}
      - {series: 'federation_link_lag_seconds_bucket{region="ap",destination="sa",le="+Inf"}', values: 0+10x30}
      - {series: 'federation_link_lag_seconds_count{region="ap",destination="sa"}', values: 0+10x30}
    alert_rule_test:
      - {alertname: FederationMirrorLagHigh, eval_time: 9m, exp_alerts: []}
      - alertname: FederationMirrorLagHigh
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, region: eu, destination: sa}
            exp_annotations:
              summary: "The p99 of the mirror lag from eu to sa is 350ms; the promise is 200 ms"
              runbook: docs/runbooks/mirror-lag-high.md

  - name: a slow election in eu, and a fast one in us
    interval: 1m
    input_series:
      - {series: 'broker_election_seconds_count{region="eu"}', values: 0 0 1x9}
      - {series: 'broker_election_seconds_bucket{region="eu",le="5"}', values: 0x11}
      - {series: 'broker_election_seconds_count{region="us"}', values: 0 0 1x9}
      - {series: 'broker_election_seconds_bucket{region="us",le="5.0"}', values: 0 0 1x9}
    alert_rule_test:
      - {alertname: FederationElectionSlow, eval_time: 1m, exp_alerts: []}
      - alertname: FederationElectionSlow
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: warning, region: eu}
            exp_annotations:
              summary: "Partitions in eu have waited for new leaders for more than the promised 5 s"
              runbook: docs/runbooks/election-slow.md
