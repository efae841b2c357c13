# Provisions the dashboard. Copy or link this file into /etc/grafana/provisioning/dashboards.
apiVersion: 1

providers:
  - name: raftfleet
    type: file
    allowUiUpdates: false
    options:
      # The directory config/grafana/dashboards of a checkout or of an installed raftfleet.
      path: $RAFTFLEET_DASHBOARDS
