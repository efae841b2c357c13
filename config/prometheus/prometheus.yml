# One scrape job for each way in which raftfleet can export metrics. A target that you do not use is
# shown as down, which is harmless. All addresses are on loopback: replace them with your own.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - rules/*.yml

scrape_configs:
  # raftfleet-CLUSTER.prom, written at the end of every run: drill --textfile-dir DIR, read by
  # node_exporter --collector.textfile.directory=DIR.
  - job_name: node
    static_configs:
      - targets: ["127.0.0.1:9100"]

  # Live metrics of a run in progress: drill --metrics-port 17401.
  - job_name: raftfleet-run
    scrape_interval: 1s
    static_configs:
      - targets: ["127.0.0.1:17401"]

  # The long-running exporter: serve.
  - job_name: raftfleet
    scrape_interval: 5s
    static_configs:
      - targets: ["127.0.0.1:17400"]

  # drill --push-gateway http://127.0.0.1:9091. honor_labels keeps the pushed labels.
  - job_name: pushgateway
    honor_labels: true
    static_configs:
      - targets: ["127.0.0.1:9091"]

  # On-demand probes through `raftfleet serve`. Each target is the inventory group of a cluster.
  # - job_name: raftfleet-probe
  #   metrics_path: /probe
  #   static_configs:
  #     - targets: [raft]
  #   relabel_configs:
  #     - {source_labels: [__address__], target_label: __param_target}
  #     - {source_labels: [__param_target], target_label: target}
  #     - {target_label: __address__, replacement: "127.0.0.1:17400"}
