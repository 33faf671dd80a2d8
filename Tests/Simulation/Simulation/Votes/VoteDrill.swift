import NodeCore
import Wire

/// A script for a rule of votes that random faults hide or hardly reach. The invariants watch it too.
struct VoteDrill {
    enum Kind: CaseIterable {
        case deletedTopics, differingSurvivors, distantRivals, starvedComparisons, starvedTransactions, longVotes,
            damagedVotes
        case backupsAfterDeletion, pendingReplays, lostMajorities, oneSync
        case overtakingRecords, lateVotes, lateVotesAfterRestarts, votesBelowHorizons, repeatedVotes, readLocks,
            lockedScans, movedVotes, orphanedDecisions
    }

    let kind: Kind
    let seed: UInt64
    let key: Key

    /// Nil for most seeds.
    init?(seed: UInt64) {
        guard seed % 50 >= 30, seed % 50 - 30 < Kind.allCases.count else { return nil }
        (self.seed, kind, key) = (seed, Kind.allCases[Int(seed % 50 - 30)], Key("\(seed)"))
    }

    /// Returns what went wrong.
    func run() -> String? {
        switch kind {
        case .deletedTopics: publishToDeletedTopic()
        case .differingSurvivors: commitAmongDifferingSurvivors()
        case .distantRivals: competeFromAfar()
        case .starvedComparisons: compareAmongTransactions()
        case .starvedTransactions: transactAmongComparisons()
        case .longVotes: keepVoteBeyondGrace()
        case .damagedVotes: damageVote()
        case .backupsAfterDeletion: backUpAfterDeletion()
        case .pendingReplays: replayPendingTransaction()
        case .lostMajorities: loseTwoOfFive()
        case .oneSync: countSyncs()
        case .overtakingRecords: overtakeRecord()
        case .lateVotes: voteAfterQuestion(restarts: false)
        case .lateVotesAfterRestarts: voteAfterQuestion(restarts: true)
        case .votesBelowHorizons: voteBelowHorizon()
        case .repeatedVotes: repeatVoteAfterFinish()
        case .readLocks: overwriteReadKey()
        case .lockedScans: scanLockedKey()
        case .movedVotes: replaceVoter()
        case .orphanedDecisions: orphanDecision()
        }
    }

    private func publishToDeletedTopic() -> String? {
        let scene = TransactionCluster(seed: seed)
        let request = Message.transact(scene.increment([key], publishing: true))
        _ = scene.ask(request)
        _ = scene.ask(.deleteTopic(DescribeTopics(name: "t")), at: 1)
        return scene.ask(request)?.errorCode == .unknownTopic && scene.number(of: key) == 1
            ? nil : "a transaction outlives its topic"
    }

    private func commitAmongDifferingSurvivors() -> String? {
        var limits = CoreLimits()
        limits.repair.hintBytesMax = 0
        let scene = TransactionCluster(seed: seed, limits: limits)
        scene.cluster.cut(1, 0)
        _ = scene.ask(.put(5, to: key), at: 1)
        scene.cluster.crash(2)
        scene.cluster.announce(2, .dead)
        scene.cluster.heal()
        return scene.ask(.transact(scene.increment([key])))?.transacted?.writes.first?.number == 6
            ? nil : "two survivors never agree"
    }

    /// Keeps `clients` requests in flight at a node until `isDone`, and returns whether that came within three seconds.
    private func press(
        _ scene: TransactionCluster, at node: Int, clients: Int, _ request: (Message?) -> Message, isDone: () -> Bool
    ) -> Bool {
        var running = (0..<clients).map { _ in scene.send(request(nil), to: node) }
        let endMs = scene.cluster.nowMs + 3_000
        while scene.cluster.nowMs < endMs, !isDone() {
            scene.cluster.run(forMs: 1)
            for index in running.indices {
                guard
                    let response = scene.cluster.answers.suffix(4 * clients).last(where: { $0.client == running[index] }
                    )
                else { continue }
                running[index] = scene.send(request(response.message), to: node)
            }
        }
        return isDone()
    }

