package import Wire

/// The present on a client's two clocks, in milliseconds.
package struct QueueTime: Sendable {
    /// Monotonic, for the client's own waits.
    package let localMs: UInt64
    /// For the deadlines that clients share.
    package let clusterMs: UInt64

    package init(localMs: UInt64, clusterMs: UInt64) {
        self.localMs = localMs
        self.clusterMs = clusterMs
    }
}

/// Why a request failed. The errors inside are the shell's own, and return to it unread.
package enum QueueFault: Error {
    /// Nothing was done.
    case failed(any Error)
    /// A write may have been applied, or may still be.
    case unknown(any Error)
    /// A step of a settlement failed after another one had taken effect.
    indirect case partial(QueueFault)
    case unreadable(WireError)
    /// The partition's register was not changed in time.
    case late
    /// The partition has all the shelves that it may have.
    case full
    /// The queue was deleted, or its scheduler closed because it was idle.
    case gone
    case cancelled
}

/// Writes that must be durable before a command may refer to them.
package enum QueueChore: Sendable {
    /// Ends with `letterPublished` or `recordGone` for each letter.
    case publish([QueueLetter])
    /// Ends with `markCopied`.
    case copy([QueueCopy])
    /// Ends with `shelve`.
    case shelve(QueueShelving)
    /// Stores a nack's reason under each name, and ends with no command.
    case explain([QueueAttachment], reason: String)
}

/// A request to the cluster on behalf of one partition. Each but `delete` ends with one `QueueResponse`.
package enum QueueRequest: Sendable {
    case round(QueueRound.Request)
    case readState
    /// `Offset.max` asks only for the ends of the log.
    case fetch(from: Offset, bytesMax: Int)
    /// The shell may read only the first of them, to bound its memory.
    case load([QueueAttachment])
    case delete([QueueAttachment])
    /// The cached records save the chore some fetches.
    case chore(number: UInt64, QueueChore, cached: QueueRecords)
    /// The waiting transactions have their turn.
    case transact(TransactionTurns.Turn)
}

/// What the cluster tells a client about one partition.
package enum QueueResponse: Sendable {
    /// A fetch from `offsets.lowerBound`. It is empty if the log does not have that offset.
    package struct Fetched: Sendable {
        let items: [QueueRecords.Item]
        let offsets: Range<Offset>
        let log: Range<Offset>

        package init(items: [QueueRecords.Item], offsets: Range<Offset>, log: Range<Offset>) {
            self.items = items
            self.offsets = offsets
            self.log = log
        }
    }

    case round(Result<QueueRegister.Outcome, QueueFault>)
    case state(Result<Cell?, QueueFault>)
    case fetched(Result<Fetched, QueueFault>)
    case loaded(Result<[(QueueAttachment, [UInt8]?)], QueueFault>)
    /// `firstOffset` is the highest start of the log that the chore has seen.
    case chore(number: UInt64, Result<(commands: [QueueCommand], firstOffset: Offset), QueueFault>)
    case transacted(TransactionTurns.Turn)
}

/// A node's news of one partition. Signals may come late, twice and in any order.
package enum QueueSignal: Sendable {
    case highWatermark(Offset)
    /// A replica has this version of the state.
    case version(Ballot)
}

extension QueueRecords {
    /// Takes in a fetch.
    package mutating func insert(_ fetched: QueueResponse.Fetched, bytesMax: Int) {
        observe(firstOffset: fetched.log.lowerBound, highWatermark: fetched.log.upperBound)
        insert(fetched.items, covering: fetched.offsets, bytesMax: bytesMax)
    }
}

/// The messages that a receive has got from one partition.
package struct QueueBatch: Sendable {
    package let partition: UInt32
    package let handouts: [QueueHandout]
}

extension QueueScheduler {
    /// A caller's request has a number above all earlier ones, and gets exactly one output with that number.
    package enum Input {
        case receive(UInt64, max: Int, waitMs: UInt64, ackWaitMs: UInt64?, batching: QueueBatching = QueueBatching())
        case cancel(UInt64)
        /// There is at least one delivery, and the scheduler knows each partition.
        case settle(UInt64, [(partition: UInt32, delivery: QueueDelivery)], QueueVerdict)
        /// Ends like a settlement. A stale index means that another shelf came first, and that it should be repeated.
        case redrive(UInt64, partition: UInt32, [QueueRedrive], closing: LetterClosure)
        /// Ends like a settlement. `ends` has the end of each partition's log.
        case purge(UInt64, ends: [Offset])
        case transactionWaits(partition: UInt32)
        case response(partition: UInt32, QueueResponse)
        /// The partition may be one that was added since the last `configure`.
        case signal(partition: UInt32, QueueSignal)
        case configure(QueueDefinition, partitions: Int)
        /// The check that `verify` asked for has ended, with or without success.
        case verified
        case tick
        case close(QueueFault)
    }

    /// What the shell must do, in this order.
    package enum Output {
        case received(UInt64, Result<[QueueBatch], QueueFault>)
        /// The indices of the stale deliveries. After a failure other partitions may have succeeded.
        case settled(UInt64, Result<[Int], QueueFault>)
        case request(partition: UInt32, QueueRequest)
        /// Read the queue and its topic, send `configure` or `close`, and then `verified`.
        case verify
        /// Start or stop sending `signal`, at first for the present ends and versions, and `configure` after each change.
        case follow(Bool)
        /// Replace the one timer, which sends `tick` at this local time.
        case wake(atMs: UInt64)
        case closed
    }
}
