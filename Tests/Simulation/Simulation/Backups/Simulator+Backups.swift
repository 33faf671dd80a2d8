import NodeCore
import Wire

/// What a backup has saved.
struct SimulatedBackup {
    let beganMs: UInt64
    var keys: Set<Key> = []
    var logs: [PartitionID: (offsets: Range<Offset>, batches: [RecordBatch])] = [:]
}

/// Takes backups with the values that `stormo backup save` uses. The cluster runs on while the command waits.
extension Simulator {
    /// Takes one backup after another during the faults.
    func takeBackups() {
        guard scenario.workload == .backups else { return }
        backups.dice = Dice(seed: scenario.seed, Scenario.backupDice, 1)
        backups.isWriting = true
        writeBesideBackups()
        for _ in 0..<8 where failures.isEmpty {
            cluster.run(forMs: backups.dice.pick(10...300))
            // A node that the command does not reach works on without a pause.
            let nodes = cluster.virtualNodes.filter { $0.isUp && !backups.dice.chance(0.1) }.map(\.identity.id)
            do { check(try takeBackup(at: nodes)) } catch {
                note("the backup fails: \(error)")
                statistics.add(.outcomes, "backups given up")
            }
        }
        backups.isWriting = false
    }

    /// Without faults, abandoned pins go and a backup succeeds.
    func finalBackup() {
        guard scenario.workload == .backups else { return }
        cluster.run(forMs: scenario.limits.pins.leaseMs + scenario.limits.idleTickMs + VirtualNode.tickMs)
        for node in cluster.nodes where node?.gauges.contains(.init(name: "backup_pins", value: 0)) == false {
            return fail("liveness", "a pin has outlived its lease")
        }
        for attemptsLeft in (0..<5).reversed() {
            do { return check(try takeBackup(at: cluster.virtualNodes.map(\.identity.id))) } catch {
                if attemptsLeft == 0 { fail("liveness", "no backup succeeds with all faults over: \(error)") }
                cluster.run(forMs: 500)
            }
        }
    }

    private func takeBackup(at nodes: [NodeID]) throws -> SimulatedBackup {
        let silenced = silencePrimary()
        let recovering = recoveringNodes
        var backup = SimulatedBackup(beganMs: cluster.nowMs)
        let (id, pauseMs) = (backups.dice.number(), scenario.limits.pins.pauseMsMax)
        let gapMs =
            isStormy ? backups.dice.pick([(0, weight: 2), (pauseMs / 3, weight: 3), (pauseMs * 2, weight: 1)]) : nil
        let pinned = exchange(
            Cut.round(.pin(PinRequest(id: id)), to: nodes), timeoutMs: pauseMs / 2, gapMsMax: gapMs ?? 0)
        let kept = exchange(Cut.round(.keepPin(KeepPin(id: id, needsKeys: true)), to: nodes))
        // A command that is killed leaves its pins behind.
        defer { if !isStormy || backups.dice.chance(0.9) { _ = exchange(Cut.round(.unpin(Unpin(id: id)), to: nodes)) } }
        let withoutKeys = recovering.filter(recoveringNodes.contains)
        if let silenced { replacePrimary(silenced) }
        let cut = try Cut(id: id, pinned: pinned, kept: kept)
        for node in withoutKeys where CutScan(cut, prefix: []).requests?[node] != nil {
            fail("backup quorum", "the backup counts node \(node), which has lost its keys")
        }
        if silenced == nil, backups.dice.chance(0.3) { cluster.run(forMs: backups.dice.pick(1...400)) }

        var plans = try CommittedPlans(reading: cut) { read($0, in: cut) }
        if plans.votedCells(under: []).nextKey(before: nil) != nil {
            statistics.add(.outcomes, "keys finished by backups")
        }
        for (key, cell) in try cells(under: [], in: cut, plans: plans) where cell.content != .tombstone {
            backup.keys.insert(key)
        }
        let configurations = try cells(under: PartitionConfiguration.keyPrefix(nil), in: cut)
        for id in logs.partitions + [backups.ledger].compactMap(\.self) {
            let stored = configurations.first { $0.key == PartitionConfiguration.key(id) }?.cell.value(atMs: cut.timeMs)
            var log = (offsets: Offset(0)..<0, batches: [RecordBatch]())
            if let partition = CutPartition(id, stored.flatMap { PartitionConfiguration($0) }, in: cut) {
                log = try readAnyLog(of: partition, in: cut)
            }
            if let configuration = stored.flatMap({ PartitionConfiguration($0) }) {
                plans.applyHorizon(of: configuration, to: id)
            }
            var planned = plans.batches(for: id)
            for batch in log.batches { planned.markFound(batch) }
            let missing = planned.missingBatches(after: log.offsets.upperBound)
            statistics.add(.outcomes, "batches finished by backups", missing.count)
            backup.logs[id] = (log.offsets, log.batches + missing)
        }
        if cut.nodes.count < scenario.nodes { statistics.add(.outcomes, "backups without a node") }
        return backup
    }