    private func competeFromAfar() -> String? {
        let scene = TransactionCluster(seed: seed)
        scene.cluster.stall = { from, _, _, _ in from == 1 ? 15 : 0 }
        let request = Message.transact(scene.increment([key]))
        var rival: Int?
        let startMs = scene.cluster.nowMs + 100
        _ = press(scene, at: 0, clients: 4, { _ in request }) {
            if rival == nil, scene.cluster.nowMs >= startMs { rival = scene.send(request, to: 1) }
            return rival.flatMap(scene.cluster.answer) != nil
        }
        return rival.flatMap(scene.cluster.answer)?.transacted == nil ? "a slower coordinator starves" : nil
    }

    /// The change that succeeds if nothing has come between a response and its retry.
    private func comparison(after response: Message?) -> Message {
        var condition = Condition.absent
        if case .writeAnswer(let answer)? = response, let version = answer.version ?? answer.current?.version {
            condition = .version(version)
        }
        return .writeRequest(
            WriteRequest(
                key: key, consistency: .quorum, change: .put(value: Array("0".utf8), ttlMs: nil, condition: condition)))
    }

    private func compareAmongTransactions() -> String? {
        let scene = TransactionCluster(seed: seed)
        scene.cluster.syncMs = 5...5
        let (request, startMs) = (Message.transact(scene.increment([key])), scene.cluster.nowMs + 100)
        var comparing: Int?
        let hasWon = press(scene, at: 0, clients: 4, { _ in request }) {
            let response = comparing.flatMap(scene.cluster.answer)
            if case .writeAnswer(let answer)? = response, answer.applied { return true }
            if response != nil || comparing == nil && scene.cluster.nowMs >= startMs {
                comparing = scene.send(comparison(after: response), to: 1)
            }
            return false
        }
        return hasWon ? nil : "a compare-and-set starves"
    }

    private func transactAmongComparisons() -> String? {
        let scene = TransactionCluster(seed: seed)
        scene.cluster.stall = { from, _, _, _ in from == 1 ? 15 : 0 }
        var rival: Int?
        let startMs = scene.cluster.nowMs + 100
        _ = press(scene, at: 0, clients: 1, comparison) {
            if rival == nil, scene.cluster.nowMs >= startMs {
                rival = scene.send(.transact(scene.increment([key])), to: 1)
            }
            return rival.flatMap(scene.cluster.answer) != nil
        }
        return rival.flatMap(scene.cluster.answer)?.transacted == nil ? "a transaction starves" : nil
    }

    /// Commits a request whose record no follower gets, so that its votes stay.
    func commitWithoutRecord(_ request: Transact, in scene: TransactionCluster) -> Bool {
        _ = scene.ask(.transact(scene.increment([key], publishing: true)))
        scene.cluster.weather.lostTypes = [.append]
        return scene.ask(.transact(request))?.transacted?.isPending == true
    }

    func finish(_ scene: TransactionCluster, records: Int) -> String? {
        (scene.cluster.weather, scene.cluster.stall) = (Weather(), { _, _, _, _ in 0 })
        guard
            scene.cluster.run(
                forMs: 20_000, until: { scene.cluster.nowMs % 100 == 0 && !scene.cluster.hasVotes })
        else {
            return "a vote stays"
        }
        let end = scene.cluster.stores.compactMap { $0.recoveredLogs().first?.endOffset }.max()
        return end == Offset(records) ? nil : "the log ends at \(end ?? 0) after \(records) transactions"
    }

    private func keepVoteBeyondGrace() -> String? {
        var limits = ClusterDrill.shortLimits
        (limits.graceMs, limits.repair.repairIntervalMs, limits.ballotCeilingLeadMs) = (1_300, 200, 100)
        let scene = TransactionCluster(seed: seed, limits: limits)
        guard commitWithoutRecord(scene.increment([key], publishing: true), in: scene) else {
            return "the transaction is not pending"
        }
        // Serial reads of a recovery would keep the tombstone young.
        scene.cluster.weather.lostTypes = [.append, .prepare]
        _ = scene.ask(.writeRequest(WriteRequest(key: key, consistency: .all, change: .delete(condition: .none))))
        scene.cluster.run(forMs: 4 * limits.graceMs)
        scene.cluster.weather.lostTypes = [.append]
        for node in 0..<3 { scene.cluster.crash(node) }
        for node in 0..<3 { scene.cluster.restart(node) }
        return finish(scene, records: 2) ?? scene.number(of: key).map { _ in "a late commit has revived a deleted key" }
    }

