import Wire

/// Publishes the deferred batches of one partition, and lifts its barrier. Any node may do this at any time.
///
/// A batch is stored before its transaction rewrites the barrier. If the barrier keeps the version that it had before the listing, the
/// listing has therefore found every batch whose keys are released. The barrier also keeps the batches independent, so their order is free.
struct DeferredDrain {
    enum Step {
        case health
        case barrier
        case page
        case publish(Key)
        case deletion
    }

    private static let pageBatches: UInt32 = 64

    private(set) var hasFailed = false
    private let partition: PartitionID
    private var barrierVersion: Ballot?
    /// Where the next page begins; nil while none is due.
    private var after: [UInt8]?
    private var outstanding = 0

    init(_ partition: PartitionID, _ primaries: PrimaryCalls, _ context: inout NodeContext) {
        self.partition = partition
        primaries.askWatermark(of: partition, for: expect(.health), &context)
    }

    var isOver: Bool { outstanding == 0 }

    mutating func handle(
        _ step: Step, _ result: OperationResult, _ primaries: PrimaryCalls, _ context: inout NodeContext
    ) {
        outstanding -= 1
        let barrier = DeferredKeys.barrier(of: partition)
        switch (step, result) {
        // The records of a deleted topic go with it.
        case (_, .failed(let code, _)) where code != .unknownTopic: hasFailed = true
        case (.health, _): context.start(.read(.quorum), key: barrier, for: expect(.barrier))
        case (.barrier, .read(let found)):
            (barrierVersion, after) = (found?.cell.content == .tombstone ? nil : found?.cell.version, [])
        case (.page, .scanned(let page)):
            after = page.resumeAfter
            for item in page.items { publish(item, primaries, &context) }
        case (.publish(let key), _): delete(key, if: .none, &context)
        default: break
        }
        guard isOver, !hasFailed else { return }
        if let after = after.take() {
            let prefix = DeferredKeys.batchPrefix(of: partition)
            let scan = ScanRequest(prefix: prefix, after: after, limit: Self.pageBatches, keysOnly: false)
            context.start(.scan(scan), key: Key(prefix), for: expect(.page))
        } else if let version = barrierVersion.take() {
            delete(barrier, if: TransactionMutation.barrierLiftedUnchecked.isOn ? .none : .version(version), &context)
        }
    }

    private mutating func publish(_ item: ScanItem, _ primaries: PrimaryCalls, _ context: inout NodeContext) {
        do throws(WireError) {
            // A node of release 0.3.0 takes the register for a slot, publishes its batch, and leaves it without a plan.
            guard let batch = try TransactionSlot(item.cell).plan?.publishes.first else {
                return delete(item.key, if: .none, &context)
            }
            let requester = expect(.publish(item.key))
            primaries.send(.init(partition: partition, message: .publishTagged(batch), requester: requester), &context)
        } catch { hasFailed = true }
    }

    private mutating func delete(_ key: Key, if condition: Condition, _ context: inout NodeContext) {
        context.start(.write(.delete(condition: condition), .quorum), key: key, for: expect(.deletion))
    }

    private mutating func expect(_ step: Step) -> Requester {
        outstanding += 1
        return .transaction(.drain(partition, step))
    }
}
