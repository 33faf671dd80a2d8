import DequeModule
import Wire

/// What a node did in the last hour, in equal intervals.
struct StatisticsHistory {
    /// Milliseconds between two samples.
    static let intervalMs: UInt64 = 10_000
    /// Samples that are kept: an hour.
    static let samplesMax = 360

    /// Counters of which each interval's increase is kept.
    static let counters: [Statistic] = [
        CoreCounter.fetches.statistic, CoreCounter.recordsAppended.statistic, .wireBytesIn, .wireBytesOut,
    ]

    /// Names of the series.
    static let series: [String] =
        RequestKind.allCases.flatMap { ["\($0.rawValue)_count", "\($0.rawValue)_p50_us", "\($0.rawValue)_p99_us"] }
        + counters.map(\.name)

    private var samples: Deque<History.Sample> = []
    private var lastLatencies = [LatencyHistogram](repeating: LatencyHistogram(), count: RequestKind.allCases.count)
    private var lastCounters = [UInt64](repeating: 0, count: counters.count)
    private var nextAtMs: UInt64

    /// The first interval begins now, by the monotonic clock.
    init(nowMs: UInt64) { nextAtMs = nowMs + Self.intervalMs }

    /// Whether an interval is over.
    func isDue(nowMs: UInt64) -> Bool { nowMs >= nextAtMs }

    /// Ends an interval.
    mutating func sample(
        _ latencies: [LatencyHistogram], _ statistics: NodeStatistics, nowMs: UInt64, wallMs: UInt64
    ) {
        nextAtMs = max(nextAtMs + Self.intervalMs, nowMs)
        var values: [UInt64] = []
        for (now, last) in zip(latencies, lastLatencies) {
            let interval = now.since(last)
            values += [interval.total, interval.quantile(0.5) ?? 0, interval.quantile(0.99) ?? 0]
        }
        lastLatencies = latencies
        for (index, counter) in Self.counters.enumerated() {
            let value = statistics[counter] ?? 0
            values.append(value - min(value, lastCounters[index]))
            lastCounters[index] = value
        }
        if samples.count == Self.samplesMax { samples.removeFirst() }
        samples.append(History.Sample(timeMs: wallMs, values: values))
    }

    /// The samples behind a time, in milliseconds since 1970.
    func after(_ timeMs: UInt64) -> History {
        History(
            intervalMs: UInt32(Self.intervalMs), series: Self.series, samples: samples.filter { $0.timeMs > timeMs })
    }
}
