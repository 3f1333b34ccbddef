# A Prometheus configuration that scrapes Stadion on the same host. See docs/guides/monitoring.md.
global:
  scrape_interval: 15s
scrape_configs:
  - job_name: stadion
    static_configs:
      # The default of --metrics-port.
      - targets: ["127.0.0.1:9743"]
