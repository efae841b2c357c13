# The manual as a site. `make docs` builds it into site/.
site_name: raftfleet
site_description: Failover drills for replicated systems
strict: true
use_directory_urls: false    # so that the pages also open from a file system
hooks: [docs/site_hooks.py]
exclude_docs: |
  /site_hooks.py
  __pycache__/

validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn

theme:
  name: material
  font: false                # the default fonts are loaded from another host
  features: [content.code.copy, navigation.footer, navigation.tabs, navigation.sections, search.highlight]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
extra:
  generator: false
extra_css: [site.css]

plugins:
  - search
  - redirects:
      redirect_maps:         # the addresses of pages that were moved, or merged into others
        reference/tested-versions.md: "products.md#tested-versions"
        guides/explore.md: "guides/run-drills.md#explore-random-fault-sequences"
        concepts/members.md: "guides/attach.md#kinds-of-members"
        guides/production.md: "concepts/safety.md#drill-a-production-cluster"
        guides/kubernetes.md: "products/etcd.md#kubernetes"
        guides/repeat.md: "guides/history.md#repeat-a-drill"
        guides/history-page.md: "guides/history.md#the-history-page"
        guides/compare-audits.md: "guides/audit.md#compare-two-audits"
        guides/standard-client.md: "guides/endpoints.md#the-standard-client"
        reference/start-checks.md: "concepts/next-start.md"
        concepts/replicas.md: "concepts/cluster-state.md#the-comparison-of-replicas"
        guides/write-a-drill.md: "extending/write-a-drill.md"
        guides/write-a-workload.md: "extending/write-a-workload.md"
        guides/write-a-description.md: "extending/write-a-description.md"
        guides/write-an-adapter.md: "extending/write-an-adapter.md"

markdown_extensions:
  - pymdownx.highlight
  - pymdownx.superfences
  - toc: {permalink: true, toc_depth: 3}

nav:
  - Home: index.md
  - tutorial.md
  - guides/inventory-to-graph.md
  - Guides:
      - Set up:
          - guides/install.md
          - guides/sandbox.md
          - guides/audit.md
          - guides/attach.md
          - guides/supervisors.md
          - guides/robustmq.md
          - guides/hosts.md
          - guides/privileges.md
          - guides/secrets.md
      - Run drills:
          - guides/run-drills.md
          - guides/unassisted.md
          - guides/observe.md
          - guides/limits.md
          - guides/history.md
          - guides/application-clients.md
          - guides/endpoints.md
          - guides/proxies.md
          - guides/messaging.md
          - guides/load.md
          - guides/clusters.md
          - guides/planned-operations.md
          - guides/recommendations.md
      - Stay safe:
          - concepts/safety.md
          - guides/probes.md
          - guides/alerts.md
          - guides/clean-up.md
          - guides/troubleshooting.md
      - Automate:
          - guides/validate.md
          - guides/ci.md
          - guides/schedules.md
          - guides/prometheus.md
  - Concepts:
      - concepts/drills.md
      - concepts/verdicts.md
      - concepts/cluster-state.md
      - concepts/next-start.md
      - concepts/next-stop.md
      - concepts/timing.md
      - concepts/security.md
      - concepts/glossary.md
  - Products:
      - products.md
      - products/etcd.md
      - products/kafka.md
      - products/galera.md
      - products/nats.md
      - products/patroni.md
      - products/rabbitmq.md
      - products/redis.md
      - products/robustmq.md
      - products/vault.md
      - products/zookeeper.md
      - published-defects.md
  - Reference:
      - reference/commands.md
      - reference/exit-codes.md
      - reference/drills.md
      - reference/tasks.md
      - reference/checks.md
      - reference/inventory-variables.md
      - reference/audit-rules.md
      - reference/metrics.md
      - reference/settings.md
      - reference/exceptions.md
      - reference/judging.md
      - reference/state-comparison.md
      - reference/output.md
      - reference/clients.md
      - reference/ansible.md
      - measurements.md
      - compatibility.md
  - Extend:
      - extending/write-a-drill.md
      - extending/write-a-workload.md
      - extending/write-an-audit-rule.md
      - extending/write-a-description.md
      - extending/write-an-adapter.md
      - Reference for authors:
          - reference/audit-keys.md
          - reference/description-keys.md
          - reference/python.md
      - Work on raftfleet:
          - architecture.md
          - contributing.md
