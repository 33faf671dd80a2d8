import StormoClient
import Telemetry

/// The metrics of queues and consumer groups. An unknown number has no sample.
struct ReaderMetrics {
    /// Otherwise each metric has one sample without a label: the sum of a counter, or the maximum of a gauge.
    let showsNames: Bool

    func write(_ groups: [GroupState], to out: inout PrometheusText) {
        func write<Value: Numeric & Comparable & CustomStringConvertible>(
            _ name: String, _ help: String, _ value: (GroupState) -> Value?
        ) {
            self.write("group", name, .gauge, help, groups.map { ($0.name, value($0)) }, to: &out)
        }
        write("lag_records", "Records that a consumer group has not read.") { $0.lagRecords }
        write("lag_seconds", "How long the oldest record waits that a consumer group has not read.") {
            Self.seconds($0.lagMs)
        }
    }

    func write(_ queues: [QueueInfo], workers: [String: Int]?, to out: inout PrometheusText) {
        func write<Value: Numeric & Comparable & CustomStringConvertible>(
            _ name: String, _ type: MetricType = .gauge, help: String, _ value: (QueueInfo) -> Value?
        ) {
            self.write("queue", name, type, help, queues.map { ($0.name, value($0)) }, to: &out)
        }
        write("ready_messages", help: "Messages of a queue that wait for a worker.") { $0.ready }
        write("in_flight_messages", help: "Messages of a queue that are with a worker.") { $0.inFlight }
        write("delayed_messages", help: "Messages of a queue that wait for the end of a delay.") { $0.delayed }
        write("dead_letters_total", .counter, help: "Messages that a queue has sent to its dead-letter topic.") {
            $0.dead
        }
        write("lost_records_total", .counter, help: "Unsettled records of a queue that retention has deleted.") {
            $0.lost
        }
        write("open_dead_letters", help: "Dead letters that were neither redriven nor discarded.") { $0.deadOpen }
        write("settled_messages", help: "Messages that a queue has finished since its start.") { $0.settled }
        write("paused", help: "1 while a queue is paused.") { $0.isPaused ? 1 : 0 }
        write("unattended", help: "1 while a queue's messages wait without a worker.") { $0.isUnattended ? 1 : 0 }
        write("oldest_ready_age_seconds", help: "Age of a queue's oldest ready message; 0 if none is ready.") {
            Self.seconds($0.ready == 0 ? 0 : $0.oldestReadyAgeMs)
        }
        write(
            "oldest_unsettled_age_seconds",
            help: "Age of a queue's oldest ready, in-flight or delayed message; 0 if it has none."
        ) { Self.seconds($0.oldestUnsettledAgeMs) }
        write(
            "retention_used_ratio",
            help: "Share of its topic's retention that a queue's oldest waiting message has used."
        ) {
            $0.retentionUsed
        }
        write("workers", help: "Accounts and addresses that receive from a queue through a gateway.") { queue in
            workers.map { $0[queue.name] ?? 0 }
        }
    }

    private func write<Value: Numeric & Comparable & CustomStringConvertible>(
        _ label: String, _ suffix: String, _ type: MetricType, _ help: String, _ values: [(String, Value?)],
        to out: inout PrometheusText
    ) {
        let (metric, known) = ("stormo_\(label)_\(suffix)", values.compactMap(\.1))
        out.begin(metric, type, help)
        if showsNames {
            for case (let name, let value?) in values { out.sample(metric, [(label, name)], value) }
        } else if let highest = known.max() {
            out.sample(metric, [], type == .counter ? known.reduce(0, +) : highest)
        }
    }

    private static func seconds(_ ms: UInt64?) -> Double? { ms.map { Double($0) / 1_000 } }
}
