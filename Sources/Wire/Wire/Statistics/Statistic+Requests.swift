extension Statistic {
    package static let requestDurationUs = Statistic(
        "request_duration_us", "Time from a request's arrival to its answer.")
    package static let tracesSkipped = Statistic(
        "traces_skipped_total", "Requests whose trace was not recorded, as there were more than node.traces-per-second."
    )
    package static let slowRequests = Statistic(
        "slow_requests_total", "Requests that took longer than node.slow-request.")
    package static let spansRecorded = Statistic("spans_recorded_total", "Recorded parts of traces.")
    package static let clientTracesSkipped = Statistic(
        "client_traces_skipped_total", "Operations whose trace was not recorded, as there were too many.")

    static let ofRequests = [requestDurationUs, tracesSkipped, slowRequests, spansRecorded]
}