    /// Only the coordinator hears of a unanimous commit, and then loses its vote.
    private func damageVote() -> String? {
        let scene = TransactionCluster(seed: seed)
        scene.cluster.run(forMs: 100)
        scene.cluster.weather.lostTypes = [.voteUpdate]
        guard scene.ask(.transact(scene.increment([key])))?.transacted != nil else { return "nothing commits" }
        scene.cluster.crash(0)
        scene.cluster.damage(
            0, scene.cluster.stores[0].settledKeys.filter { $0.bytes.starts(with: StoredVote.keyPrefix) })
        scene.cluster.restart(0)
        scene.cluster.weather = Weather()
        for (from, to) in [(1, 2), (2, 1)] { scene.cluster.cut(from, to) }
        scene.cluster.run(forMs: 3_000)
        scene.cluster.heal()
        scene.cluster.run(forMs: 12_000)
        return scene.number(of: key, at: 1) == 1 ? nil : "a confirmed transaction is lost"
    }

    func setBriefRetention(_ scene: TransactionCluster) {
        _ = scene.ask(
            .alterTopic(CreateTopic(name: "t", configuration: TopicConfiguration(partitions: 1, retentionMs: 1))))
    }

    /// The votes stay because their decision cannot be finished, while retention deletes the record.
    private func backUpAfterDeletion() -> String? {
        var limits = CoreLimits()
        limits.transactions.fastVotersMax = 0
        let scene = TransactionCluster(seed: seed, limits: limits)
        setBriefRetention(scene)
        scene.cluster.stall = { _, _, _, message in
            guard case .accept(let accept) = message, SystemKeys(accept.key) == .decision else { return 0 }
            return accept.cell.expiryMs == nil ? 0 : nil
        }
        _ = scene.ask(.transact(scene.increment([key], publishing: true)))
        scene.cluster.run(forMs: 12_000)
        guard scene.cluster.stores.allSatisfy({ $0.logFacts(scene.partition)?.firstOffset == 1 && !$0.votes.isEmpty })
        else {
            return "a vote holds up retention although its record is published"
        }
        func exchange(_ round: Cut.Round) -> Cut.Round {
            let clients = round.sorted { $0.key < $1.key }.map { ($0.key, scene.send($0.value, to: $0.key.index)) }
            return Dictionary(
                uniqueKeysWithValues: clients.compactMap { node, client in scene.response(to: client).map { (node, $0) }
                })
        }
        let nodes = (0..<3).map(\.nodeID)
        let pinned = exchange(Cut.round(.pin(PinRequest(id: 1)), to: nodes))
        guard
            let cut = try? Cut(
                id: 1, pinned: pinned, kept: exchange(Cut.round(.keepPin(KeepPin(id: 1, needsKeys: true)), to: nodes))),
            var plans = try? CommittedPlans(reading: cut, by: exchange),
            let configuration = PartitionConfiguration(
                in: scene.cluster.stores[0].registers[PartitionConfiguration.key(scene.partition)]?.accepted?.cell)
        else { return "no backup succeeds" }
        plans.applyHorizon(of: configuration, to: scene.partition)
        guard plans.votedCells(under: []).nextKey(before: nil) == key,
            plans.batches(for: scene.partition).missingBatches(after: 1).isEmpty
        else {
            return "a backup loses a cell, or repeats a deleted record"
        }
        return finish(scene, records: 1)
    }

    private func replayPendingTransaction() -> String? {
        let scene = TransactionCluster(seed: seed)
        var request = scene.increment([key], publishing: true)
        request.idempotency = .init(key: SystemKeys.outcome.key("/\(seed)"), digest: 1)
        guard commitWithoutRecord(request, in: scene), let replay = scene.ask(.transact(request), at: 1)?.transacted,
            replay.isPending
        else { return "a transaction without its record is not pending" }
        if let problem = finish(scene, records: 2) { return problem }
        return scene.ask(.transact(request), at: 2)?.transacted?.isPending == false
            ? nil : "a published transaction stays pending"
    }

