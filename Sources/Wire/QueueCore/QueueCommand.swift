package import Wire

/// One delivery of a message within a partition.
package struct QueueDelivery: Hashable, Sendable {
    package var offset: Offset
    /// The token of the claim that took the message. It fences off the workers of earlier deliveries.
    package var token: UInt64

    package init(offset: Offset, token: UInt64) {
        self.offset = offset
        self.token = token
    }
}

/// What becomes of delivered messages.
package enum QueueVerdict: Hashable, Sendable {
    /// The message is done.
    case ack
    /// The attempt has failed. Without a delay, the queue's backoff applies.
    case nack(delayMs: UInt64?, reason: String?)
    /// The worker needs this much time from now.
    case extend(ackWaitMs: UInt64)
    /// The request of SQS: an extension, or for 0 a nack without a delay. Unlike those, it takes any receipt that an ack takes.
    case changeVisibility(ms: UInt64)
    /// The message is to become a dead letter.
    case reject(reason: String)
    /// No worker has begun the message, so the attempt does not count.
    case release
    /// The message's dead letter is durable.
    case letterPublished
    /// Neither the log nor this copy has the record from which to make the dead letter.
    case recordGone(copyExpiryMs: UInt64)
}

/// A change of one partition's state.
package enum QueueCommand: Hashable, Sendable {
    case settle(QueueVerdict, [QueueDelivery])
    /// A nack that was put off, now that its copies are durable.
    case settleCopied(QueueVerdict, [QueueDelivery], [QueueCopy])
    /// These copies are durable.
    case markCopied([QueueCopy])
    /// This shelf is durable. If the state no longer fits it, the result has the stale index 0.
    case shelve(QueueShelving)
    case purge(before: Offset)

    var closure: LetterClosure? { if case .shelve(let shelving) = self { shelving.closure } else { nil } }

    /// Whether it rests on records or ends that were read from the log, and so is void after a cut.
    var dependsOnLog: Bool {
        switch self {
        case .settleCopied, .markCopied, .purge: true
        case .settle, .shelve: false
        }
    }

    var verdict: QueueVerdict? {
        switch self {
        case .settle(let verdict, _), .settleCopied(let verdict, _, _): verdict
        case .markCopied, .shelve, .purge: nil
        }
    }

    /// Makes one command of finished copies and the nack that has waited for them.
    func joined(with nack: QueueCommand?) -> QueueCommand {
        guard case .markCopied(let copies) = self, case .settle(let verdict, let deliveries) = nack else { return self }
        return .settleCopied(verdict, deliveries, copies)
    }
}

/// The effect of a command.
package struct QueueCommandResult: Hashable, Sendable {
    /// Indices of the deliveries to which the verdict did not apply.
    package var stale: [Int] = []
    /// Dead letters that the sender of the command must publish.
    package var letters: [QueueLetter] = []
    /// Records that it must copy first. If there are any, the nack has changed nothing.
    package var copies: [QueueCopy] = []
    /// The reasons of a nack's long delays, for operators.
    var reasons: [QueueAttachment] = []
}

/// A dead letter that is due. Its message stays unsettled until `QueueVerdict.letterPublished`.
package struct QueueLetter: Hashable, Sendable {
    /// The last delivery. It is the same for every client that publishes this letter.
    package var delivery: QueueDelivery
    package var attempts: Int
    package var reason: String
    /// Names the record's copy; 0 if it has none.
    package var copyExpiryMs: UInt64 = 0
}

/// Which messages may share a receive.
package struct QueueBatching: Hashable, Sendable {
    /// Successive records of one key that it takes from an ordered queue.
    package var perKeyMax: Int
    /// Whether a message that has crashed its workers comes alone. To a receiver of SQS, a missed deadline is an ordinary retry.
    package var isolatesSuspects: Bool

    /// The defaults are those of a plain receive.
    package init(perKeyMax: Int = 1, isolatesSuspects: Bool = true) {
        (self.perKeyMax, self.isolatesSuspects) = (perKeyMax, isolatesSuspects)
    }
}

/// A receiver's demand for messages.
package struct QueueClaim: Hashable, Sendable {
    /// A `QueueToken`, not 0, and used in one round only.
    package var token: UInt64
    /// Messages that the receiver can take, at least 1.
    package var count: Int
    /// Bytes of records after which it takes no further one, at least 1.
    package var bytes: Int
    /// The time to settle them, in milliseconds.
    package var ackWaitMs: UInt64
    /// Whether the receiver has messages of other rounds.
    var hasMessages = false
    var batching = QueueBatching()

    package init(token: UInt64, count: Int, bytes: Int, ackWaitMs: UInt64) {
        self.token = token
        self.count = count
        self.bytes = bytes
        self.ackWaitMs = ackWaitMs
    }
}

/// A message for a receiver.
package struct QueueHandout: Hashable, Sendable {
    package var delivery: QueueDelivery
    package var attempt: Int
    package var record: Record
    /// The cluster's time of the previous delivery if the state has it, and otherwise of this one.
    package var earliestKnownMs: UInt64
}
