import NodeCore
import Wire
import WireTransport

/// Makes spans of what was measured. Their times are those of this host's clock of day, reckoned back from now.
struct SpanMaker {
    private let place: String
    private let wallUs = SystemClock.wallUs
    private let nowNs = SystemClock.monotonicNs

    init(place: String) { self.place = place }

    func span(
        _ trace: TraceID, id: UInt64, parent: UInt64, _ time: ClosedRange<UInt64>, _ name: String, _ detail: String
    ) -> Span {
        Span(
            trace: trace, id: id, parent: parent,
            startUs: wallUs - (nowNs - min(nowNs, time.lowerBound)) / 1_000,
            durationUs: (time.upperBound - time.lowerBound) / 1_000, place: place, name: name, detail: detail)
    }

    /// The request itself, its questions to other nodes, and the wait for the disk.
    func spans(of record: RequestTracker.Record, answer: Message, names: (NodeID) -> String) -> [Span] {
        let trace = record.context.trace
        var spans = [
            span(
                trace, id: record.span, parent: record.context.span, record.startNs...max(record.startNs, record.endNs),
                "\(record.type)", detail(of: record, answer))
        ]
        for (index, hop) in record.hops.enumerated() {
            let end = hop.endNs ?? record.endNs
            spans.append(
                span(
                    trace, id: record.span &+ UInt64(index + 1), parent: record.span,
                    hop.startNs...max(hop.startNs, end), "\(hop.type) → \(names(hop.node))",
                    hop.endNs == nil ? "no answer when the request ended" : ""))
        }
        if let disk = record.disk {
            spans.append(
                span(
                    trace, id: record.span &+ UInt64(record.hops.count + 1), parent: record.span, disk, "disk",
                    "until the journal was synced"))
        }
        return spans
    }

    /// The followers that a publish has waited for.
    func spans(
        of record: RequestTracker.Record, followers: [(node: NodeID, atNs: UInt64)], names: (NodeID) -> String
    ) -> [Span] {
        followers.enumerated().map { index, follower in
            span(
                record.context.trace, id: record.span &+ UInt64(1_000 + index), parent: record.span,
                record.startNs...max(record.startNs, follower.atNs), "append → \(names(follower.node))",
                "until it had the records on its disk")
        }
    }

    private func detail(of record: RequestTracker.Record, _ answer: Message) -> String {
        var parts: [String] = []
        switch record.subject {
        case .key(let key): parts.append(key.isSystem ? "a key of the system" : "\(key)")
        case .partition(let partition): parts.append("topic \(partition.topic), partition \(partition.index)")
        case .prefix(let prefix): parts.append("keys from '\(Key(prefix))'")
        case .nothing: break
        }
        if record.records > 0 { parts.append("\(record.records) records") }
        switch answer {
        case .error(let error): parts.append("\(error.code): \(error.detail)")
        case .writeAnswer(let answer) where !answer.applied: parts.append("the condition did not hold")
        case .transacted(let outcome):
            parts.append(outcome.failures.first.map { "refused: \($0.reason)" } ?? "committed")
            if outcome.isPending { parts.append("records pending") }
            if outcome.isReplayed { parts.append("replayed") }
        case .refused: parts.append("refused")
        default: break
        }
        return parts.joined(separator: ", ")
    }
}
