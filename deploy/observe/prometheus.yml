# Prometheus for the machines of compose.regions.yml. Each serves its metrics at the address in its setting `metrics`.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [alerts.yaml]

scrape_configs:
  # The alert rules expect this name.
  - job_name: federation
    static_configs:
      - targets: ["eu-west:9464", "eu-west-2:9464", "eu-west-3:9464"]
      - targets: ["us-east:9464", "us-east-2:9464", "us-east-3:9464"]
      - targets: ["ap-south:9464", "ap-south-2:9464", "ap-south-3:9464"]
