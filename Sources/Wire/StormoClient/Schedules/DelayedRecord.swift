public import Wire

/// When a delayed record is appended, by the cluster's clock.
public enum DueTime: Hashable, Sendable {
    case after(ms: UInt64)
    /// In milliseconds since 1970. A time in the past means now.
    case at(ms: UInt64)

    func delayMs(from nowMs: UInt64) -> UInt64 {
        switch self {
        case .after(let ms): ms
        case .at(let ms): max(ms, nowMs) - nowMs
        }
    }
}

/// A record that the cluster stores now and appends to its topic later.
public struct DelayedRecord: Hashable, Sendable {
    public var record: Record
    public var due: DueTime
    /// Replaces the topic's waiting record with this id. Nil generates an id.
    public var id: String?

    /// The values are checked against ``ScheduleLimits`` when the record is published.
    public init(_ record: Record, due: DueTime, id: String? = nil) {
        (self.record, self.due, self.id) = (record, due, id)
    }

    /// The member that makes it invalid, and why; nil if it is valid.
    package func fault(nowMs: UInt64) -> (field: String, detail: String)? {
        if let fault = id.flatMap(Self.fault(ofID:)) { return ("id", fault) }
        guard due.delayMs(from: nowMs) <= ScheduleLimits.delayMsMax else {
            return ("deliver_at", "a record can be delayed by at most \(ScheduleLimits.delayMsMax / 86_400_000) days")
        }
        guard record.encodedCount > ScheduleLimits.recordBytesMax else { return nil }
        return (
            "value", "a delayed record has at most \(ScheduleLimits.recordBytesMax) bytes, found \(record.encodedCount)"
        )
    }

    /// Dots alone could not stand in a URL's path.
    package static func fault(ofID id: String) -> String? {
        let isValid =
            id.utf8.count <= ScheduleLimits.idBytesMax && id.contains { $0 != "." }
            && id.utf8.allSatisfy { $0 >= 0x20 && $0 != 0x7F }
        return isValid
            ? nil : "an id has 1 to \(ScheduleLimits.idBytesMax) bytes, no control characters, and not dots alone"
    }
}

/// A delayed record that the cluster has stored.
public struct ScheduledRecord: Hashable, Sendable {
    public let id: String
    /// In milliseconds since 1970.
    public let dueMs: UInt64
    public let record: Record
}

/// The result of storing delayed records, which happens in their order and ends at the first failure.
public struct DelayedOutcome: Hashable, Sendable {
    /// The first records.
    public internal(set) var stored: [ScheduledRecord] = []
    /// How many records after those may have been stored. The rest was not.
    public internal(set) var unknownCount = 0
    /// Nil if all are stored.
    public internal(set) var failure: ClientError?

    /// The failure of the whole call: `outcomeUnknown` if a repetition could store a record twice.
    public var error: ClientError? {
        guard let failure, !stored.isEmpty else { return failure }
        return .outcomeUnknown(
            "the first \(stored.count) delayed records are stored, and \(unknownCount) more may be (\(failure))")
    }
}

/// The bounds of delayed records and schedules.
public enum ScheduleLimits {
    /// Ten years, in milliseconds.
    public static let delayMsMax = WireLimits.ttlMsRange.upperBound
    /// A delayed record must fit into one transaction together with its keys.
    public static let recordBytesMax = 1_000_000
    /// An id must fit into a key together with its topic.
    public static let idBytesMax = 200
    /// A schedule is rewritten with its record each time it fires.
    public static let scheduleRecordBytesMax = 64 << 10
    /// Each node keeps the next time of every schedule in memory.
    public static let schedulesMax = 10_000
    /// A record may need three keys. Retries depend on this number, so it must not change.
    static let recordsPerTransaction = 42
}
