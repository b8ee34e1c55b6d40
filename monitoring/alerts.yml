# Prometheus alerting rules: add this file to `rule_files`. The tests are in alerts_test.yml.
#
# An agent that stops has solved nothing, so its alerts must not resolve. Most alerts therefore have a recording rule, whose last line
# repeats its previous result while the agent is down:
#   - A stored state, such as a pause, is repeated while the branch is in `onceward:silent`.
#   - Any other state is repeated only if its alert was firing, by `onceward:kept_alert`. A stop therefore fires no alert about delays.
# The rules must stay in one group and in this order, and `evaluation_interval` must be less than five minutes.
groups:
  - name: onceward
    rules:
      # Branches whose metrics have stopped. After a week, or the server's retention, a branch is forgotten.
      - record: onceward:silent
        expr: |
          group by (instance) (last_over_time(onceward_build_info[7d]) or max_over_time(up{job="onceward"}[7d]) == 1)
            unless on (instance) (onceward_build_info or up{job="onceward"} == 1)

      # The textfile collector has metrics also while the agent is stopped.
      - record: onceward:kept_alert
        expr: |
          group without (alertstate) (ALERTS{alertname=~"Onceward.+", alertstate="firing"})
            and on (instance) (onceward:silent or onceward_held{reason="not_running"} == 1)

      - record: onceward:down
        expr: |
          onceward_held{reason="not_running"} == 1 or up{job="onceward"} == 0
          or onceward:down and ignoring (alertname, severity) onceward:kept_alert{alertname="OncewardDown"}
      - alert: OncewardDown
        expr: onceward:down
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: Onceward is not running"
          description: "Messages stay queued until the agent starts. On that host, run: systemctl status onceward"

      # A branch that pushes its metrics cannot report its own death.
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

      - record: onceward:held
        expr: |
          onceward_held{reason!="not_running"} == 1
          or onceward:held and ignoring (alertname, severity) onceward:kept_alert{alertname="OncewardHeld"}
      - alert: OncewardHeld
        expr: onceward:held
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: Onceward has stopped sending ({{ $labels.reason }})"
          description: "To see the cause, run on that host: onceward status"

      - record: onceward:not_taken_over
        expr: |
          (onceward_outbox_oldest_age_seconds > 300 or onceward_outbox_ok == 0) unless on (instance) onceward_held == 1
          or onceward:not_taken_over and ignoring (alertname, severity) onceward:kept_alert{alertname="OncewardNotTakenOver"}
      - alert: OncewardNotTakenOver
        expr: onceward:not_taken_over
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: messages are not being ingested from the outbox {{ $labels.source }}"
          description: "To see the cause, run on that host: onceward source list"

      # The branch's own `backlog_age` decides.
      - record: onceward:delayed
        expr: |
          (
            onceward_oldest_due_age_seconds
              and on (instance, destination) label_replace(onceward_problem{kind="LATE"}, "destination", "$1", "subject", "(.*)")
          )
            unless on (instance, destination) onceward_destination_paused == 1
            unless on (instance) onceward_held == 1
          or onceward:delayed and ignoring (alertname, severity) onceward:kept_alert{alertname="OncewardDelayed"}
      - alert: OncewardDelayed
        expr: onceward:delayed
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: a message for {{ $labels.destination }} has waited for {{ $value | humanizeDuration }}"
          description: "To see the cause, run on that host: onceward status {{ $labels.destination }}"

      - record: onceward:destination_closed
        expr: |
          onceward_destination_open == 0
            unless on (instance, destination) onceward_destination_paused == 1
            unless on (instance) onceward_held == 1
          or onceward:destination_closed and ignoring (alertname, severity) onceward:kept_alert{alertname="OncewardDestinationClosed"}
      - alert: OncewardDestinationClosed
        expr: onceward:destination_closed
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the destination {{ $labels.destination }} is unavailable"
          description: "The agent retries automatically. To retry now, run: onceward check {{ $labels.destination }}"

      - record: onceward:paused_long
        expr: |
          onceward_destination_paused == 1
          or onceward:paused_long and on (instance) onceward:silent
      - alert: OncewardPausedLong
        expr: onceward:paused_long
        for: 12h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.destination }} has been paused for 12 hours"
          description: "If the pause is no longer needed, run: onceward resume"

      - record: onceward:outcome_unknown
        expr: |
          onceward_messages{state="error"} > 0
          or onceward:outcome_unknown and on (instance) onceward:silent
      - alert: OncewardOutcomeUnknown
        expr: onceward:outcome_unknown
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value }} messages to {{ $labels.destination }} have an unknown outcome"
          description: "Check the vendor's send history, then run onceward settle. To list the messages: onceward queue --state ERROR"

      - record: onceward:needs_decision
        expr: |
          onceward_messages{state=~"held|parked"} > 0
          or onceward:needs_decision and on (instance) onceward:silent
      - alert: OncewardNeedsDecision
        expr: onceward:needs_decision
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value }} messages are {{ $labels.state }} and need attention"
          description: "List them with onceward queue --trouble, then run onceward release or onceward cancel"

      - record: onceward:rejections
        expr: |
          sum by (instance, destination) (increase(onceward_messages_finished_total{outcome="failed"}[30m]))
            / sum by (instance, destination) (increase(onceward_messages_finished_total{outcome=~"sent|failed"}[30m])) > 0.1
          and sum by (instance, destination) (increase(onceward_messages_finished_total{outcome=~"sent|failed"}[30m])) >= 20
          or onceward:rejections and ignoring (alertname, severity) onceward:kept_alert{alertname="OncewardRejections"}
      - alert: OncewardRejections
        expr: onceward:rejections
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.destination }} is rejecting {{ $value | humanizePercentage }} of all messages"
          description: "To see the reasons, run: onceward queue --state FAILED"

      - record: onceward:balance_low
        expr: |
          onceward_destination_balance_low == 1
          or onceward:balance_low and on (instance) onceward:silent
      - alert: OncewardBalanceLow
        expr: onceward:balance_low
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the balance of {{ $labels.destination }} is low"
          description: "Top up the vendor account. Sending stops when it is empty."

      - record: onceward:reports_stopped
        expr: |
          onceward_destination_reports_ok == 0
          or onceward:reports_stopped and ignoring (alertname, severity) onceward:kept_alert{alertname="OncewardReportsStopped"}
      - alert: OncewardReportsStopped
        expr: onceward:reports_stopped
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the delivery reports of {{ $labels.destination }} cannot be fetched"
          description: "Vendors keep reports for only a few days. To see the cause, run on that host: onceward status"

      - record: onceward:alert_hook_failing
        expr: |
          onceward_alert_hook_ok == 0
          or onceward:alert_hook_failing and ignoring (alertname, severity) onceward:kept_alert{alertname="OncewardAlertHookFailing"}
      - alert: OncewardAlertHookFailing
        expr: onceward:alert_hook_failing
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the alert {{ $labels.hook }} is failing"
          description: "The alerts are in the log. To see the cause, run on that host: onceward status"

      - record: onceward:event_webhook_failing
        expr: |
          onceward_event_webhook_ok == 0
          or onceward:event_webhook_failing and ignoring (alertname, severity) onceward:kept_alert{alertname="OncewardEventWebhookFailing"}
      - alert: OncewardEventWebhookFailing
        expr: onceward:event_webhook_failing
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: result events do not reach the application"
          description: "Sending continues. To see the cause, run on that host: onceward status"

      - record: onceward:thread_failing
        expr: |
          onceward_thread_ok == 0
          or onceward:thread_failing and ignoring (alertname, severity) onceward:kept_alert{alertname="OncewardThreadFailing"}
      - alert: OncewardThreadFailing
        expr: onceward:thread_failing
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the {{ $labels.thread }} thread failed"
          description: "Run onceward status on that machine to see the cause."

      # The branch's own `disk_free` decides.
      - record: onceward:disk_low
        expr: |
          onceward_disk_free_bytes and on (instance) onceward_problem{kind="DISK_LOW"}
          or onceward:disk_low and on (instance) onceward:silent
      - alert: OncewardDiskLow
        expr: onceward:disk_low
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: only {{ $value | humanize1024 }}B of disk space is free"
          description: "Sending stops below 64 MiB."

      # A server without any backup has no age, only the problem. It gets two days for its first one.
      - record: onceward:backup_old
        expr: |
          onceward_last_backup_age_seconds > 48 * 3600
            or on (instance) (
              onceward_problem{kind="BACKUP_MISSING"} and last_over_time(onceward_problem{kind="BACKUP_MISSING"}[5d] offset 2d)
            )
          or onceward:backup_old and on (instance) onceward:silent
      - alert: OncewardBackupOld
        expr: onceward:backup_old
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ if $labels.kind }}no backup has been made{{ else }}the last backup is {{ $value | humanizeDuration }} old{{ end }}"
          description: "To see the cause, run on that host: journalctl -u onceward-backup"

      - record: onceward:clock_wrong
        expr: |
          onceward_clock_trusted == 0
          or onceward:clock_wrong and ignoring (alertname, severity) onceward:kept_alert{alertname="OncewardClockWrong"}
      - alert: OncewardClockWrong
        expr: onceward:clock_wrong
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the clock may be wrong"
          description: "Scheduled messages, messages with a deadline and advertising are delayed. Enable time synchronisation."

      # These problems count the messages of a week, so only a rise is news.
      # A problem has no series at zero, so the other metrics show a rise after the earlier messages were handled.
      - record: onceward:messages_not_delivered
        expr: |
          onceward_problem{kind=~"REJECTED|UNDELIVERED|EXPIRED"}
            unless onceward_problem <= last_over_time(onceward_problem{kind=~"REJECTED|UNDELIVERED|EXPIRED"}[1d] offset 1h)
          or onceward_problem{kind="UNDELIVERED"} and on (instance) (
            onceward_messages_undelivered > min_over_time(onceward_messages_undelivered[1h])
              or onceward_messages_undelivered > last_over_time(onceward_messages_undelivered[1d] offset 1h)
          )
          or onceward_problem{kind="REJECTED"} and on (instance)
            onceward_messages_finished_total > last_over_time(onceward_messages_finished_total{outcome="failed"}[1d] offset 1h)
          or onceward_problem{kind="EXPIRED"} and on (instance)
            onceward_messages_finished_total > last_over_time(onceward_messages_finished_total{outcome="expired"}[1d] offset 1h)
          or onceward:messages_not_delivered and ignoring (alertname, severity) onceward:kept_alert{alertname="OncewardMessagesNotDelivered"}
      - alert: OncewardMessagesNotDelivered
        expr: onceward:messages_not_delivered
        labels: {severity: notice}
        annotations:
          summary: "{{ $labels.instance }}: more messages are {{ $labels.kind }}, {{ $value }} in the last 7 days"
          description: "To see what to do, run on that host: onceward status"

      # Every problem that no rule above covers, including the kinds of later releases. The alert has the problem's own severity.
      # OUTAGE_ENDED needs no action, and a closed destination explains why its balance and its opt-outs cannot be fetched.
      - record: onceward:problem
        expr: |
          onceward_problem{
            kind!~"NOT_RUNNING|NEEDS_ADOPT|INBOX_UNWRITABLE|OUTBOX_MOVED|DISK_FULL|DISK_LOW|THREAD_FAILED|CLOCK_UNTRUSTED|BACKUP_MISSING",
            kind!~"PAUSED|ACCOUNT_TROUBLE|DESTINATION_DOWN|LATE|BALANCE_LOW|REPORTS_FAILING|SOURCE_UNUSABLE",
            kind!~"UNKNOWN_OUTCOME|HELD|PARKED|REJECTED|UNDELIVERED|EXPIRED|ALERT_HOOK_FAILING|EVENT_WEBHOOK_FAILING|OUTAGE_ENDED"
          }
            unless onceward_problem{kind="SOURCE_DRIFT", severity="critical"}
            unless (
              onceward_problem{kind=~"BALANCE_UNKNOWN|VENDOR_OPT_OUTS_FAILING"}
                and on (instance, subject) label_replace(onceward:destination_closed, "subject", "$1", "destination", "(.*)")
            )
          or onceward:problem and ignoring (alertname, severity) onceward:kept_alert{alertname="OncewardProblem"}
      - alert: OncewardProblem
        expr: onceward:problem
        for: 15m
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.kind }}{{ with $labels.subject }} ({{ . }}){{ end }}"
          description: >-
            {{ if match "^JOB_(FAILED|OVERDUE)$" $labels.kind }}The job's queued messages still go, even if they were cancelled meanwhile.
            {{ end }}To see the cause and what to do, run on that host: onceward check
