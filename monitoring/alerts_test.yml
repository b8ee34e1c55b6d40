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
      - {series: 'onceward_problem{instance="a", kind="LATE", subject="d", severity="warning"}', values: _x31 1x90}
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
      - {series: 'onceward_problem{instance="slow", kind="LATE", subject="d", severity="warning"}', values: _x31 1x870}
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
      - {series: 'onceward_problem{instance="full", kind="DISK_LOW", severity="warning"}', values: 1x900}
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

  - name: alerts outlast a stop of ten minutes, and resolve as soon as their problems are solved
    interval: 1m
    input_series:
      - {series: 'up{instance="a", job="onceward"}', values: 1x69 0x9 1x20}
      - {series: 'onceward_messages{instance="a", destination="d", state="error"}', values: 2x69 stale _x9 2x9 0}
      - {series: 'onceward_messages{instance="a", destination="d", state="held"}', values: 1x69 stale _x9 1x9 0}
      - {series: 'onceward_destination_open{instance="a", destination="d"}', values: 0x69 stale _x9 0x9 1}
      - {series: 'onceward_destination_reports_ok{instance="a", destination="d"}', values: 0x69 stale _x9 0x9 1}
      - {series: 'onceward_destination_balance_low{instance="a", destination="d"}', values: 1x69 stale _x9 1x9 0}
      - {series: 'onceward_outbox_ok{instance="a", source="shop"}', values: 0x69 stale _x9 0x9 1}
      - {series: 'onceward_alert_hook_ok{instance="a", hook="webhook"}', values: 0x69 stale _x9 0x9 1}
      - {series: 'onceward_event_webhook_ok{instance="a"}', values: 0x69 stale _x9 0x9 1}
      - {series: 'onceward_clock_trusted{instance="a"}', values: 0x69 stale _x9 0x9 1}
      - {series: 'onceward_last_backup_age_seconds{instance="a"}', values: 200000x69 stale _x9 200000x9 0}
      - {series: 'onceward_problem{instance="a", kind="JOB_FAILED", subject="ready", severity="warning"}', values: 1x69 stale _x9 1x9 stale}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 69m, exp_samples: [{labels: '{}', value: 11}]}
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 70m, exp_samples: [{labels: '{}', value: 11}]}
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 79m, exp_samples: [{labels: '{}', value: 12}]}
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 80m, exp_samples: [{labels: '{}', value: 11}]}
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 89m, exp_samples: [{labels: '{}', value: 11}]}
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 90m, exp_samples: []}

  - name: a stop neither revives a solved problem nor makes a brief one fire
    interval: 1m
    input_series:
      - {series: 'up{instance="a", job="onceward"}', values: 1x30 0x60}
      - {series: 'onceward_messages{instance="a", destination="d", state="error"}', values: 1x29 0 stale}
      - {series: 'onceward_problem{instance="a", kind="JOB_FAILED", subject="ready", severity="warning"}', values: 1x29 stale}
      - {series: 'onceward_destination_open{instance="a", destination="d"}', values: 1x28 0 0 stale}
      - {series: 'onceward_problem{instance="a", kind="THROTTLED", subject="d", severity="warning"}', values: _x29 1 1 stale}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 80m
        exp_samples:
          - {labels: '{alertname="OncewardDown"}', value: 1}

  - name: a stop does not restart the twelve hours of a pause
    interval: 1m
    input_series:
      - {series: 'up{instance="a", job="onceward"}', values: 1x599 0 0 1x130}
      - {series: 'onceward_destination_paused{instance="a", destination="d"}', values: 1x599 stale _ 1x130}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 721m
        exp_samples:
          - {labels: '{alertname="OncewardPausedLong"}', value: 1}

  - name: with the textfile collector, a stopped agent keeps an outage's alert, and a settled message resolves
    interval: 1m
    input_series:
      - {series: 'onceward_build_info{instance="a"}', values: 1x60}
      - {series: 'onceward_held{instance="a", reason="not_running"}', values: 0x29 1x30}
      - {series: 'onceward_destination_open{instance="a", destination="d"}', values: 0x60}
      - {series: 'onceward_messages{instance="a", destination="d", state="error"}', values: 1x39 0x20}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="OncewardDown"}', value: 1}
          - {labels: '{alertname="OncewardDestinationClosed"}', value: 1}

  - name: three failures fire although five earlier ones were handled
    interval: 1m
    input_series:
      - {series: 'onceward_problem{instance="a", kind="UNDELIVERED", severity="warning"}', values: 5x119 stale _x89 3x90}
      - {series: 'onceward_messages_undelivered{instance="a", destination="d"}', values: 5x119 0x89 3x90}
      - {series: 'onceward_problem{instance="a", kind="REJECTED", severity="warning"}', values: 5x119 stale _x89 3x90}
      - {series: 'onceward_messages_finished_total{instance="a", destination="d", outcome="failed"}', values: 5x209 8x90}
      - {series: 'onceward_problem{instance="a", kind="EXPIRED", severity="warning"}', values: 5x119 stale _x89 3x90}
      - {series: 'onceward_messages_finished_total{instance="a", destination="d", outcome="expired"}', values: 5x209 8x90}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 200m, exp_samples: []}
      - expr: count by (alertname, kind) (ALERTS{alertstate="firing"})
        eval_time: 215m
        exp_samples:
          - {labels: '{alertname="OncewardMessagesNotDelivered", kind="UNDELIVERED"}', value: 1}
          - {labels: '{alertname="OncewardMessagesNotDelivered", kind="REJECTED"}', value: 1}
          - {labels: '{alertname="OncewardMessagesNotDelivered", kind="EXPIRED"}', value: 1}
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 280m, exp_samples: []}

  - name: a branch's own thresholds decide
    interval: 1m
    input_series:
      - {series: 'onceward_disk_free_bytes{instance="strict"}', values: 5000000000x20}
      - {series: 'onceward_problem{instance="strict", kind="DISK_LOW", severity="warning"}', values: 1x20}
      - {series: 'onceward_oldest_due_age_seconds{instance="strict", destination="d"}', values: 400x20}
      - {series: 'onceward_problem{instance="strict", kind="LATE", subject="d", severity="warning"}', values: 1x20}
      - {series: 'onceward_build_info{instance="lax", version="0.10.0"}', values: 1x20}
      - {series: 'onceward_disk_free_bytes{instance="lax"}', values: 200000000x20}
      - {series: 'onceward_oldest_due_age_seconds{instance="lax", destination="d"}', values: 4000x20}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="OncewardDiskLow", instance="strict"}', value: 1}
          - {labels: '{alertname="OncewardDelayed", instance="strict"}', value: 1}

  - name: an outage fires no alert about its side effects or its end
    interval: 1m
    input_series:
      - {series: 'onceward_destination_open{instance="a", destination="d"}', values: 0x30}
      - {series: 'onceward_problem{instance="a", kind="BALANCE_UNKNOWN", subject="d", severity="warning"}', values: 1x30}
      - {series: 'onceward_problem{instance="a", kind="VENDOR_OPT_OUTS_FAILING", subject="d", severity="warning"}', values: 1x30}
      - {series: 'onceward_destination_open{instance="a", destination="e"}', values: 1x30}
      - {series: 'onceward_problem{instance="a", kind="BALANCE_UNKNOWN", subject="e", severity="warning"}', values: 1x30}
      - {series: 'onceward_problem{instance="a", kind="OUTAGE_ENDED", severity="warning"}', values: 1x30}
    promql_expr_test:
      - expr: count by (alertname, subject) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="OncewardDestinationClosed"}', value: 1}
          - {labels: '{alertname="OncewardProblem", subject="e"}', value: 1}

  - name: only a failed or overdue job says that its messages still go
    interval: 1m
    input_series:
      - {series: 'onceward_problem{instance="a", kind="JOB_OVERDUE", subject="visits", severity="warning"}', values: 1x20}
      - {series: 'onceward_problem{instance="a", kind="JOB_GAP", subject="ready", severity="warning"}', values: 1x20}
    alert_rule_test:
      - eval_time: 20m
        alertname: OncewardProblem
        exp_alerts:
          - exp_labels: {instance: a, kind: JOB_OVERDUE, subject: visits, severity: warning}
            exp_annotations:
              summary: "a: JOB_OVERDUE (visits)"
              description: >-
                The job's queued messages still go, even if they were cancelled meanwhile.
                To see the cause and what to do, run on that host: onceward check
          - exp_labels: {instance: a, kind: JOB_GAP, subject: ready, severity: warning}
            exp_annotations:
              summary: "a: JOB_GAP (ready)"
              description: "To see the cause and what to do, run on that host: onceward check"
