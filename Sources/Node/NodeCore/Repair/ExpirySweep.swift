import DequeModule
import Wire

/// Frees expired values that collection cannot drop in time: at once on a full disk, and after the grace period while a replica is dead.
///
/// A pass walks this node's registers and starts a serial read of each expired one. That read proposes the value's tombstone
/// (`Cell.swept`), so a majority decides, and a replica with a stale copy or a wrong clock cannot free a live value.
struct ExpirySweep {
    /// Which expired values a pass frees.
    private enum Scope {
        /// Those whose first replica is this node, so that full nodes do not compete for a key.
        case own
        case all
        /// Those past the grace period that have a dead replica, and this node as their first living one.
        case uncollectable
    }

    private struct Pass {
        let scope: Scope
        let beganMs: UInt64
        var after: Key?
        var hasMore = true
        var found: Deque<(key: Key, bytes: Int)> = []
    }

    private let limits: CoreLimits.Repair
    private var pass: Pass?
    private var resumeMs: UInt64 = 0
    /// When the ring is next searched for a dead member.
    private var nextReviewMs: UInt64
    private(set) var inFlight = 0
    /// Expired values whose read has succeeded.
    private(set) var sweptCount: UInt64 = 0

    init(limits: CoreLimits.Repair, nowMs: UInt64) {
        self.limits = limits
        nextReviewMs = limits.repairIntervalMs > 0 ? nowMs + limits.repairIntervalMs : .max
    }

    var isIdle: Bool { pass == nil }

    /// Begins a pass if one is due, and goes on with it. A pass runs to its end although the disk has room meanwhile.
    mutating func advance(_ context: inout NodeContext) {
        guard inFlight == 0, context.nowMs >= resumeMs else { return }
        if pass == nil, context.store.acceptsOnlyDeletions, !Mutation.fullDiskKeepsExpired.isOn {
            pass = Pass(scope: .own, beganMs: context.nowMs)
        }
        if pass == nil, context.nowMs >= nextReviewMs {
            nextReviewMs = context.nowMs + limits.repairIntervalMs
            if context.ring?.members.contains(where: { context.isDead($0.id) }) == true {
                pass = Pass(scope: .uncollectable, beganMs: context.nowMs)
            }
        }
        guard pass != nil, let ring = context.ring, ring.next == nil, context.isReplicaReady,
            context.store.acceptsDeletions, context.hasRoomForBackgroundWork
        else { return }
        if pass?.found.isEmpty == true { readPage(ring, &context) }
        startGroup(&context)
    }

    /// Takes the result of one key's read. A key that failed is left to the next pass.
    mutating func finishKey(_ result: OperationResult, _ context: inout NodeContext) {
        inFlight -= 1
        if case .read = result { sweptCount += 1 } else { resumeMs = context.nowMs + limits.sweepRetryPauseMs }
        if pass?.found.isEmpty == false { advance(&context) }
    }

    private mutating func readPage(_ ring: Ring, _ context: inout NodeContext) {
        guard var pass else { return }
        guard pass.hasMore else { return end(pass, nowMs: context.nowMs) }
        let query = RegisterQuery(
            .tokens(.all, after: pass.after), limit: limits.repairKeysPerTick, bytesMax: limits.repairSliceBytes,
            readMsMax: limits.repairIdleSliceMs)
        guard context.isLoaded(.registers(query), orPark: .job(.expirySweep)) else { return }
        let page: RegisterPage
        do throws(StoreError) { page = try context.store.registers(query) } catch {
            context.counters[.storeErrors] += 1
            _ = context.noticeDamage(error)
            return end(pass, nowMs: context.nowMs)
        }
        for item in page.items {
            guard let cell = item.state.accepted?.cell, cell.isLongExpired(atMs: context.wallMs, context),
                cell.contentBytes >= limits.sweepValueBytesMin,
                includes(cell, on: ring.replicas(of: item.key.token), in: pass.scope, context)
            else { continue }
            pass.found.append((item.key, cell.contentBytes))
        }
        (pass.after, pass.hasMore) = (page.items.last?.key, page.hasMore)
        self.pass = pass
    }

    private func includes(_ cell: Cell, on replicas: [NodeID], in scope: Scope, _ context: NodeContext) -> Bool {
        switch scope {
        case .own: return replicas.first == context.identity.id
        case .all: return true
        case .uncollectable:
            let living = replicas.filter { !context.isDead($0) }
            let lacksOnlyMinority = living.count < replicas.count && 2 * living.count > replicas.count
            return lacksOnlyMinority && living.first == context.identity.id
                && (context.steps.endMs(of: cell) ?? 0) + context.limits.graceMs < context.wallMs
        }
    }

    /// A promise journals the value once more, so a group is small beside the disk's reserve.
    private mutating func startGroup(_ context: inout NodeContext) {
        var bytes = 0
        while inFlight < limits.repairKeysInFlight, bytes < limits.sweepBytesInFlight,
            let next = pass?.found.popFirst()
        {
            inFlight += 1
            bytes += next.bytes
            context.start(.read(.serial), key: next.key, for: .expirySweep)
        }
    }

    private mutating func end(_ ended: Pass, nowMs: UInt64) {
        pass = ended.scope == .own ? Pass(scope: .all, beganMs: ended.beganMs) : nil
        if pass == nil { resumeMs = nowMs + max(limits.sweepPauseMs, nowMs - ended.beganMs) }
    }
}

extension Cell {
    /// Whether it is a value that has expired by every clock that the cluster tolerates.
    fileprivate func isLongExpired(atMs nowMs: UInt64, _ context: NodeContext) -> Bool {
        guard case .value = content, intent == nil, let endMs = context.steps.endMs(of: self) else { return false }
        return endMs + 2 * context.limits.clockDriftMaxMs <= nowMs
    }

    /// What the sweep proposes for the newest cell under a promised ballot: the tombstone that clients see of an expired value
    /// already, with the same version, or else the cell itself.
    func swept(under ballot: Ballot, _ context: NodeContext) -> Cell {
        guard isLongExpired(atMs: ballot.time.milliseconds, context) || Mutation.sweepFreesLiveValues.isOn else {
            return self
        }
        return Cell(version: version, base: base, content: .tombstone, expiryMs: expiryMs)
    }
}
