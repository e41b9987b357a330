# Scrape configuration for ops/alerts.yml and ops/dashboard.json. Replace n1 to n3 with your nodes, or use service
# discovery. Delete a node's target when you remove it from the cluster, or it will be reported as not ready. With a
# scrape interval above 15s, raise the `for:` of EngageShardWithoutOwner. The rules support up to one minute.
global:
  scrape_interval: 5s
  evaluation_interval: 5s

rule_files: [alerts.yml]

scrape_configs:
  - job_name: engage
    static_configs:
      - targets: ["n1:7400", "n2:7400", "n3:7400"]
