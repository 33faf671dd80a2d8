/// What the cluster client of gateways and agents counts.
package enum ClientMetrics {
    /// The metrics of clients.
    package static let metrics = StatisticMetrics(prefix: "stormo_", descriptions: descriptions)

    static let descriptions: [String: String] = [
        "client_operations_total": "Operations asked of the cluster.",
        "client_retries_total": "Operations given to another node.",
        "client_silences_total": "Nodes that did not answer in time.",
        "client_timeouts_total": "Operations that ended at their deadline.",
        "client_outcomes_unknown_total": "Writes whose outcome is unknown.",
        "client_lost_writes_total": "Writes whose node went away before it answered, looked for afterwards.",
        "client_overloaded_total": "Operations refused since too many were waiting.",
        "client_late_answers_total": "Answers for which nobody waited any more.",
        "client_clock_drifts_total": "Times that a node's clock and this host's were too far apart.",
        "client_connects_total": "Connections to nodes.",
        "client_admissions_total": "Times that a node's clock was found to agree again.",
        "client_refreshes_total": "Times that the ring was asked for.",
        "client_batches_total": "Batches of records acknowledged.",
        "client_publish_retries_total": "Batches sent again.",
        "client_records_published_total": "Records acknowledged.",
        "client_records_fetched_total": "Records fetched.",
        "client_stale_fetches_total": "Fetched records dropped, as they came from a previous primary.",
        "client_queue_polls_total": "Reads of a queue with waiting workers, made because a node sends no signals.",
        "client_forwarded_total": "Requests that reached a primary through another node, for lack of a connection.",
        "client_records_lost_total": "Records that retention deleted before a consumer had read them.",
        "client_traces_skipped_total": "Operations whose trace was not recorded, as there were too many.",
        "process_cpu_us_total": "CPU time of the process, user and system.",
        "process_resident_bytes": "Memory of the process that is in RAM.",
        "process_open_files": "Files and connections that the process has open.",
        "certificate_valid_ms": "Time until the first certificate of the process expires.",
        "credentials_unusable":
            "Whether the secrets or certificates on disk cannot be used: 1 when a restart would fail.",
        "process_uptime_ms": "Time since the process started.",
    ]
}
