package import Wire

/// Where a next change of a key may go without a prepare: the replicas have promised its ballot along with their last
/// acceptance (CASPaxos, Rystsov 2018, section 2.2.1).
package struct PromisedPaths {
    /// A ballot that a majority has promised to this coordinator, and what that majority has accepted last.
    package struct Path {
        let ballot: Ballot
        private(set) var newest: AcceptedCell
        /// Whether the value's bytes were left out of `newest`.
        private var lacksValue = false

        /// A path that keeps a value of up to `valueBytesMax`. A larger one would take the room of many paths.
        package init(ballot: Ballot, newest: AcceptedCell, valueBytesMax: Int = .max) {
            self.ballot = ballot
            self.newest = newest
            if case .value(let bytes) = newest.cell.content, bytes.count > valueBytesMax {
                self.newest.cell.content = .value([])
                lacksValue = true
            }
        }

        /// Whether it has all that a change needs. Without the value it only serves changes that replace it unread: a comparison that
        /// fails commits the value again and returns it.
        package func serves(_ change: RegisterChange) -> Bool {
            guard lacksValue, !Mutation.fastPathWithoutValue.isOn else { return true }
            switch change {
            case .put(_, _, let condition), .delete(let condition):
                return condition == .none || condition == .version(newest.cell.version)
            case .acquire, .renew, .release: return false
            }
        }
    }

    // What was not used while as many came after it goes, half of all at a time.
    private var newer: [Key: Path] = [:]
    private var older: [Key: Path] = [:]
    private var newerBytes = 0

    /// None yet.
    package init() {}

    /// Remembers a path.
    /// - Parameters:
    ///   - max: paths that are remembered at a time, at most.
    ///   - bytesMax: about what they may take in memory, in bytes.
    package mutating func remember(_ key: Key, _ path: Path, max: Int, bytesMax: Int) {
        if newer.count >= max / 2 || newerBytes >= bytesMax / 2 { dropOlder() }
        if !older.isEmpty { older[key] = nil }
        newerBytes += Self.bytes(key, path)
        if let replaced = newer.updateValue(path, forKey: key) { newerBytes -= Self.bytes(key, replaced) }
    }

    /// Drops the paths that were not renewed since the previous call.
    mutating func dropOlder() { (older, newer, newerBytes) = (newer, [:], 0) }

    /// Gives a path out; it is good for one operation, once.
    package mutating func take(_ key: Key) -> Path? {
        if Mutation.fastBallotReused.isOn { return newer[key] ?? older[key] }
        return remove(key)
    }

    private mutating func remove(_ key: Key) -> Path? {
        if !newer.isEmpty, let path = newer.removeValue(forKey: key) {
            newerBytes -= Self.bytes(key, path)
            return path
        }
        return older.isEmpty ? nil : older.removeValue(forKey: key)
    }

    /// A path is of no use any more.
    mutating func drop(_ key: Key) { _ = remove(key) }

    /// No path outlives its epoch.
    mutating func dropAll() { self = PromisedPaths() }

    private static func bytes(_ key: Key, _ path: Path) -> Int {
        // The arrays of key and value have headers, and a dictionary is not full.
        let value = if case .value(let bytes) = path.newest.cell.content { bytes.count } else { 0 }
        return 2 * (MemoryLayout<Key>.stride + MemoryLayout<Path>.stride) + 64 + key.bytes.count + value
    }
}

/// Keys on which proposers have collided lately.
struct Collisions {
    private var untilMs: [Key: UInt64] = [:]
    private var lastMs: UInt64 = 0

    private static let keysMax = 4_096
    private static let durationMs: UInt64 = 1_000

    /// A proposal on this key was refused.
    mutating func note(_ key: Key, nowMs: UInt64) {
        if untilMs.count >= Self.keysMax { untilMs = untilMs.filter { $0.value > nowMs } }
        if untilMs.count < Self.keysMax { untilMs[key] = nowMs + Self.durationMs }
        lastMs = nowMs
    }

