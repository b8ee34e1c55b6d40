# promtool test rules alerts_test.yml
rule_files: [alerts.yml]
evaluation_interval: 1m

tests:
  - name: a paused destination with a backlog fires no alert
    interval: 1m
    input_series:
      - {series: 'onceward_held{instance="a", reason="not_running"}', values: 0x120}
      - {series: 'onceward_held{instance="a", reason="adopt"}', values: 0x120}
      - {series: 'onceward_destination_open{instance="a", destination="d"}', values: 0x120}
      - {series: 'onceward_destination_paused{instance="a", destination="d"}', values: 1x120}
      - {series: 'onceward_oldest_due_age_seconds{instance="a", destination="d"}', values: 0+60x120}
      - {series: 'onceward_outbox_ok{instance="a", source="outbox"}', values: 1x120}
      - {series: 'onceward_messages{instance="a", destination="d", state="error"}', values: 0x120}
    alert_rule_test:
      - {alertname: OncewardDown, eval_time: 2h}
      - {alertname: OncewardHeld, eval_time: 2h}
      - {alertname: OncewardNotTakenOver, eval_time: 2h}
      - {alertname: OncewardDelayed, eval_time: 2h}
      - {alertname: OncewardDestinationClosed, eval_time: 2h}
      - {alertname: OncewardOutcomeUnknown, eval_time: 2h}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertstate="firing"}) or vector(0)', eval_time: 2h, exp_samples: [{labels: '{}', value: 0}]}
      - {expr: 'count(ALERTS{alertstate="pending"})', eval_time: 2h, exp_samples: [{labels: '{}', value: 1}]} # PausedLong

  - name: an agent that is down fires exactly one alert
    interval: 1m
    input_series:
      - {series: 'onceward_held{instance="a", reason="not_running"}', values: 1x120}
      - {series: 'onceward_destination_open{instance="a", destination="d"}', values: 0x120}
      - {series: 'onceward_oldest_due_age_seconds{instance="a", destination="d"}', values: 7200x120}
      - {series: 'onceward_outbox_oldest_age_seconds{instance="a", source="outbox"}', values: 7200x120}
      - {series: 'up{instance="b", job="onceward"}', values: 0x120}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 1h
        exp_samples:
          - {labels: '{alertname="OncewardDown", instance="a"}', value: 1}
          - {labels: '{alertname="OncewardDown", instance="b"}', value: 1}

  - name: each problem fires its alert
    interval: 1m
    input_series:
      - {series: 'node_textfile_mtime_seconds{instance="old", file="/var/lib/prometheus/node-exporter/onceward.prom"}', values: 0x900}
      - {series: 'onceward_held{instance="copy", reason="adopt"}', values: 1x900}
      - {series: 'onceward_outbox_ok{instance="locked", source="shop"}', values: 0x900}
      - {series: 'onceward_outbox_oldest_age_seconds{instance="stuck", source="shop"}', values: 0+60x900}
      - {series: 'onceward_oldest_due_age_seconds{instance="slow", destination="d"}', values: 0+60x900}
      - {series: 'onceward_destination_open{instance="closed", destination="d"}', values: 0x900}
      - {series: 'onceward_destination_paused{instance="paused", destination="d"}', values: 1x900}
      - {series: 'onceward_messages{instance="a", destination="d", state="error"}', values: 2x900}
      - {series: 'onceward_messages{instance="a", destination="OTHER", state="parked"}', values: 1x900}
      - {series: 'onceward_messages_finished_total{instance="refused", destination="d", outcome="failed"}', values: 0+1x900}
      - {series: 'onceward_messages_finished_total{instance="refused", destination="d", outcome="sent"}', values: 0+4x900}
      - {series: 'onceward_messages_finished_total{instance="few", destination="d", outcome="failed"}', values: 0x890 1x10}
      - {series: 'onceward_messages_finished_total{instance="few", destination="d", outcome="sent"}', values: 0x900}
      - {series: 'onceward_destination_reports_ok{instance="a", destination="d"}', values: 0x900}
      - {series: 'onceward_destination_balance_low{instance="a", destination="d"}', values: 1x900}
      - {series: 'onceward_disk_free_bytes{instance="full"}', values: 1000x900}
      - {series: 'onceward_event_webhook_ok{instance="a"}', values: 0x900}
      - {series: 'onceward_clock_trusted{instance="clock"}', values: 0x900}
      - {series: 'onceward_last_backup_age_seconds{instance="a"}', values: 200000x900}
    alert_rule_test:
      - alertname: OncewardDelayed
        eval_time: 40m
        exp_alerts:
          - exp_labels: {severity: critical, instance: slow, destination: d}
            exp_annotations:
              summary: "slow: a message for d has waited for 40m 0s"
              description: "To see the cause, run on that host: onceward status d"
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 15h
        exp_samples:
          - {labels: '{alertname="OncewardMetricsOld", instance="old"}', value: 1}
          - {labels: '{alertname="OncewardHeld", instance="copy"}', value: 1}
          - {labels: '{alertname="OncewardNotTakenOver", instance="locked"}', value: 1}
          - {labels: '{alertname="OncewardNotTakenOver", instance="stuck"}', value: 1}
          - {labels: '{alertname="OncewardDelayed", instance="slow"}', value: 1}
          - {labels: '{alertname="OncewardDestinationClosed", instance="closed"}', value: 1}
          - {labels: '{alertname="OncewardPausedLong", instance="paused"}', value: 1}
          - {labels: '{alertname="OncewardOutcomeUnknown", instance="a"}', value: 1}
          - {labels: '{alertname="OncewardNeedsDecision", instance="a"}', value: 1}
          - {labels: '{alertname="OncewardRejections", instance="refused"}', value: 1}
          - {labels: '{alertname="OncewardReportsStopped", instance="a"}', value: 1}
          - {labels: '{alertname="OncewardBalanceLow", instance="a"}', value: 1}
          - {labels: '{alertname="OncewardDiskLow", instance="full"}', value: 1}
          - {labels: '{alertname="OncewardEventWebhookFailing", instance="a"}', value: 1}
          - {labels: '{alertname="OncewardClockWrong", instance="clock"}', value: 1}
          - {labels: '{alertname="OncewardBackupOld", instance="a"}', value: 1}

  - name: a branch that stops pushing fires one alert until it returns
    interval: 1m
    input_series:
      - {series: 'up{instance="a", job="onceward"}', values: 1x10 _x230 1x60}
      - {series: 'up{instance="b", job="onceward"}', values: 1x300}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertstate="firing"}) or vector(0)', eval_time: 20m, exp_samples: [{labels: '{}', value: 0}]}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 3h
        exp_samples:
          - {labels: '{alertname="OncewardBranchVanished", instance="a"}', value: 1}
      - {expr: 'count(ALERTS{alertstate="firing"}) or vector(0)', eval_time: 5h, exp_samples: [{labels: '{}', value: 0}]}

  - name: a problem without a rule of its own fires with its severity, even if its kind is unknown
    interval: 1m
    input_series:
      - {series: 'onceward_problem{instance="a", kind="OPT_OUTS_INVALID", subject="recipient", severity="critical"}', values: 1x30}
      - {series: 'onceward_problem{instance="a", kind="SETTINGS_INVALID", severity="warning"}', values: 1x30}
      - {series: 'onceward_problem{instance="a", kind="CRASHED", severity="notice"}', values: 1x30}
      - {series: 'onceward_problem{instance="a", kind="OF_A_LATER_RELEASE", severity="warning"}', values: 1x30}
      - {series: 'onceward_problem{instance="a", kind="SOURCE_DRIFT", subject="shop", severity="warning"}', values: 1x30}
      - {series: 'onceward_problem{instance="a", kind="THROTTLED", subject="d", severity="warning"}', values: _x15 1x5 stale}
      - {series: 'onceward_problem{instance="b", kind="SOURCE_DRIFT", subject="shop", severity="critical"}', values: 1x30}
      - {series: 'onceward_outbox_ok{instance="b", source="shop"}', values: 0x30}
      - {series: 'onceward_problem{instance="c", kind="NOT_RUNNING", severity="critical"}', values: 1x30}
      - {series: 'onceward_held{instance="c", reason="not_running"}', values: 1x30}
    promql_expr_test:
      - expr: count by (alertname, instance, kind, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="OncewardProblem", instance="a", kind="OPT_OUTS_INVALID", severity="critical"}', value: 1}
          - {labels: '{alertname="OncewardProblem", instance="a", kind="SETTINGS_INVALID", severity="warning"}', value: 1}
          - {labels: '{alertname="OncewardProblem", instance="a", kind="CRASHED", severity="notice"}', value: 1}
          - {labels: '{alertname="OncewardProblem", instance="a", kind="OF_A_LATER_RELEASE", severity="warning"}', value: 1}
          - {labels: '{alertname="OncewardProblem", instance="a", kind="SOURCE_DRIFT", severity="warning"}', value: 1}
          - {labels: '{alertname="OncewardNotTakenOver", instance="b", severity="critical"}', value: 1}
          - {labels: '{alertname="OncewardDown", instance="c", severity="critical"}', value: 1}

  - name: messages that were not delivered fire for an hour after their number has risen
    interval: 1m
    input_series:
      - {series: 'onceward_problem{instance="a", kind="EXPIRED", severity="warning"}', values: 2x120 3x120}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="OncewardMessagesNotDelivered"})', eval_time: 30m, exp_samples: [{labels: '{}', value: 1}]}
      - {expr: 'count(ALERTS) or vector(0)', eval_time: 90m, exp_samples: [{labels: '{}', value: 0}]}
      - {expr: 'count(ALERTS{alertname="OncewardMessagesNotDelivered"})', eval_time: 150m, exp_samples: [{labels: '{}', value: 1}]}
      - {expr: 'count(ALERTS) or vector(0)', eval_time: 4h, exp_samples: [{labels: '{}', value: 0}]}

  - name: a server that has never had a backup fires after two days
    interval: 5m
    input_series:
      - {series: 'onceward_problem{instance="never", kind="BACKUP_MISSING", severity="notice"}', values: 1x600}
      - {series: 'onceward_problem{instance="new", kind="BACKUP_MISSING", severity="notice"}', values: _x300 1x300}
      - {series: 'onceward_problem{instance="stopped", kind="BACKUP_MISSING", severity="notice"}', values: 1x600}
      - {series: 'onceward_last_backup_age_seconds{instance="stopped"}', values: 259200x600}
    alert_rule_test:
      - alertname: OncewardBackupOld
        eval_time: 50h
        exp_alerts:
          - exp_labels: {severity: warning, instance: never, kind: BACKUP_MISSING}
            exp_annotations:
              summary: "never: no backup has been made"
              description: "To see the cause, run on that host: journalctl -u onceward-backup"
          - exp_labels: {severity: warning, instance: stopped}
            exp_annotations:
              summary: "stopped: the last backup is 3d 0h 0m 0s old"
              description: "To see the cause, run on that host: journalctl -u onceward-backup"
