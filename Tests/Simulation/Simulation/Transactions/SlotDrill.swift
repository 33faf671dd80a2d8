import NodeCore
import Wire

/// A cluster starts on what killed nodes of 0.8.0 have left. Each transaction must take effect as a whole or not at all.
struct SlotDrill {
    /// What has become of a held key. It had the value 1, and its plan has 2.
    private enum Fate: CaseIterable {
        case held, released, overwritten, collected

        func value(isCommitted: Bool) -> Int64? {
            switch self {
            case .held: isCommitted ? 2 : 1
            case .released: 2
            case .overwritten: 7
            case .collected: nil
            }
        }
    }

    private enum Stage: CaseIterable {
        case committed, published, deferred, undecided
        /// Only the node that is down has the plan.
        case hidden

        var isCommitted: Bool { self != .undecided && self != .hidden }
    }

    private let scene: TransactionCluster
    private let seed: UInt64
    private let absent: Int

    init(seed: UInt64) {
        var (dice, limits) = (Dice(seed: seed, 0), CoreLimits())
        limits.repair.repairIntervalMs = 5_000
        let count = dice.chance(0.5) ? 3 : 5
        let cluster = VirtualCluster(count: count, initialMembers: nil, seed: seed, limits: limits, zones: 1)
        cluster.stall = { _, _, _, message in message.roundKey == SlotMarker.key ? nil : 0 }
        (scene, self.seed, absent) = (TransactionCluster(cluster), seed, dice.pick(1...count - 1))
    }

    /// Returns what went wrong.
    func run() -> String? {
        var dice = Dice(seed: seed, 1)
        let cluster = scene.cluster
        let stages = Stage.allCases + (0..<dice.pick(0...80)).map { _ in Stage.allCases[dice.pick(0...4)] }
        var expected: [Key: Int64?] = [:]
        for store in cluster.stores { _ = store.apply(.fact(.slotsFinished, [])) }
        for (number, stage) in stages.enumerated() {
            let fates: [Fate] = [.held, stage.isCommitted ? Fate.allCases[(number + 3) % 4] : .held]
            expected.merge(leave(number, at: stage, stage == .deferred ? [.released] : fates)) { first, _ in first }
        }
        cluster.run(forMs: 100)
        for node in cluster.nodes.indices { cluster.crash(node) }
        cluster.announce(absent, .dead)
        for node in cluster.nodes.indices where node != absent { cluster.restart(node) }
        cluster.run(forMs: 2_000)
        let first = Key("0/0")
        let comparison = RegisterChange.put(value: [], ttlMs: nil, condition: .absent)
        guard scene.number(of: first) == nil,
            scene.ask(.writeRequest(WriteRequest(key: first, consistency: .quorum, change: comparison)))?.errorCode
                == .overloaded
        else { return "a client sees a key without its committed write" }

        (cluster.stall, cluster.weather.lostTypes) = ({ _, _, _, _ in 0 }, [.append])
        cluster.run(forMs: 6_000)
        guard scene.ask(.transact(scene.increment([Key("other")])))?.errorCode == .overloaded else {
            return "a transaction may overtake earlier records"
        }
        guard case .waits(let waits)? = scene.ask(.waitsRequest), !waits.migrationObstacle.isEmpty else {
            return "the obstacle has no name"
        }
        cluster.restart(absent)
        cluster.run(forMs: 4_000)
        cluster.weather = Weather()
        cluster.run(forMs: 25_000)
        return check(expected, records: stages.indices.filter { stages[$0].isCommitted }.map(UInt8.init))
    }

    private func check(_ expected: [Key: Int64?], records: [UInt8]) -> String? {
        for (key, value) in expected.sorted(by: { $0.key < $1.key }) where scene.number(of: key, at: absent) != value {
            return "\(key) does not have \(value ?? 0)"
        }
        guard scene.log()?.records.flatMap(\.value).sorted() == records else { return "a record is missing or surplus" }
        let left = scene.cluster.stores.flatMap(\.registers).filter { key, state in
            state.accepted?.cell.intent != nil || SystemKeys(key) == .slot && state.accepted?.cell.contentBytes ?? 0 > 0
        }
        guard left.isEmpty else { return "\(left.count) intents and slots stay" }
        return scene.ask(.transact(scene.increment([Key("0/0")])), at: absent)?.transacted?.writes.first?.number == 3
            ? nil : "transactions do not resume"
    }

    /// Stores the keys and the slot of one transaction, and returns the values that its keys must end with.
    private func leave(_ number: Int, at stage: Stage, _ fates: [Fate]) -> [Key: Int64?] {
        func ballot(_ step: UInt64) -> Ballot {
            Ballot(
                time: HybridTime(HybridTime(milliseconds: scene.cluster.wallMs).rawValue + 8 * UInt64(number) + step),
                node: NodeID(1))
        }
        func cell(_ value: Int, _ step: UInt64, base: Ballot? = nil) -> Cell {
            Cell(version: ballot(step), base: base, content: .value(Array("\(value)".utf8)), expiryMs: nil)
        }
        let (attempt, planned) = (ballot(1), cell(2, 2, base: ballot(0)))
        var held = cell(1, 0)
        held.intent = Intent(attempt: attempt, slot: UInt8(number), sinceMs: 1)
        let keys = fates.indices.map { Key("\(number)/\($0)") }
        for (key, fate) in zip(keys, fates) where fate != .collected {
            store(fate == .held ? held : fate == .released ? planned : cell(7, 3), at: key, under: ballot(4))
        }
        var batch = scene.increment([], publishing: UInt8(number)).batches[0].batch
        batch = batch.renumbered(producerID: 0, sequence: UInt64(2 * number + 1))
        let publish = PublishTagged(partition: scene.partition, from: 0, batch: batch)
        let plan = TransactionSlot(
            attempt: attempt, releases: stage == .deferred ? [] : keys.map { .init(key: $0, planned: planned) },
            publishes: [publish])
        let slot = (0...).lazy.map { SystemKeys.slot.key("\(number)/\($0)") }.first {
            scene.replicas(of: $0).contains(absent)
        }
        if let slot, stage != .undecided {
            let stored = Cell(version: ballot(5), base: nil, content: .value(plan.encoded), expiryMs: nil)
            store(stored, at: slot, under: ballot(5), on: stage == .hidden ? [absent] : nil)
        }
        if stage == .published, let primary = scene.log()?.primary {
            scene.deliver(.publishTagged(publish), from: 0, to: primary)
        }
        return Dictionary(uniqueKeysWithValues: zip(keys, fates.map { $0.value(isCommitted: stage.isCommitted) }))
    }

    private func store(_ cell: Cell, at key: Key, under ballot: Ballot, on nodes: [Int]? = nil) {
        for node in nodes ?? scene.replicas(of: key) {
            scene.deliver(
                .accept(Accept(key: key, ballot: ballot, cell: cell, next: nil)), from: node == 0 ? 1 : 0, to: node)
        }
    }
}

extension TransactionSlot {
    /// The value that 0.8.0 stored for it.
    package var encoded: [UInt8] {
        var writer = ByteWriter()
        writer.integer(UInt8(1))
        writer.ballot(attempt)
        writer.bool(true)
        writer.list(releases) { writer, release in
            writer.key(release.key)
            writer.ballot(attempt)
            writer.optional(release.planned) { $0.cell($1) }
        }
        writer.list(publishes) { $1.encode(into: &$0) }
        return writer.bytes
    }
}