    mutating func dropIfOver(nowMs: UInt64) {
        if !untilMs.isEmpty, nowMs >= lastMs + Self.durationMs { untilMs = [:] }
    }

    /// Whether one was within the last second.
    func isHot(_ key: Key, nowMs: UInt64) -> Bool {
        guard !untilMs.isEmpty, let until = untilMs[key] else { return false }
        return nowMs < until
    }
}

/// The one-round-trip path of changes that depend on what is there.
extension RegisterCoordinator {
    mutating func dropUnusedPaths() { promisedPaths.dropOlder() }

    /// A change on an outdated path is refused, and its outcome is unknown once two transactions have come between.
    mutating func dropPaths(changedBy plan: VotePlan) {
        for entry in plan.keys where entry.cell != nil { promisedPaths.drop(entry.key) }
    }

    /// Runs a conditional change on a ballot that is promised already; says whether there was one.
    mutating func runFast(_ operation: Operation, _ context: inout NodeContext) -> Bool {
        let key = operation.key
        // Without a quorum a prepare is refused for certain, whereas an accept leaves the outcome unknown.
        guard !context.hasLostQuorum(of: key) || LinkMutation.proposesWithoutQuorum.isOn
        else { return false }
        guard !collisions.isHot(key, nowMs: context.nowMs), let path = promisedPaths.take(key) else { return false }
        // The other replicas have probably raised their floors too, and would refuse the ballot.
        guard path.ballot > context.promises.floor, case .write(let wanted, _) = operation.goal, path.serves(wanted),
            !operation.needsFreshBallot
        else { return false }
        // The promise may be forgotten with a tombstone when it is old enough.
        guard path.ballot.time.milliseconds + context.limits.resolveAgeMaxMs > context.clock.latest.milliseconds
        else { return false }
        // A value that is about to expire is judged by more clocks than this one.
        if let expiry = context.steps.endMs(of: path.newest.cell),
            expiry <= operation.stampMs + context.limits.clockDriftMaxMs + context.limits.operationTimeoutMs
        {
            return false
        }
        context.counters[.fastPaths] += 1
        operation.ballot = path.ballot
        operation.newest = path.newest
        if Mutation.fastMismatchFromMemory.isOn,
            case .refuse = wanted.evaluate(
                current: path.newest.cell, ballot: path.ballot, stampMs: operation.stampMs, context.steps)
        {
            finish(
                operation,
                .written(WriteAnswer(applied: false, version: nil, expiryMs: nil, current: path.newest.cell)), &context)
            return true
        }
        // A comparison that fails is committed like any other: what this coordinator remembers may have been passed.
        change(operation, path.newest.cell, &context)
        return true
    }

    /// The ballot that an accept asks the replicas to promise along: only for operations that others like it follow.
    mutating func nextBallot(for operation: Operation, _ context: inout NodeContext) -> Ballot? {
        switch operation.goal {
        case .write(_, .serial): break
        default: guard operation.isConditional else { return nil }
        }
        guard !RingRegister.isOne(operation.key),
            !collisions.isHot(operation.key, nowMs: context.nowMs)
        else { return nil }
        return context.freshBallot()
    }

    /// A majority has accepted: when a majority of these have promised the next ballot, the next change takes it.
    @inline(__always)
    mutating func rememberPath(_ operation: Operation, _ context: NodeContext) {
        guard operation.nextBallot != .zero, let cell = operation.proposal else { return }
        guard operation.replicaSet.isQuorum(operation.promisedNext) || Mutation.fastPathWithoutPromise.isOn else {
            return
        }
        promisedPaths.remember(
            operation.key,
            PromisedPaths.Path(
                ballot: operation.nextBallot, newest: AcceptedCell(ballot: operation.ballot, cell: cell),
                valueBytesMax: limits.promisedValueBytesMax),
            max: limits.promisedPathsMax, bytesMax: limits.promisedPathsBytesMax)
    }
}
