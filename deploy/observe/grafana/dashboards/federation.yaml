# Grafana loads the dashboards from the JSON files of deploy/observe, which compose.regions.yml mounts at this path.
apiVersion: 1
providers:
  - name: federation
    type: file
    options:
      path: /etc/federation/observe
