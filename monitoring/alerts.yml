# Prometheus alerting rules: add this file to `rule_files`. The tests are in alerts_test.yml. Delay alerts are suppressed while an
# agent is down or has stopped sending, so that one cause fires one alert.
groups:
  - name: onceward
    rules:
      - alert: OncewardDown
        expr: onceward_held{reason="not_running"} == 1 or up{job="onceward"} == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: Onceward is not running"
          description: "Messages stay queued until the agent starts. On that host, run: systemctl status onceward"

      # A branch that pushes its metrics cannot report its own death. After a week, or the server's retention, a branch is forgotten.
      - alert: OncewardBranchVanished
        expr: group by (instance) (last_over_time(up{job="onceward"}[7d])) unless on (instance) up{job="onceward"}
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: no metrics are arriving"
          description: "The server is off or offline, or its Prometheus agent has stopped. Messages stay queued there."

      # Applies only when metrics are exported through node_exporter's textfile collector.
      - alert: OncewardMetricsOld
        expr: time() - node_textfile_mtime_seconds{file=~".*onceward.prom"} > 900
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the Onceward metrics file is stale"
          description: "The agent's state is unknown. On that host, check the job that runs: onceward metrics"

      - alert: OncewardHeld
        expr: onceward_held{reason!="not_running"} == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: Onceward has stopped sending ({{ $labels.reason }})"
          description: "To see the cause, run on that host: onceward status"

      - alert: OncewardNotTakenOver
        expr: (onceward_outbox_oldest_age_seconds > 300 or onceward_outbox_ok == 0) unless on (instance) onceward_held == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: messages are not being ingested from the outbox {{ $labels.source }}"
          description: "To see the cause, run on that host: onceward source list"

      - alert: OncewardDelayed
        expr: |
          onceward_oldest_due_age_seconds > 1800
            unless on (instance, destination) onceward_destination_paused == 1
            unless on (instance) onceward_held == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: a message for {{ $labels.destination }} has waited for {{ $value | humanizeDuration }}"
          description: "To see the cause, run on that host: onceward status {{ $labels.destination }}"

      - alert: OncewardDestinationClosed
        expr: |
          onceward_destination_open == 0
            unless on (instance, destination) onceward_destination_paused == 1
            unless on (instance) onceward_held == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the destination {{ $labels.destination }} is unavailable"
          description: "The agent retries automatically. To retry now, run: onceward check {{ $labels.destination }}"

      - alert: OncewardPausedLong
        expr: onceward_destination_paused == 1
        for: 12h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.destination }} has been paused for 12 hours"
          description: "If the pause is no longer needed, run: onceward resume"

      - alert: OncewardOutcomeUnknown
        expr: onceward_messages{state="error"} > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value }} messages to {{ $labels.destination }} have an unknown outcome"
          description: "Check the vendor's send history, then run onceward settle. To list the messages: onceward queue --state ERROR"

      - alert: OncewardNeedsDecision
        expr: onceward_messages{state=~"held|parked"} > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value }} messages are {{ $labels.state }} and need attention"
          description: "List them with onceward queue --trouble, then run onceward release or onceward cancel"

      - alert: OncewardRejections
        expr: |
          sum by (instance, destination) (increase(onceward_messages_finished_total{outcome="failed"}[30m]))
            / sum by (instance, destination) (increase(onceward_messages_finished_total{outcome=~"sent|failed"}[30m])) > 0.1
          and sum by (instance, destination) (increase(onceward_messages_finished_total{outcome=~"sent|failed"}[30m])) >= 20
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.destination }} is rejecting {{ $value | humanizePercentage }} of all messages"
          description: "To see the reasons, run: onceward queue --state FAILED"

      - alert: OncewardBalanceLow
        expr: onceward_destination_balance_low == 1
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the balance of {{ $labels.destination }} is low"
          description: "Top up the vendor account. Sending stops when it is empty."

      - alert: OncewardReportsStopped
        expr: onceward_destination_reports_ok == 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the delivery reports of {{ $labels.destination }} cannot be fetched"
          description: "Vendors keep reports for only a few days. To see the cause, run on that host: onceward status"

      - alert: OncewardAlertHookFailing
        expr: onceward_alert_hook_ok == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the alert {{ $labels.hook }} is failing"
          description: "The alerts are in the log. To see the cause, run on that host: onceward status"

      - alert: OncewardEventWebhookFailing
        expr: onceward_event_webhook_ok == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: result events do not reach the application"
          description: "Sending continues. To see the cause, run on that host: onceward status"

      - alert: OncewardThreadFailing
        expr: onceward_thread_ok == 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the {{ $labels.thread }} thread failed"
          description: "Run onceward status on that machine to see the cause."

      - alert: OncewardDiskLow
        expr: onceward_disk_free_bytes < 256 * 1024 * 1024
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: only {{ $value | humanize1024 }}B of disk space is free"
          description: "Sending stops below 64 MiB."

      - alert: OncewardBackupOld
        # A server without any backup has no age, only the problem. It gets two days for its first one.
        expr: |
          onceward_last_backup_age_seconds > 48 * 3600
            or on (instance) (
              onceward_problem{kind="BACKUP_MISSING"} and last_over_time(onceward_problem{kind="BACKUP_MISSING"}[5d] offset 2d)
            )
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ if $labels.kind }}no backup has been made{{ else }}the last backup is {{ $value | humanizeDuration }} old{{ end }}"
          description: "To see the cause, run on that host: journalctl -u onceward-backup"

      - alert: OncewardClockWrong
        expr: onceward_clock_trusted == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the clock may be wrong"
          description: "Scheduled messages, messages with a deadline and advertising are delayed. Enable time synchronisation."

      # These problems count the messages of a week, so only a rise is news.
      - alert: OncewardMessagesNotDelivered
        expr: |
          onceward_problem{kind=~"REJECTED|UNDELIVERED|EXPIRED"}
            unless onceward_problem <= last_over_time(onceward_problem{kind=~"REJECTED|UNDELIVERED|EXPIRED"}[1d] offset 1h)
        labels: {severity: notice}
        annotations:
          summary: "{{ $labels.instance }}: more messages are {{ $labels.kind }}, {{ $value }} in the last 7 days"
          description: "To see what to do, run on that host: onceward status"

      # Every problem that no rule above covers, including the kinds of later releases. The alert has the problem's own severity.
      - alert: OncewardProblem
        expr: |
          onceward_problem{
            kind!~"NOT_RUNNING|NEEDS_ADOPT|INBOX_UNWRITABLE|OUTBOX_MOVED|DISK_FULL|DISK_LOW|THREAD_FAILED|CLOCK_UNTRUSTED|BACKUP_MISSING",
            kind!~"PAUSED|ACCOUNT_TROUBLE|DESTINATION_DOWN|LATE|BALANCE_LOW|REPORTS_FAILING|SOURCE_UNUSABLE",
            kind!~"UNKNOWN_OUTCOME|HELD|PARKED|REJECTED|UNDELIVERED|EXPIRED|ALERT_HOOK_FAILING|EVENT_WEBHOOK_FAILING"
          } unless onceward_problem{kind="SOURCE_DRIFT", severity="critical"}
        for: 15m
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.kind }}{{ with $labels.subject }} ({{ . }}){{ end }}"
          description: "To see the cause and what to do, run on that host: onceward check"
