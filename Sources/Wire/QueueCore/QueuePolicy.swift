/// The rules by which a queue hands out and retries messages.
package struct QueuePolicy: Hashable, Sendable {
    /// Entries of a partition's window at which it admits no further record. It bounds the size of the register.
    package static let windowMax = 4_096

    /// Deliveries of a message before it becomes a dead letter.
    package var attemptsMax: UInt16
    /// The delay after each nack, in milliseconds; the last one repeats.
    package var backoffMs: [UInt64]
    /// Whether the records of one key are handed out one at a time.
    package var isOrdered: Bool
    /// At most `QueuePolicy.windowMax`. It is not stored; tests lower it to reach the bound.
    package var windowMax = QueuePolicy.windowMax
    /// How long a client has to publish a dead letter before another one takes over, in milliseconds. It is not stored.
    package var letterLeaseMs: UInt64 = 5_000

    package init(attemptsMax: UInt16, backoffMs: [UInt64], isOrdered: Bool) {
        self.attemptsMax = attemptsMax
        self.backoffMs = backoffMs
        self.isOrdered = isOrdered
    }

    func delayMs(afterAttempt attempt: UInt16) -> UInt64 {
        backoffMs.prefix(Int(attempt)).last ?? 0
    }
}
