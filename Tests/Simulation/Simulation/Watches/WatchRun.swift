import NodeCore
import Wire

/// Clients put, delete and renew keys while others watch them. Each event must be a state that its key has had, none may go back, and
/// the last one must be the final state.
final class WatchRun {
    /// A write of one key. Its value is its number.
    private struct Write {
        let key: Key
        let client: Int
        var isDeletion = false
        /// The version that it renews, which must not have expired if it succeeds.
        var renewed: Ballot?
        var outcome = Outcome.unknown
    }

    private enum Outcome: Equatable {
        case unknown, refused
        case applied(Ballot?)
    }

    private let scene: TransactionCluster
    private let keys = (0..<6).map { Key("w/\($0)") }
    private let isStormy: Bool
    private var dice: Dice
    private var watchers: [Watcher] = []
    private var writes: [Write] = []
    private var pending: [Int] = []
    /// Values that a client will renew, and when.
    private var renewals: [(key: Key, version: Ballot, atMs: UInt64)] = []
    private var events: [ScanItem] = []
    private var failures: [Failure] = []
    private var down: Int?

    init(seed: UInt64, isTracing: Bool) {
        var dice = Dice(seed: seed, 0)
        var limits = CoreLimits()
        limits.virtualNodes = 4
        let members = dice.pick(3...5)
        scene = TransactionCluster(nodes: members + 1, members: members, seed: seed, limits: limits)
        (isStormy, self.dice) = (dice.chance(0.6), dice)
        (cluster.skipsIdleTicks, cluster.isTracing) = (true, isTracing)
        cluster.syncMs = 1...self.dice.pick(1...25 as ClosedRange<UInt64>)
        watchers = (1...4).map { Watcher($0 % 2 == 0 ? .keys(keys) : .prefix(Array("w/".utf8)), number: $0) }
    }

    private var cluster: VirtualCluster { scene.cluster }

    func run() -> RunResult {
        if isStormy {
            (cluster.weather.loss, cluster.weather.duplication) = (dice.pick(0...0.005), dice.pick(0...0.02))
        }
        let changeStep = dice.pick(0...600)
        for step in 0..<400 {
            if step == changeStep { changeRing() }
            if step > 20, dice.chance(0.15) { write() }
            if isStormy, dice.chance(0.01) { injectFault() }
            advance(byMs: 20)
        }
        if down != nil { injectFault() }
        (cluster.weather, renewals) = (Weather(), [])
        for _ in 0..<200 {
            advance(byMs: 100)
            renewals = []
        }
        for event in events { judge(event) }
        for key in keys { compareFinalState(of: key) }
        require(isStormy || events.count > 20, "progress", "the watchers got only \(events.count) events")
        return RunResult(failures: Array(failures.prefix(10)), digest: cluster.answersDigest, trace: cluster.trace)
    }

    private func advance(byMs milliseconds: UInt64) {
        cluster.run(forMs: milliseconds)
        pending.removeAll(where: recordResponse)
        while let index = renewals.firstIndex(where: { $0.atMs <= cluster.wallMs }) {
            let (key, version, _) = renewals.remove(at: index)
            transact(key, checking: .init(key: key, kind: .version, version: version), renewing: version)
        }
        for index in watchers.indices {
            for (item, goesBack) in watchers[index].takeTurn(in: scene) {
                require(!goesBack, "order", "\(item.key) goes back to \(item.cell)")
                events.append(item)
            }
        }
    }

    // MARK: Writes

    private func write() {
        let key = keys[dice.pick(0...keys.count - 1)]
        switch dice.pick(0...5 as ClosedRange<Int>) {
        case 0:
            let deletion = WriteRequest(key: key, consistency: .quorum, change: .delete(condition: .none))
            begin(Write(key: key, client: scene.send(.writeRequest(deletion), to: anyMember()), isDeletion: true))
        case 1, 2:
            let put = Message.put(writes.count, to: key, ttlMs: dice.chance(0.7) ? 1_000 : nil)
            begin(Write(key: key, client: scene.send(put, to: anyMember())))
        case 3: transact(key, checking: .init(key: Key("never"), kind: .absent))
        default: transact(key, checking: .init(key: Key("never"), kind: .bytes, value: [1]))
        }
    }