    private var recoveringNodes: [NodeID] {
        cluster.virtualNodes.filter { $0.store.fact(.stateLoss)?.isEmpty == false }.map(\.identity.id)
    }

    /// A lost tail is survived only as the single fault of a scenario.
    private var mayAddFaults: Bool { isStormy && scenario.lostTail == nil }

    /// Sometimes makes a primary append records that no follower gets, and returns its node.
    private func silencePrimary() -> Int? {
        guard mayAddFaults, backups.dice.chance(0.25), let node = configuration(of: 0)?.primary.index else {
            return nil
        }
        for other in cluster.virtualNodes.indices where other != node { cluster.cut(node, other) }
        cluster.run(forMs: 40)
        return node
    }

    /// Lets a successor truncate those records within the lease of the pins.
    private func replacePrimary(_ node: Int) {
        suspect(node)
        cluster.run(forMs: 300)
        repairLog(node)
        cluster.run(forMs: 150)
    }

    /// Tries the replicas as if each were the last one to respond, and then all together.
    private func readAnyLog(of partition: CutPartition, in cut: Cut) throws(CutError) -> (
        offsets: Range<Offset>, batches: [RecordBatch]
    ) {
        let responses = read(partition.requests, in: cut)
        for node in responses.keys.sorted() where mayAddFaults && backups.dice.chance(0.6) {
            guard let log = try? partition.logs(in: responses.filter { $0.key == node }).first else { continue }
            if let found = try? batches(of: log, in: cut) { return (log.offsets, found) }
        }
        let log = try partition.logs(in: responses)[0]
        return (log.offsets, try batches(of: log, in: cut))
    }

    private func cells(under prefix: [UInt8], in cut: Cut, plans: CommittedPlans = CommittedPlans()) throws(CutError)
        -> [(
            key: Key, cell: Cell
        )]
    {
        var scan = CutScan(cut, prefix: prefix, plans: plans)
        var found: [(key: Key, cell: Cell)] = []
        while let requests = scan.requests { found += try scan.receive(read(requests, in: cut)) }
        return found
    }

    private func batches(of log: CutPartition.Log, in cut: Cut) throws(CutError) -> [RecordBatch] {
        var found: [RecordBatch] = []
        while case let next = found.last?.endOffset ?? log.offsets.lowerBound, next < log.offsets.upperBound {
            found += try log.batches(in: read(log.requests(from: next), in: cut))
        }
        return found
    }

    /// Renews the leases beside a round of reads.
    private func read(_ requests: Cut.Round, in cut: Cut) -> Cut.Round {
        _ = exchange(Cut.round(.keepPin(KeepPin(id: cut.id, needsKeys: true)), to: cut.nodes), timeoutMs: 0)
        return exchange(requests)
    }

    /// Sends the requests up to `gapMsMax` apart, and returns the responses that arrive in time.
    private func exchange(_ requests: Cut.Round, timeoutMs: UInt64 = 150, gapMsMax: UInt64 = 0) -> Cut.Round {
        var clients: [NodeID: Int] = [:]
        for (node, request) in requests.sorted(by: { $0.key < $1.key }) {
            if gapMsMax > 0 { cluster.run(forMs: backups.dice.pick(0...gapMsMax)) }
            clients[node] = sendBesideBackups(request, to: Int(node.rawValue) - 1)
        }
        cluster.run(forMs: timeoutMs) { clients.values.allSatisfy { backups.responses[$0] != nil } }
        return clients.compactMapValues { backups.responses.removeValue(forKey: $0)?.message }
    }
}
