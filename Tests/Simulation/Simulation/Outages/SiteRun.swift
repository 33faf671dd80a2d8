import NodeCore
import Wire

/// Three or four zones of one to four nodes have three or five replicas. One zone is cut off, lost for good, and replaced in one change
/// of the ring. The other zones must serve everything meanwhile, and every confirmed write must be there at the end.
final class SiteRun {
    private static let keyCount = 40
    private static let deadlineMs: UInt64 = 30_000

    private var dice: Dice
    private let scene: TransactionCluster
    private let replicas: Int
    private let lost: [Int]
    private let kept: [Int]
    private let spares: [Int]
    /// Whether the ring was laid out before 0.8.0, without regard to the loss of a zone.
    private let isUpgraded: Bool
    private var topics: [TopicInfo] = []
    /// The keys whose puts, and the partitions whose records, were confirmed.
    private var confirmed: (keys: [Key], records: [(partition: PartitionID, value: UInt8)]) = ([], [])
    private var round: UInt8 = 0
    private var cluster: VirtualCluster { scene.cluster }

    init(seed: UInt64) {
        var dice = Dice(seed: seed, 0)
        let replicas = dice.chance(0.6) ? 5 : 3
        var sizes: [Int]
        repeat {
            sizes = (0..<(dice.chance(0.8) ? 3 : 4)).map { _ in dice.pick(1...4) }
        } while sizes.reduce(0, { $0 + min($1, replicas / 2) }) < replicas
        // The ids rise with the index, so the order decides which zones have the lowest.
        var zones: [String] = []
        for (zone, size) in sizes.enumerated() {
            for _ in 0..<size { zones.insert("z\(zone)", at: dice.pick(0...zones.count)) }
        }
        let (count, lostZone) = (zones.count, zones[dice.pick(0...zones.count - 1)])
        lost = zones.indices.filter { zones[$0] == lostZone }
        kept = zones.indices.filter { zones[$0] != lostZone }
        spares = Array(count..<count + lost.count)
        var limits = CoreLimits()
        (limits.virtualNodes, limits.replicationFactor, limits.topics.balanceIntervalMs) = (4, replicas, 500)
        isUpgraded = dice.chance(0.4)
        let cluster = VirtualCluster(
            zones: zones + lost.map { _ in lostZone }, initialMembers: count, seed: seed, limits: limits)
        if isUpgraded { Self.storeRingByHosts(on: 0..<count, of: cluster) }
        scene = TransactionCluster(cluster)
        scene.cluster.skipsIdleTicks = true
        (self.dice, self.replicas) = (dice, replicas)
    }

    private static func storeRingByHosts(on nodes: Range<Int>, of cluster: VirtualCluster) {
        let members = cluster.virtualNodes[nodes].map(\.identity).map {
            RingMember(
                id: $0.id, name: $0.name, address: $0.address, zone: $0.zone, virtualNodes: cluster.limits.virtualNodes)
        }
        let layout = RingLayout(spreading: members, replicationFactor: cluster.limits.replicationFactor, by: .hosts)
        var writer = ByteWriter()
        Ring(
            clusterID: ClusterID(high: 1, low: 1), epoch: Epoch(1), layout: layout,
            acceptors: layout.acceptors(by: .zones)
        )
        .encode(into: &writer)
        for node in nodes {
            cluster.crash(node)
            _ = cluster.stores[node].apply(.fact(.ring, writer.bytes))
            _ = cluster.stores[node].sync()
        }
        for node in nodes { cluster.restart(node) }
    }

    func run() -> RunResult {
        let failure = upgrade() ?? createTopics() ?? loseZone() ?? replaceZone() ?? findConfirmedWrites()
        return RunResult(failures: failure.map { [$0] } ?? [], digest: cluster.answersDigest)
    }

    private var ring: Ring? { cluster.nodes[kept[0]]?.ring }

    /// A ring from before 0.8.0 spreads itself.
    private func upgrade() -> Failure? {
        guard isUpgraded else { return nil }
        var epoch = Epoch.none
        let isSpread = cluster.run(forMs: 60_000) {
            guard let ring = self.ring, ring.next == nil, exchange(&epoch, with: ring.epoch) != ring.epoch else {
                return false
            }
            return ring.layout.zoneCount == 1 || !ring.isOutdated
        }
        cluster.run(forMs: 1_000)
        return isSpread ? nil : Failure(check: "upgrade", detail: "the ring stays outdated")
    }

    private func createTopics() -> Failure? {
        for factor in Set([3, replicas]).sorted() {
            let settings = TopicConfiguration(partitions: 4, replicationFactor: UInt16(factor))
            guard
                case .topics(let made)? = scene.ask(
                    .createTopic(CreateTopic(name: "t\(factor)", configuration: settings)))
            else { return Failure(check: "liveness", detail: "a healthy cluster creates no topic") }
            topics += made.topics
        }
        return requireService(check: "liveness")
    }

