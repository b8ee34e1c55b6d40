# Prometheus in agent mode on a branch server. It scrapes Onceward on loopback and pushes the metrics to the head office, so the branch
# needs no open port. README.md in this folder explains the setup. Change the lines marked CHANGE.
global:
  scrape_interval: 1m

scrape_configs:
  - job_name: onceward
    authorization:
      credentials_file: /etc/prometheus/onceward.token # the metrics token, which can read nothing else
    static_configs:
      - targets: ["127.0.0.1:7780"]
        labels:
          instance: branch-01 # CHANGE: the rules and the dashboard tell branches apart by this name

remote_write:
  - url: https://prometheus.example.com/api/v1/write # CHANGE
    basic_auth:
      username: branch-01 # CHANGE
      password_file: /etc/prometheus/head-office.password
