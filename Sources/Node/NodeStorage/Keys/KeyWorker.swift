import NodeCore
import Wire

/// The event loop's side of the thread that writes runs, and that thread's mailbox. `KeyScheduler` is its body.
final class KeyWorker: Sendable {
    struct Flush: Sendable {
        let memtable: Memtable
        let use: UInt64
    }

    /// What the loop has asked for.
    struct Orders: Sendable {
        /// Each stays here until it is written.
        var flushes: [Flush] = []
        /// See `DeletionPreview`.
        var preview: (memtable: Memtable, sequence: UInt64)?
        var valuesToCheck: AssumedValues.Check?
        /// A compaction begins once this memtable is written.
        var compactsAfter: UInt64?
        /// Whether few keys are being written.
        var isIdle = true
        /// See `VitalKeys`.
        var vitalKeys: [Key] = []
        /// Written memtables, whose many small values would stall the loop if it released them.
        var discarded: [Memtable] = []
        var isClosing = false
        /// Grows with each order.
        var version = 0
    }

    /// What the thread has done.
    struct Results: Sendable {
        var previewedSequence: UInt64 = 0
        var checkedValues: AssumedValues.Check?
        var diskBytes = 0
        /// The part of `diskBytes` that no run refers to.
        var unfreedBytes = 0
        var debtBytes = 0
        /// At least 1 until a compaction has freed its space.
        var compactionRangesLeft = 0
        /// See `Setbacks.faults`.
        var faults: [StoreError] = []
        /// `RunRepairs.lostKeys` after the flush of a memtable.
        var lost: (keys: [Key], generation: UInt64) = ([], 0)
    }

    let mailbox = Monitor((orders: Orders(), results: Results()))
    let rests: BackgroundRests

    init(_ configuration: StorageConfiguration) { rests = BackgroundRests(configuration) }

    /// Changes the orders and wakes the thread.
    func order(_ change: (inout Orders) -> Void) {
        mailbox.change {
            change(&$0.orders)
            $0.orders.version += 1
        }
    }

    var results: Results {
        mailbox.withLock { mailbox in
            var results = mailbox.results
            if mailbox.orders.compactsAfter != nil { results.compactionRangesLeft += 1 }
            return results
        }
    }

    /// The answer to `Orders.valuesToCheck`, once.
    func takeCheckedValues() -> AssumedValues.Check? { mailbox.withLock { $0.results.checkedValues.take() } }
}
