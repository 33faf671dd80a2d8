/// The bounds of work queues.
public enum QueueLimits {
    /// A queue's name, in bytes: it leaves room for the name of its dead-letter topic.
    public static let nameBytesMax = 200
    /// The time to settle a message, in milliseconds: up to twelve hours. Longer jobs extend it.
    public static let ackWaitMs: ClosedRange<UInt64> = 100...43_200_000
    /// Deliveries of one message.
    public static let attempts = 1...10_000
    /// A nack's delay and each step of the backoff, in milliseconds: up to the default retention of seven days.
    public static let delayMs: ClosedRange<UInt64> = 0...604_800_000
    /// Steps of the backoff.
    public static let backoffStepsMax = 32
    /// Messages of one receive, and receipts of one ack, nack, extend or reject.
    public static let batchMax = 1_000
    /// Bytes of records after which a receive takes no further message.
    public static let batchBytesMax = 8 << 20
    /// How long a receive may wait, in milliseconds.
    public static let waitMsMax: UInt64 = 300_000
    /// Receives, and separately settlements, that wait in one client for one queue; more are refused as `overloaded`.
    public static let waitingMax = 16_384

    /// Queues that one client works on at a time; more are refused as `overloaded`.
    static let enginesMax = 1_024
    /// Bytes of records that a client caches for one queue, in equal shares for its partitions.
    static let cacheBytesMax = 64 << 20
    /// Compressed bytes of one fetch: some thousand small records, which unpack in about a millisecond.
    static let fetchBytesMax = 128 << 10
    /// How long a shared fetch waits for records, in milliseconds. A primary that hangs is noticed this much later.
    static let pollMs: UInt32 = 2_000
    /// How often a queue in use is checked for added partitions, in milliseconds.
    static let upkeepMs: UInt64 = 1_000
    /// How long a client follows a queue after the last receiver has stopped waiting, in milliseconds.
    static let followMs: UInt64 = 2_000
    /// How long a client keeps the caches of an unused queue, in milliseconds.
    static let idleMs: UInt64 = 30_000
    /// A receive with a shorter wait reads every partition afresh before it returns nothing, in milliseconds.
    static let shortWaitMs: UInt64 = 500
    /// How long a receive waits for those reads to fill its batch, in milliseconds, so that a slow partition delays it little.
    static let gatherMs: UInt64 = 50
    /// Pauses after a partition's register or log has failed, in milliseconds.
    static let retryPauseMs: ClosedRange<UInt64> = 20...1_000
    /// Writes of one register without a break, after which a client pauses to let the compare-and-sets of other clients through.
    static let writesInARowMax = 24
    /// How long a transaction keeps a partition's other work waiting, in milliseconds. It may itself wait for a topic that is down.
    static let transactionTurnMs: UInt64 = 250
    /// How often busy clients pause their transactions on a partition, and for how long at most, in milliseconds.
    static let transactionPeriodMs: UInt64 = 500
    static let transactionPauseMsMax: UInt64 = 250
    /// Partitions that are queried or written at once to describe, seek or delete a queue, and dead letters published at once.
    static let requestsAtOnceMax = 64
    /// Registers that a listing reads: ten thousand queues with nine partitions each.
    static let registersMax = 100_000

    static func check<Number: BinaryInteger>(
        _ argument: QueueError.Argument, _ found: Number, in range: ClosedRange<Number>, _ unit: StaticString
    ) throws(QueueError) {
        guard !range.contains(found) else { return }
        throw .invalid(argument, "expected \(range.lowerBound) to \(range.upperBound) \(unit), found \(found)")
    }

    /// A slash would make one queue's keys a prefix of another's.
    static func check(name: String) throws(QueueError) {
        try check(.name, name.utf8.count, in: 1...nameBytesMax, "bytes")
        guard name.utf8.allSatisfy({ $0 > 0x20 && $0 != 0x7F && $0 != UInt8(ascii: "/") }) else {
            throw .invalid(.name, "expected no slash, space or control character, found \(name.debugDescription)")
        }
    }
}
