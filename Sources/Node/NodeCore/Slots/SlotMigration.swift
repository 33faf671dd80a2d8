import Wire

/// Finishes the transactions that nodes of 0.3.0 to 0.8.0 have left (docs/internals/transactions.md). Every node does so until it
/// has seen `SlotMarker` done, unless it has founded the cluster. Every step may be repeated.
///
/// The first scan needs a majority of every key, so it also proves that no older node can commit any more.
struct SlotMigration {
    enum Step {
        case marker
        case listing
        case list
        case page
        case heldKey(TransactionSlot.Release, Ballot)
        case effect
        case end
    }

    /// A slot is deleted only after its effects, so whoever finds none left may mark the list as done.
    private enum Stage { case listing, releasing, publishing, deleting }

    private static let pageSlots: UInt32 = 64
    /// Keys and batches of a page that are worked on at a time, beside those of its first plan.
    private static let effectsMax = 256

    private var stage = Stage.listing
    private var listed: Set<Ballot> = []
    private var page: [(key: Key, plan: TransactionSlot?)] = []
    /// Where the next page begins; nil after the last.
    private var after: [UInt8]?
    private var outstanding = 0
    private var hasPageFailed = false
    private var hasRunFailed = false
    private var nextMs: UInt64 = 0
    /// Why the last step failed, and when the first one did.
    private(set) var obstacle: (detail: String, sinceMs: UInt64)?

    mutating func tick(_ context: inout NodeContext) {
        guard !context.areSlotsFinished, outstanding == 0, context.nowMs >= nextMs, context.ring != nil,
            context.hasRoomForBackgroundWork
        else { return }
        (stage, listed, page, hasPageFailed, hasRunFailed) = (.listing, [], [], false, false)
        // A done marker is true at any replica.
        context.start(.read(.one), key: SlotMarker.key, for: expect(.marker))
    }

    mutating func handle(
        _ step: Step, _ result: OperationResult, _ primaries: PrimaryCalls, _ context: inout NodeContext
    ) {
        outstanding -= 1
        do throws(WireError) {
            try record(step, result, &context)
        } catch { fail("\(error)", context) }
        while outstanding == 0, stage != .listing, !context.areSlotsFinished { advance(primaries, &context) }
        if outstanding == 0 {
            nextMs = context.nowMs + context.limits.transactions.retryPauseMs * (1 + context.random.next() % 4)
        }
    }

    private mutating func record(_ step: Step, _ result: OperationResult, _ context: inout NodeContext)
        throws(WireError)
    {
        switch (step, result) {
        // The records of a deleted topic go with it.
        case (_, .failed(let code, let detail)): if code != .unknownTopic { fail(detail, context) }
        case (.marker, .read(let found)):
            if try SlotMarker(found?.cell)?.isDone == true { return finish(&context) }
            scan(after: [], for: .listing, &context)
        case (.listing, .scanned(let found)):
            for item in found.items {
                if let plan = try TransactionSlot(item.cell) { listed.insert(plan.attempt) }
            }
            if let next = found.resumeAfter { return scan(after: next, for: .listing, &context) }
            store(SlotMarker(isDone: false, attempts: listed.sorted()), if: .absent, for: .list, &context)
        case (.list, .written(let answer)):
            if !answer.applied, let marker = try SlotMarker(answer.current) {
                if marker.isDone { return finish(&context) }
                listed = Set(marker.attempts)
            }
            scan(after: [], for: .page, &context)
        case (.page, .scanned(let found)): try release(found, &context)
        case (.heldKey(let release, let attempt), .read(let found)):
            let cell =
                TransactionMutation.releaseIgnoresIntent.isOn
                ? release.planned : found.flatMap { release.replacement(of: $0.cell, by: attempt) }
            // Any overwrite that comes between has a later version, and stays.
            if let cell { context.start(.deliver(cell), key: release.key, for: expect(.effect)) }
        case (.end, _): finish(&context)
        default: break
        }
    }

    private mutating func release(_ found: ScanAnswer, _ context: inout NodeContext) throws(WireError) {
        (page, after) = ([], found.resumeAfter)
        var effects = 0
        for item in found.items {
            guard effects < Self.effectsMax else {
                after = page.last?.key.bytes
                break
            }
            let plan = try TransactionSlot(item.cell).flatMap {
                listed.contains($0.attempt) || TransactionMutation.unlistedPlanFinished.isOn ? $0 : nil
            }
            page.append((item.key, plan))
            effects += plan.map { $0.releases.count + $0.publishes.count } ?? 0
        }
        (stage, hasPageFailed) = (.releasing, false)
        for plan in page.compactMap(\.plan) {
            for release in plan.releases where release.planned != nil {
                context.start(.read(.quorum), key: release.key, for: expect(.heldKey(release, plan.attempt)))
            }
        }
    }

    /// Begins what follows a stage. The pages after a failed one go on, so that a sick partition holds up only its own.
    private mutating func advance(_ primaries: PrimaryCalls, _ context: inout NodeContext) {
        switch stage {
        case .releasing where !hasPageFailed:
            stage = .publishing
            for publish in page.compactMap(\.plan).flatMap(\.publishes) {
                primaries.send(
                    .init(partition: publish.partition, message: .publishTagged(publish), requester: expect(.effect)),
                    &context)
            }
        case .publishing where !hasPageFailed:
            stage = .deleting
            for slot in page {
                context.start(.write(.delete(condition: .none), .quorum), key: slot.key, for: expect(.effect))
            }
        default:
            stage = .listing
            if let after { return scan(after: after, for: .page, &context) }
            if !hasRunFailed { store(SlotMarker(isDone: true), if: .none, for: .end, &context) }
        }
    }

    private mutating func scan(after: [UInt8], for step: Step, _ context: inout NodeContext) {
        let request = ScanRequest(
            prefix: TransactionSlot.keyPrefix, after: after, limit: Self.pageSlots, keysOnly: false)
        context.start(.scan(request), key: Key(TransactionSlot.keyPrefix), for: expect(step))
    }

    private mutating func store(
        _ marker: SlotMarker, if condition: Condition, for step: Step, _ context: inout NodeContext
    ) {
        let change = RegisterChange.put(value: marker.encoded, ttlMs: nil, condition: condition)
        context.start(.write(change, .quorum), key: SlotMarker.key, for: expect(step))
    }

    private mutating func fail(_ detail: String, _ context: NodeContext) {
        (hasPageFailed, hasRunFailed, obstacle) = (true, true, (detail, obstacle?.sinceMs ?? context.nowMs))
    }

    private mutating func finish(_ context: inout NodeContext) {
        (obstacle, listed, page) = (nil, [], [])
        context.markSlotsFinished()
    }

    private mutating func expect(_ step: Step) -> Requester {
        outstanding += 1
        return .transaction(.migration(step))
    }
}

extension NodeContext {
    /// Records that no intent means anything. A node that cannot store this reads the marker again after its next start.
    mutating func markSlotsFinished() {
        guard !exchange(&areSlotsFinished, with: true), store.readOnlyReason == nil else { return }
        _ = store.apply(.fact(.slotsFinished, [1]))
    }
}
