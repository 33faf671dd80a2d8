import Wire

/// What clients were told about their delayed records, and what the topic must hold therefore. A record's value is its number.
struct TimerHistory {
    private struct Expectation {
        let dueMs: UInt64
        var counts = 0...1
        /// The check that fails if the record appears too often.
        var check = "once"
    }

    private var records: [Expectation] = []

    var certainCount: Int { records.count { $0.counts == 1...1 } }

    mutating func begin(dueMs: UInt64) -> Int {
        records.append(Expectation(dueMs: dueMs))
        return records.count - 1
    }

    mutating func expect(_ counts: ClosedRange<Int>, of number: Int, check: String = "once") {
        (records[number].counts, records[number].check) = (counts, check)
    }

    /// `latenessMsMax` is nil if faults may have delayed records.
    func failures(given log: [(record: Record, appendedMs: UInt64)], latenessMsMax: UInt64?) -> [Failure] {
        let found = Dictionary(grouping: log) { Int64(counter: $0.record.value) }
        return records.enumerated().compactMap { number, expected in
            let times = found[Int64(number), default: []].map(\.appendedMs)
            let detail = "record \(number), due at \(expected.dueMs), was appended at \(times)"
            if times.count < expected.counts.lowerBound { return Failure(check: "lost", detail: detail) }
            if times.count > expected.counts.upperBound { return Failure(check: expected.check, detail: detail) }
            guard let time = times.first else { return nil }
            if time < expected.dueMs { return Failure(check: "early", detail: detail) }
            return time - expected.dueMs > latenessMsMax ?? .max ? Failure(check: "late", detail: detail) : nil
        }
    }
}
