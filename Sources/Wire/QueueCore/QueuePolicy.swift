package import Wire

/// The rules by which a queue hands out and retries messages. Times are in milliseconds.
package struct QueuePolicy: Hashable, Sendable {
    /// Entries of a partition's window at which it admits no further record. It bounds the size of the register.
    package static let windowMax = 4_096
    /// Shelves of a partition at which it admits no further record: at least a million delayed messages.
    static let shelvesMax = 2_048
    /// Deliveries of a message for which it goes before all later ones. Amazon's SQS has the same number.
    static let promptAttemptsMax: UInt16 = 3
    /// A nack's reason costs a write, so it is kept only for a delay in which an operator can look at it.
    static let reasonAfterMs: UInt64 = 5_000
    /// The `attemptsMax` that no message reaches, because its count stops one below.
    package static let unlimitedAttempts = UInt16.max
    private static let dayMs: UInt64 = 86_400_000

    /// Deliveries of a message before it becomes a dead letter.
    package var attemptsMax: UInt16
    /// The delay after each nack; the last one repeats.
    package var backoffMs: [UInt64]
    /// Whether the records of one key are handed out one at a time.
    package var isOrdered: Bool
    /// The longest time from a delivery to its deadline, however often that is extended.
    package var runMsMax: UInt64?
    /// A paused queue takes settlements and delivers nothing.
    package var isPaused = false
    /// Whether the topic is the queue's alone.
    package var ownsTopic = false

    // MARK: Not stored

    /// At most `QueuePolicy.windowMax`. Tests lower it to reach the bound.
    package var windowMax = QueuePolicy.windowMax
    /// How long a client has to publish a dead letter before another one takes over.
    package var letterLeaseMs: UInt64 = 5_000
    /// A message with a longer delay left may move to a shelf. Nil while a client could not read shelves.
    package var shelveAfterMs: UInt64?
    /// A record is copied when its delays add up to more than this. Nil if none is copied.
    package var copyAfterMs: UInt64?
    /// How long a copy outlasts its message's delay, at least, even if the message is settled.
    package var copyKeptMs = 7 * dayMs
    /// How many later messages must be settled before a laggard gets a copy. Nil if a copy would free nothing.
    package var lagMin: UInt64?
    /// Whether the topic is not compacted. A gap in its log is then that of a restore, whose backup lacked those records.
    package var countsGapsAsLost = false
    /// When a restore of the topic ended, or 0. Receipts from before may name offsets that other messages have now.
    package var restoredMs: UInt64 = 0

    package init(attemptsMax: UInt16, backoffMs: [UInt64], isOrdered: Bool) {
        self.attemptsMax = attemptsMax
        self.backoffMs = backoffMs
        self.isOrdered = isOrdered
    }

    /// Permits shelves and copies. Delays below a thousandth of the retention need no copy, so the default backoff writes none.
    package mutating func protectDelays(from topic: TopicConfiguration) {
        shelveAfterMs = 1_000
        copyKeptMs = min(max(copyKeptMs, topic.retentionMs), 1_000 * Self.dayMs)
        guard topic.cleanup == .delete else { return }
        countsGapsAsLost = true
        copyAfterMs = topic.retentionBytes > 0 ? 0 : topic.retentionMs > 0 ? topic.retentionMs / 1_000 : nil
    }

    /// Permits copies of laggards. Under a retention they would outlast the limit that the topic's user has set.
    package mutating func copyLaggards(in topic: TopicConfiguration) {
        lagMin = ownsTopic && topic.keepsEverything ? 100 : nil
    }

    /// Entries beyond `windowMax`, for the new records that deliveries of failing messages admit.
    var overflowMax: Int { max(1, windowMax / 8) }

    /// The expiry of the copy of a message that is ready at `dueMs`. It is rounded, so that retries and clients share one copy.
    package func copyExpiryMs(dueMs: UInt64) -> UInt64 {
        let stepMs = max(1, copyKeptMs / 8)
        return ((dueMs + copyKeptMs) / stepMs + 1) * stepMs
    }

    /// Whether the receipt of any delivery acknowledges a message, or changes its visibility.
    var acceptsEarlierReceipts: Bool {
        ownsTopic && (!isOrdered || QueueMutation.queueEarlierReceiptFreesKey.isOn)
            && !QueueMutation.queueRefusesEarlierReceipt.isOn
    }

    func delayMs(afterAttempt attempt: UInt16) -> UInt64 {
        backoffMs.prefix(Int(attempt)).last ?? 0
    }

    /// 0 for a record that waits for no other. It takes the high bits, because the low ones are alike within a partition.
    func hash(of key: [UInt8]?) -> UInt32 {
        guard isOrdered, let key else { return 0 }
        return max(1, UInt32(XXH64.hash(key) >> 32))
    }

    /// The latest deadline of a delivery.
    func runEndMs(of token: UInt64, nowMs: UInt64) -> UInt64 {
        guard let runMsMax, let deliveredMs = QueueToken.deliveredMs(token, nowMs: nowMs) else { return .max }
        return deliveredMs + runMsMax
    }

    /// Returns the copy that an entry needs in order to outlast the delay of `cause`: itself, or an earlier record of its key.
    func copy(of entry: QueueState.Entry, delayedBy cause: QueueState.Entry, nowMs: UInt64) -> QueueCopy? {
        // No worker has asked for the delay of a message that has only yielded, so the retention still ends it.
        guard !cause.hasYielded || cause.copyExpiryMs != 0 else { return nil }
        guard let copyAfterMs, cause.dueMs > nowMs, cause.dueMs - nowMs > copyAfterMs / UInt64(max(1, cause.attempt)),
            entry.copyExpiryMs < cause.dueMs + copyKeptMs, !QueueMutation.queueDelayWithoutCopy.isOn
        else { return nil }
        return QueueCopy(
            offsets: entry.offset..<entry.end, previousExpiryMs: entry.copyExpiryMs,
            expiryMs: copyExpiryMs(dueMs: cause.dueMs))
    }

    /// Returns the copy that keeps a message's record while its letter cannot be published; nil if it has a recent one.
    func copy(for letter: QueueLetter, nowMs: UInt64) -> QueueCopy? {
        guard letter.copyExpiryMs < nowMs + copyKeptMs, !QueueMutation.queueDyingWithoutCopy.isOn else { return nil }
        return QueueCopy(
            offsets: letter.delivery.offset..<letter.delivery.offset + 1, previousExpiryMs: letter.copyExpiryMs,
            expiryMs: copyExpiryMs(dueMs: nowMs))
    }
}