    private func loseZone() -> Failure? {
        let others = kept + spares
        for (node, other) in lost.flatMap({ node in others.map { (node, $0) } }) {
            cluster.cut(node, other)
            cluster.cut(other, node)
        }
        let before = (confirmed.keys.count, confirmed.records.count)
        _ = write(through: lost)
        guard (confirmed.keys.count, confirmed.records.count) == before else {
            return Failure(check: "minority", detail: "the zone that is cut off confirms writes")
        }
        for node in lost {
            cluster.crash(node)
            cluster.announceStop(node)
        }
        return requireService(check: "outage")
    }

    private func replaceZone() -> Failure? {
        func names(_ nodes: [Int]) -> String { nodes.map { "n\($0 + 1)" }.joined(separator: ",") }
        return change(.replace(names(lost), with: names(spares)), check: "repair") ?? requireService(check: "repair")
    }

    private func change(_ change: RingChange, check: String) -> Failure? {
        let response = scene.ask(.changeRing(ChangeRing(change: change, dryRun: false)), at: kept[0])
        guard case .ringPlan(let plan)? = response else {
            return Failure(check: check, detail: "\(change) is refused: \(String(describing: response))")
        }
        let hasEnded = cluster.run(forMs: Self.deadlineMs) {
            kept.allSatisfy { cluster.virtualNodes[$0].node?.ring.map { $0.epoch > plan.epoch } == true }
        }
        return hasEnded ? nil : Failure(check: check, detail: "\(change) does not end")
    }

    /// The zones that are kept must confirm a whole round of writes, and list the keys.
    private func requireService(check: String) -> Failure? {
        let endMs = cluster.nowMs + Self.deadlineMs
        while !write(through: kept) {
            guard cluster.nowMs < endMs, round < .max - 2 else {
                return Failure(check: check, detail: "some writes keep failing")
            }
            cluster.run(forMs: 1_000)
        }
        let response = scene.ask(
            .scanRequest(ScanRequest(prefix: Array("k".utf8), after: [], limit: 10, keysOnly: true)), at: kept[0])
        return response?.type == .scanAnswer
            ? nil : Failure(check: "listing", detail: "\(String(describing: response))")
    }

    /// Puts new keys, and offers each partition's record to all these nodes. Returns whether everything was confirmed.
    private func write(through nodes: [Int]) -> Bool {
        round += 1
        guard let batch = try? RecordBatch(records: [Record(key: nil, value: [round], timestampMs: 1)]) else {
            return false
        }
        let puts = (0..<Self.keyCount).map { number in
            let key = Key("k\(round)-\(number)")
            return (key, scene.send(.put(1, to: key), to: nodes[dice.pick(0...nodes.count - 1)]))
        }
        let partitions = topics.flatMap { topic in
            topic.partitions.map { PartitionID(topic: topic.id, index: $0.index) }
        }
        let leaders = nodes == kept ? cluster.virtualNodes.indices.filter { cluster.virtualNodes[$0].isUp } : nodes
        let publishes = partitions.map { id in
            (id, leaders.map { scene.send(.produce(Produce(partition: id, batch: batch)), to: $0) })
        }
        cluster.run(forMs: nodes == kept ? 300 : cluster.limits.operationTimeoutMs)
        let keys = puts.filter { cluster.answer(of: $1)?.type == .writeAnswer }.map(\.0)
        let records = publishes.filter { $1.contains { cluster.answer(of: $0)?.type == .produced } }.map {
            ($0.0, round)
        }
        (confirmed.keys, confirmed.records) = (confirmed.keys + keys, confirmed.records + records)
        return keys.count == puts.count && records.count == partitions.count
    }

    private func findConfirmedWrites() -> Failure? {
        if let key = confirmed.keys.first(where: { scene.number(of: $0, at: spares[0]) != 1 }) {
            return Failure(check: "lost", detail: "the confirmed key \(key) is missing")
        }
        for partition in Set(confirmed.records.map(\.partition)).sorted() {
            var values: [[UInt8]?] = []
            // The leadership may be moving to a new node.
            for _ in 0..<10 where values.isEmpty {
                values = scene.batches(of: partition)?.batches.flatMap { (try? $0.records()) ?? [] }.map(\.value) ?? []
                cluster.run(forMs: values.isEmpty ? 500 : 0)
            }
            if confirmed.records.contains(where: { $0.partition == partition && !values.contains([$0.value]) }) {
                return Failure(check: "lost", detail: "a confirmed record of \(partition) is missing")
            }
        }
        return nil
    }
}