    /// Retention deletes records whose transactions have lost the majority of a key. Each must still appear once.
    private func loseTwoOfFive() -> String? {
        let scene = TransactionCluster(nodes: 5, seed: seed)
        setBriefRetention(scene)
        var dice = Dice(seed: seed, 0)
        let keys = (0..<24).map { Key("\(seed)-\($0)") }
        let victims = [dice.pick(0...1), dice.pick(2...4)]
        for step in 0..<40 {
            for key in keys where dice.chance(0.4) {
                _ = scene.send(.transact(scene.increment([key], publishing: true)), to: dice.pick(0...4))
            }
            scene.cluster.run(forMs: dice.pick(1...6))
            guard step == 30 else { continue }
            for node in victims { scene.cluster.crash(node) }
            for node in victims { scene.cluster.announce(node, .dead) }
        }
        scene.cluster.run(forMs: 20_000)
        for node in victims { scene.cluster.restart(node) }
        scene.cluster.run(forMs: 5_000)
        // Transactions that share an attempt share a batch, but each has its record.
        return finish(scene, records: Int(keys.reduce(0) { $0 + (scene.number(of: $1) ?? 0) }))
    }

    /// A decision without votes is finished and goes, while one with an open record stays.
    private func orphanDecision() -> String? {
        var limits = ClusterDrill.shortLimits
        (limits.repair.repairIntervalMs, limits.transactions.fastVotersMax) = (200, 0)
        let scene = TransactionCluster(seed: seed, limits: limits)
        let orphan = VoteDecision.key(of: Ballot(time: HybridTime(milliseconds: scene.cluster.wallMs), node: NodeID(1)))
        _ = scene.ask(
            .writeRequest(
                WriteRequest(
                    key: orphan, consistency: .quorum, change: .put(value: [1, 0], ttlMs: nil, condition: .none))))
        guard commitWithoutRecord(scene.increment([key], publishing: true), in: scene) else {
            return "the transaction is not pending"
        }
        scene.cluster.run(forMs: limits.operationAgeMaxMs + 3_000)
        let unfinished = scene.cluster.stores[0].registers.filter { key, state in
            VoteDecision(state.accepted?.cell) != nil && SystemKeys(key) == .decision
                && state.accepted?.cell.expiryMs == nil
        }
        guard unfinished.count == 1, unfinished[orphan] == nil else {
            return "\(unfinished.count) decisions are unfinished"
        }
        return finish(scene, records: 2)
    }

    /// The time of a call shows its syncs in sequence, when those take far longer than messages.
    private func countSyncs() -> String? {
        let scene = TransactionCluster(seed: seed)
        scene.cluster.syncMs = 40...40
        scene.cluster.weather.delayMs = 1...1
        func syncs(_ request: Transact) -> UInt64 {
            var times: [UInt64] = []
            for _ in 0..<25 {
                let startMs = scene.cluster.nowMs
                times.append(scene.ask(.transact(request))?.transacted == nil ? .max : scene.cluster.nowMs - startMs)
            }
            return times.suffix(7).sorted()[3] / 40
        }
        let healthy = [syncs(scene.increment([key])), syncs(scene.increment([key], publishing: true))]
        scene.cluster.crash(2)
        scene.cluster.announce(2, .dead)
        let found = healthy + [syncs(scene.increment([key]))]
        return found == [1, 2, 2]
            ? nil : "an increment, one with a record, and one with a node down take \(found) syncs"
    }
}

extension CommittedPlans {
    /// Reads the votes and the decisions of a cut.
    init(reading cut: Cut, by exchange: (Cut.Round) -> Cut.Round) throws(CutError) {
        var pages = CutVotes(cut)
        while let requests = pages.requests { try pages.receive(exchange(requests)) }
        var (votes, scan) = (pages.found, CutScan(cut, prefix: SystemKeys.decision.prefix))
        while let requests = scan.requests {
            for (key, cell) in try scan.receive(exchange(requests)) { votes.add(decision: cell, at: key) }
        }
        self.init()
        add(votes.committed(in: cut.ring))
    }
}
