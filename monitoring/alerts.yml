# Alerts for Prometheus, in `rule_files`. Their tests are in alerts_test.yml.
# One cause gives one alert: while an agent is down or held, its late messages say nothing new.
groups:
  - name: onceward
    rules:
      - alert: OncewardDown
        expr: onceward_held{reason="not_running"} == 1 or up{job="onceward"} == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: Onceward is not running"
          description: "Its messages wait. On that machine: systemctl status onceward"

      # Only where a file is written for node_exporter.
      - alert: OncewardMetricsOld
        expr: time() - node_textfile_mtime_seconds{file=~".*onceward.prom"} > 900
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the metrics of Onceward are not written any more"
          description: "Nobody knows how it is. On that machine: onceward metrics"

      - alert: OncewardHeld
        expr: onceward_held{reason!="not_running"} == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: Onceward sends nothing ({{ $labels.reason }})"
          description: "On that machine, this says why and what to do: onceward status"

      - alert: OncewardNotTakenOver
        expr: (onceward_outbox_oldest_age_seconds > 300 or onceward_outbox_ok == 0) unless on (instance) onceward_held == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: messages stay in the outbox {{ $labels.source }}"
          description: "On that machine, this says why: onceward source list"

      - alert: OncewardDelayed
        expr: |
          onceward_oldest_due_age_seconds > 1800
            unless on (instance, destination) onceward_destination_paused == 1
            unless on (instance) onceward_held == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: a message for {{ $labels.destination }} has waited for {{ $value | humanizeDuration }}"
          description: "On that machine, this says why: onceward status {{ $labels.destination }}"

      - alert: OncewardDestinationClosed
        expr: |
          onceward_destination_open == 0
            unless on (instance, destination) onceward_destination_paused == 1
            unless on (instance) onceward_held == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: nothing can be sent to {{ $labels.destination }}"
          description: "It is tried again by itself. To try at once: onceward check {{ $labels.destination }}"

      - alert: OncewardPausedLong
        expr: onceward_destination_paused == 1
        for: 12h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.destination }} has been paused for half a day"
          description: "Was it forgotten? onceward resume"

      - alert: OncewardOutcomeUnknown
        expr: onceward_messages{state="error"} > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: nobody knows whether {{ $value }} messages were sent to {{ $labels.destination }}"
          description: "Ask the vendor, then use onceward settle. The list: onceward queue --state ERROR"

      - alert: OncewardNeedsDecision
        expr: onceward_messages{state=~"held|parked"} > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value }} messages are {{ $labels.state }} until somebody decides"
          description: "The list: onceward queue --trouble. Then onceward release or onceward cancel"

      - alert: OncewardRejections
        expr: |
          sum by (instance, destination) (increase(onceward_messages_finished_total{outcome="failed"}[30m]))
            / sum by (instance, destination) (increase(onceward_messages_finished_total{outcome=~"sent|failed"}[30m])) > 0.1
          and sum by (instance, destination) (increase(onceward_messages_finished_total{outcome=~"sent|failed"}[30m])) >= 20
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.destination }} refuses {{ $value | humanizePercentage }} of all messages"
          description: "The list, with reasons: onceward queue --state FAILED"

      - alert: OncewardReportsStopped
        expr: onceward_destination_reports_ok == 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the delivery reports of {{ $labels.destination }} cannot be fetched"
          description: "Vendors keep them for some days only. On that machine, this says why: onceward status"

      - alert: OncewardAlertHookFailing
        expr: onceward_alert_hook_ok == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the alert {{ $labels.hook }} is failing"
          description: "The alerts are in the log. On that machine, this says why: onceward status"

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
          summary: "{{ $labels.instance }}: only {{ $value | humanize1024 }}B are free"
          description: "Below 64 MiB nothing is sent."

      - alert: OncewardClockWrong
        expr: onceward_clock_trusted == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the clock may be wrong"
          description: "What depends on the time of day waits. Turn on time synchronisation."
