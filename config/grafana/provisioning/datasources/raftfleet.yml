# The dashboard's data source. Copy or link this file into /etc/grafana/provisioning/datasources.
apiVersion: 1

datasources:
  - name: raftfleet
    uid: raftfleet
    type: prometheus
    access: proxy
    url: http://127.0.0.1:9090
    jsonData:
      # The scrape interval of most jobs of config/prometheus/prometheus.yml.
      timeInterval: 15s
      httpMethod: POST