    private func transact(_ key: Key, checking check: Transact.Check, renewing version: Ballot? = nil) {
        var request = scene.increment([Key("count")], publishing: dice.chance(0.5))
        request.checks = [check]
        request.writes.insert(.init(key: key, kind: .put, value: Array("\(writes.count)".utf8), ttlMs: 1_000), at: 0)
        begin(Write(key: key, client: scene.send(.transact(request), to: anyMember()), renewed: version))
    }

    private func begin(_ write: Write) {
        pending.append(writes.count)
        writes.append(write)
    }

    /// Returns whether the write has got its response.
    private func recordResponse(of number: Int) -> Bool {
        var written: (version: Ballot?, expiryMs: UInt64?)?
        switch cluster.answer(of: writes[number].client) {
        case nil: return false
        case .writeAnswer(let answer)? where answer.applied: written = (answer.version, answer.expiryMs)
        case .transacted(let answer)? where answer.failures.isEmpty:
            written = (answer.writes[0].version, answer.writes[0].expiryMs)
        case .transacted?: writes[number].outcome = .refused
        default: break
        }
        if let written { writes[number].outcome = .applied(written.version) }
        if let version = written?.version, let expiryMs = written?.expiryMs, dice.chance(0.7) {
            renewals.append((writes[number].key, version, expiryMs - dice.pick(0...120 as ClosedRange<UInt64>)))
        }
        return true
    }

    // MARK: Checks

    private func judge(_ event: ScanItem) {
        let (cell, own) = (event.cell, writes.filter { $0.key == event.key })
        let isPossible: Bool
        if let number = cell.value(atMs: 0).flatMap(Int64.init(counter:)) {
            isPossible = writes[Int(number)].key == event.key && writes[Int(number)].outcome != .refused
        } else if cell.expiryMs != nil {
            isPossible = !own.contains {
                $0.renewed == cell.version && $0.outcome != .refused && $0.outcome != .unknown
            }
        } else {
            let outcomes: [Outcome] = [.unknown, .applied(nil), .applied(cell.version)]
            isPossible = cell.version != .zero && own.contains { $0.isDeletion && outcomes.contains($0.outcome) }
        }
        require(isPossible, "history", "\(event.key) has never been \(cell)")
    }

    private func compareFinalState(of key: Key) {
        guard
            case .readAnswer(let answer)? = scene.ask(.readRequest(ReadRequest(key: key, consistency: .quorum)), at: 1)
        else {
            return require(false, "progress", "\(key) cannot be read")
        }
        for (index, watcher) in watchers.enumerated() {
            require(
                watcher.cells[key]?.value(atMs: 0) == answer.cell?.value(atMs: 0), "final state",
                "watcher \(index) shows \(key) as \(String(describing: watcher.cells[key]))")
        }
    }

    private func require(_ condition: Bool, _ check: String, _ detail: @autoclosure () -> String) {
        if !condition { failures.append(Failure(check: check, detail: detail())) }
    }

    // MARK: Faults

    /// The last node starts outside the ring.
    private func anyMember() -> Int { dice.pick(0...cluster.virtualNodes.count - 2) }

    private func changeRing() {
        let count = cluster.virtualNodes.count
        let change: RingChange = count > 4 && dice.chance(0.5) ? .remove("n1") : .add("n\(count)")
        _ = scene.send(.changeRing(ChangeRing(change: change, dryRun: false)), to: 1)
    }

    private func injectFault() {
        if let node = down.take() {
            cluster.heal()
            cluster.restart(node)
            return cluster.announce(node, .alive)
        }
        let node = anyMember()
        down = node
        if dice.chance(0.7) {
            cluster.crash(node, keeping: dice.pick(0...3))
        } else {
            for other in cluster.virtualNodes.indices where other != node { cluster.cut(node, other) }
        }
        cluster.announce(node, .dead)
    }
}
