import Wire

/// What is counted of timers. `NodeMetrics` describes each.
struct TimerCounters {
    var appended: UInt64 = 0
    var fired: UInt64 = 0
    var skips: UInt64 = 0
    var conflicts: UInt64 = 0
    var failures: UInt64 = 0
    var unreadable: UInt64 = 0

    mutating func add(committed move: TimerCounters) {
        appended += move.appended
        fired += move.fired
        skips += move.skips
    }

    var items: [NodeStatistics.Item] {
        [
            .init(name: "delayed_records_appended_total", value: appended),
            .init(name: "schedule_records_appended_total", value: fired),
            .init(name: "schedule_skips_total", value: skips),
            .init(name: "timer_conflicts_total", value: conflicts),
            .init(name: "timer_failures_total", value: failures),
            .init(name: "timers_unreadable_total", value: unreadable),
        ]
    }
}
