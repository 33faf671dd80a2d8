# Alerts for a Stormo cluster. `stormo doctor` says for each of them what to do; docs/operations explains it.
groups:
  - name: stormo
    rules:
      - alert: StormoDataUnavailable
        expr: max by (kind) (stormo_cluster_problems{severity="down"}) > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: Some data cannot be read or written ({{ $labels.kind }}).
          action: Run `stormo doctor`.

      - alert: StormoNoGatewayWorks
        # The first line keeps it quiet where no gateway is scraped, and firing where service discovery has removed the dead ones.
        expr: >-
          count(max_over_time(up{job="stormo"}[1h]))
          unless count(up{job="stormo"} == 1 unless on (job, instance) stormo_cluster_problems{kind="gateway_cut_off"} > 0)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No gateway answers, or those that answer reach no node.
          action: Run `stormo status`. If the nodes work, read the gateways' logs.

      - alert: StormoNeedsAction
        expr: max by (kind) (stormo_cluster_problems{severity="degraded"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The cluster works, but something needs action ({{ $labels.kind }}).
          action: Run `stormo doctor`.

      - alert: StormoGatewayDown
        expr: up{job="stormo"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The gateway {{ $labels.instance }} does not answer.
          action: Look at its log. Nothing can be said about the cluster while all gateways are down.

      - alert: StormoAgentDown
        expr: up{job="stormo-agents"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The agent or node {{ $labels.instance }} does not answer.
          action: Read its log (`journalctl -u 'stormo-*'`).

      - alert: StormoCertificateExpires
        expr: stormo_certificate_valid_seconds < 21 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: A certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}.
          action: Run `stormo cert renew` and copy the files there; no restart is needed.

      - alert: StormoTokenExpires
        expr: min(stormo_token_valid_seconds) < 7 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: A token expires in {{ $value | humanizeDuration }}.
          action: Run `stormo doctor`, which names it, and then `stormo token rotate`.

      - alert: StormoRequestsSlow
        expr: >-
          histogram_quantile(0.99, sum by (operation, le)
          (rate(stormo_node_request_duration_seconds_bucket{operation!="replica"}[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: One of 100 {{ $labels.operation }} requests takes longer than {{ $value | humanizeDuration }}.
          action: Run `stormo trace` to see where the time goes.

      - alert: StormoDiskSyncSlow
        expr: >-
          rate(stormo_node_storage_journal_sync_seconds_total[5m])
          / (rate(stormo_node_storage_journal_syncs_total[5m]) > 0) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The disk of {{ $labels.node }} takes {{ $value | humanizeDuration }} for a sync, which every write waits for.
          action: Move other work away from this disk.

      - alert: StormoMergesFail
        expr: max by (node) (increase(stormo_node_storage_merge_failures_total[10m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Merges keep failing on {{ $labels.node }}, which will stop its writes of keys.
          action: Run `stormo doctor`, and check the node's disk for free space and errors.

      - alert: StormoDiskFullSoon
        expr: predict_linear(stormo_node_storage_disk_free_bytes[6h], 2 * 86400) < 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: The disk of {{ $labels.node }} will be full within two days.
          action: Shorten the retention of topics, or add nodes.

      - alert: StormoOutcomesUnknown
        # Every gateway reports the same counter of each node.
        expr: max by (node) (rate(stormo_node_outcomes_unknown_total[5m])) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Clients of {{ $labels.node }} do not learn whether their writes were done.
          action: Run `stormo wire ping --all` and `stormo doctor`.

      - alert: StormoGroupBehind
        expr: max by (group) (stormo_group_lag_seconds) > 300
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The consumer group {{ or $labels.group "(unnamed)" }} is {{ $value | humanizeDuration }} behind.
          action: Look whether its members run (`stormo group describe`), and add some.

      - alert: StormoListingIncomplete
        expr: max without (instance, job) (stormo_listing_complete) == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: No gateway has the numbers of all groups and queues, so their alerts may not fire.
          action: Run `stormo status` to find the late or missing primaries.

      - alert: StormoQueueBehind
        expr: max by (queue) (stormo_queue_oldest_ready_age_seconds) > 300
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A message of queue {{ or $labels.queue "(unnamed)" }} has waited {{ $value | humanizeDuration }}.
          action: Check that its workers run (`stormo queue show`), and add some.

      - alert: StormoQueueWithoutWorker
        expr: max by (queue) (stormo_queue_unattended) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Messages wait in queue {{ or $labels.queue "(unnamed)" }}, which has no worker.
          action: Start a worker, or pause the queue.

      - alert: StormoQueueNearRetention
        expr: max by (queue) (stormo_queue_retention_used_ratio) > 0.75
        labels: {severity: warning}
        annotations:
          summary: Retention will soon delete waiting messages of queue {{ or $labels.queue "(unnamed)" }}.
          action: Add workers, or keep records longer (`stormo topic alter`).

      - alert: StormoReaderHoldsRecords
        expr: sum(stormo_node_partitions_held_back) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A queue or a consumer group keeps records that are over seven days old.
          action: "`stormo status` names it, and the command that deletes it."

      - alert: StormoQueueLostRecords
        # Without a token the sample is a sum, which falls when a queue is deleted. `increase` would take that for a rise.
        expr: max by (queue) (stormo_queue_lost_records_total - min_over_time(stormo_queue_lost_records_total[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: Retention has deleted unsettled records of queue {{ or $labels.queue "(unnamed)" }}.
          action: Add workers, or keep records longer (`stormo topic alter`).

      - alert: StormoQueueDeadLetters
        expr: max by (queue) (stormo_queue_dead_letters_total - min_over_time(stormo_queue_dead_letters_total[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: Queue {{ or $labels.queue "(unnamed)" }} has sent messages to its dead-letter topic.
          action: Read their reasons (`stormo queue peek`), fix the cause, and run `stormo queue redrive`.

      - alert: StormoClocksLeapt
        expr: max(stormo_node_clock_leap_seconds) > 0
        labels: {severity: critical}
        annotations:
          summary: The clocks of most hosts have leapt ahead, and dated timers will follow them.
          action: Set them right at once, or run `stormo clock confirm` if they are.

      - alert: StormoClockDiffers
        expr: max by (node) (stormo_node_clock_correction_seconds) > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The clock of {{ $labels.node }} differs from the cluster's time.
          action: Set it right (NTP). If it is right, `stormo status` names the way out.

      - alert: StormoGatewayErrors
        expr: >-
          sum by (instance) (rate(stormo_gateway_request_duration_seconds_count{status=~"5.."}[5m]))
          / sum by (instance) (rate(stormo_gateway_request_duration_seconds_count[5m])) > 0.05
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The gateway {{ $labels.instance }} answers {{ $value | humanizePercentage }} of all requests with an error.
          action: Its log has each of them with its reason.
