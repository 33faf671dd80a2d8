import QueueCore

/// The bounds of work queues.
public enum QueueLimits {
    /// A queue's name, in bytes: it leaves room for the name of its dead-letter topic.
    public static let nameBytesMax = 200
    /// The time to settle a message, in milliseconds: up to twelve hours. Longer jobs extend it. A queue that owns its topic also takes 0.
    public static let ackWaitMs: ClosedRange<UInt64> = 100...43_200_000
    /// The longest run of one attempt, in milliseconds: up to seven days.
    public static let runMs: ClosedRange<UInt64> = 100...604_800_000
    /// Queues that one receive takes from.
    public static let prioritiesMax = 16
    /// Deliveries of one message.
    public static let attempts = 1...10_000
    /// A nack's delay and each step of the backoff, in milliseconds: up to seven days.
    public static let delayMs: ClosedRange<UInt64> = 0...604_800_000
    /// Steps of the backoff.
    public static let backoffStepsMax = 32
    /// Messages of one receive, and receipts of one ack, nack, extend or reject.
    public static let batchMax = 1_000
    /// Bytes of records after which a receive takes no further message.
    public static let batchBytesMax = QueueTuning.batchBytesMax
    /// How long a receive may wait, in milliseconds.
    public static let waitMsMax: UInt64 = 300_000
    /// Receives, and separately settlements, that wait in one client for one queue; more are refused as `overloaded`.
    public static let waitingMax = 16_384

    /// Queues that one user works on at a time, and that all users of a gateway do; more are refused as `overloaded`.
    static let enginesOfUserMax = 1_024
    static let enginesMax = 16_384
    /// How long a loss of messages counts as recent, in milliseconds.
    static let lossReportMs: UInt64 = 86_400_000
    /// Tries of a change that other clients' changes refuse.
    static let conflictsMax = 16
    /// Partitions that are queried or written at once to describe, seek or delete a queue, and dead letters published at once.
    static let requestsAtOnceMax = 64

    static func check<Number: BinaryInteger>(
        _ argument: QueueError.Argument, _ found: Number, in range: ClosedRange<Number>, _ unit: StaticString
    ) throws(QueueError) {
        guard !range.contains(found) else { return }
        throw .invalid(argument, "expected \(range.lowerBound) to \(range.upperBound) \(unit), found \(found)")
    }

    static func check(ackWaitMs found: UInt64, ownsTopic: Bool) throws(QueueError) {
        if found != 0 || !ownsTopic { try check(.ackWait, found, in: ackWaitMs, "ms") }
    }

    /// A slash would make one queue's keys a prefix of another's.
    static func check(name: String) throws(QueueError) {
        try check(.name, name.utf8.count, in: 1...nameBytesMax, "bytes")
        guard name.utf8.allSatisfy({ $0 > 0x20 && $0 != 0x7F && $0 != UInt8(ascii: "/") }) else {
            throw .invalid(.name, "expected no slash, space or control character, found \(name.debugDescription)")
        }
    }
}
