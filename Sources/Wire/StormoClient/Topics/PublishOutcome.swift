import Wire

/// What became of the records of one publish. They go to several partitions, and each partition takes or refuses its part
/// alone.
public struct PublishOutcome: Hashable, Sendable {
    /// What became of one record.
    public enum Fate: Hashable, Sendable {
        /// It is in the topic, durable, at this place.
        case stored(RecordPosition)
        /// It is not in the topic and will not be: publishing it again gives no duplicate.
        case absent
        /// Nobody knows: it may be in the topic, or get there.
        case unknown
    }

    /// Records that are not in the topic, or may not be, for one reason.
    public struct Failure: Hashable, Sendable {
        /// Where they stand in the list that was published, in ascending order.
        public var records: [Int]
        /// The reason. After `outcomeUnknown` they may be in the topic, after any other error they are not.
        public var error: ClientError

        public init(records: [Int], error: ClientError) {
            self.records = records
            self.error = error
        }
    }

    /// Places in the order of the records; those of failures mean nothing.
    private let places: [RecordPosition]
    /// Why records are not in the topic, in the order of the first record of each; empty when all are in it.
    public let failures: [Failure]

    /// Puts an outcome together. `places` has an entry for each record, whatever became of it.
    public init(places: [RecordPosition], failures: [Failure] = []) {
        self.places = places
        self.failures = failures.sorted { ($0.records.first ?? 0) < ($1.records.first ?? 0) }
    }

    /// The same error for all of so many records.
    public init(count: Int, error: ClientError) {
        self.init(
            places: Array(repeating: RecordPosition(partition: 0, offset: 0), count: count),
            failures: count == 0 ? [] : [Failure(records: Array(0..<count), error: error)])
    }

    /// What became of each record, in the order in which they were given.
    public var fates: [Fate] {
        var fates = places.map { Fate.stored($0) }
        for failure in failures {
            for record in failure.records { fates[record] = failure.error.isOutcomeUnknown ? .unknown : .absent }
        }
        return fates
    }

    /// The places of all records. Throws `error` when there is one.
    public func positions() throws(ClientError) -> [RecordPosition] {
        if let error { throw error }
        return places
    }

    /// The outcome of the whole publish as an error; nil when all records are in the topic. Only when none of them is, and
    /// none may be, is it a reason to publish all of them again. In all other cases it is `outcomeUnknown`.
    public var error: ClientError? {
        guard let first = failures.first else { return nil }
        let failed = failures.reduce(0) { $0 + $1.records.count }
        let unknown = failures.lazy.filter(\.error.isOutcomeUnknown).reduce(0) { $0 + $1.records.count }
        if failed == places.count, unknown == 0 || unknown == failed { return first.error }
        var parts = ["of \(places.count) records \(places.count - failed) are in the topic"]
        if failed > unknown { parts.append("\(failed - unknown) are not") }
        if unknown > 0 { parts.append("\(unknown) may be") }
        return .outcomeUnknown("\(parts.joined(separator: ", ")) (\(first.error))")
    }
}
