import NodeCore
import QueueCore
import Wire

/// Clients store, replace and cancel delayed records while a schedule fires, and the logs are compared with what they were told.
final class TimerRun {
    private enum Kind: CaseIterable {
        /// Records must be punctual, although others wait for a topic that does not exist.
        case healthy
        /// One replica misses the writes of timers. Another takes over, and waits anew after each race with a cancellation.
        case deafReplica
        /// Nodes crash and are cut off, messages get lost, and the ring may grow.
        case storm
        /// After a storm, all nodes stop at once.
        case blackout
    }

    private struct Stored {
        let number: Int
        let id: TimerID
        let dueMs: UInt64
        let hasPointer: Bool
        /// Of the pointer, or of the record without one.
        var version = Ballot.zero
    }

    private static let minuteMs: UInt64 = 60_000

    private let kind: Kind
    private let scene: TransactionCluster
    private var dice: Dice
    private var history = TimerHistory()
    private var failures: [Failure] = []
    private var topics: [String: TopicInfo] = [:]
    private var requests: [(client: Int, onCommit: (Transacted) -> Void)] = []
    /// Records that a client will replace or cancel, and when.
    private var changes: [(atMs: UInt64, record: Stored)] = []
    private var down: Int?

    init(seed: UInt64, isTracing: Bool) {
        kind = Kind.allCases[Int(seed % 4)]
        dice = Dice(seed: seed, 0)
        var limits = CoreLimits()
        limits.virtualNodes = 4
        if dice.chance(0.5) { (limits.timers.pageKeys, limits.timers.roundTimersMax) = (8...16, 6) }
        let members = dice.pick(3...5)
        scene = TransactionCluster(nodes: members + 1, members: members, seed: seed, limits: limits)
        (cluster.skipsIdleTicks, cluster.isTracing) = (true, isTracing)
    }

    private var cluster: VirtualCluster { scene.cluster }
    private var isStormy: Bool { kind == .storm || kind == .blackout }
    private var latenessMsMax: UInt64? { [.healthy: 1_000, .deafReplica: 3_000][kind] }

    func run() -> RunResult {
        do { try play() } catch { failures.append(Failure(check: "encoding", detail: "\(error)")) }
        let digest = cluster.answersDigest
        return RunResult(failures: failures, digest: digest, trace: cluster.trace)
    }

    private func play() throws {
        for (name, retentionMs) in [("jobs", 3_600_000), ("ticks", 3_600_000), ("brief", 2_000 as UInt64)] {
            let order = CreateTopic(
                name: name, configuration: TopicConfiguration(partitions: 2, retentionMs: retentionMs))
            if case .topics(let made)? = scene.ask(.createTopic(order)) { topics[name] = made.topics.first }
        }
        if kind == .healthy { try checkRetention() }
        // A minute ends while the clients are at work.
        cluster.run(forMs: Self.minuteMs - (cluster.wallMs + 3_000) % Self.minuteMs)
        let scheduledFromMs = cluster.wallMs - 3 * Self.minuteMs
        let schedule = try StoredSchedule(
            topic: "ticks", cron: "* * * * *", zoneName: "UTC", zoneFile: [], missed: .all, record: record(0),
            doneMs: scheduledFromMs)
        put(TimerKey.schedule("minutely").key, try schedule.encoded())
        try putRecord(for: "missing", dueMs: cluster.wallMs)
        beginFaults()
        for _ in 0..<300 { try step() }
        endFaults()
        cluster.run(forMs: isStormy ? 20_000 : 5_000)
        collectResponses()
        failures += history.failures(given: log(of: "jobs"), latenessMsMax: latenessMsMax).prefix(10)
        require(isStormy || history.certainCount > 10, "progress", "only \(history.certainCount) records were stored")
        let times = log(of: "ticks").map(\.record.timestampMs).sorted()
        let expected = (1...4).map { (scheduledFromMs / Self.minuteMs + $0) * Self.minuteMs }
        require(times == expected, "schedule", "it fired for \(times.prefix(9)) instead of \(expected)")
        if kind == .healthy { try checkLeaps() }
    }

    /// Delays, dates and records of an earlier release share a lane while the time of day leaps. Each must fire by its own clock.
    private func checkLeaps() throws {
        var waiting: [(number: Int, record: WaitingRecord, dueMs: UInt64)] = []
        for step in 0..<30 {
            let basis = [.delay, .date, .unknown][dice.pick(0...2)] as WaitingRecord.Basis
            let fromMs = cluster.wallMs.less(basis == .date ? cluster.leadMs : 0)
            let (number, dueMs) = (1_000_000 + step, fromMs + dice.pick(0...6_000 as ClosedRange<UInt64>))
            waiting.append((number, WaitingRecord(record(number), hasPointer: false, basis: basis), dueMs))
            put(TimerID(topic: "jobs", "\(number)").key(dueMs: dueMs), try waiting[waiting.count - 1].record.encoded())
            cluster.run(forMs: 1_500)
            let values = Set(log(of: "jobs").map(\.record.value))
            waiting.removeAll { number, record, dueMs in
                let nowMs = cluster.wallMs.less(record.isDelay(underLeadMs: cluster.leadMs) ? 0 : cluster.leadMs)
                let hasFired = values.contains(record.record.value)
                require(
                    hasFired ? dueMs <= nowMs : nowMs < dueMs + 1_000, "leap",
                    "record \(number) is due at \(dueMs), and it is \(nowMs)")
                // One that is due may be on its way when the time of day goes back.
                return hasFired || dueMs <= nowMs
            }
            if dice.chance(0.3) { cluster.leadMs = [0, -4_000, 4_000, -60_000, 60_000][dice.pick(0...4)] }
        }
    }

    private func checkRetention() throws {
        try putRecord(for: "brief", dueMs: cluster.wallMs + 5_000)
        cluster.run(forMs: 6_000)
        require(log(of: "brief").count == 1, "retention", "a delay beyond the retention has lost its record")
    }

    private func require(_ condition: Bool, _ check: String, _ detail: String) {
        if !condition { failures.append(Failure(check: check, detail: detail)) }
    }

    // MARK: Clients

    private func step() throws {
        if dice.chance(0.3) { try store(replacing: nil) }
        while let index = changes.firstIndex(where: { $0.atMs <= cluster.wallMs }) {
            let old = changes.remove(at: index).record
            history.expect(0...1, of: old.number)
            if dice.chance(0.5) { try cancel(old) } else { try store(replacing: old) }
        }
        if isStormy, dice.chance(0.025) { injectFault() }
        cluster.run(forMs: 20)
        collectResponses()
    }

    private func store(replacing old: Stored?) throws {
        // Rounding makes bursts.
        let dueMs = max(cluster.wallMs, (cluster.wallMs + dice.pick(0...3_000 as ClosedRange<UInt64>)) / 250 * 250)
        let (number, hasPointer) = (history.begin(dueMs: dueMs), old != nil || dice.chance(0.5))
        let fresh =
            hasPointer
            ? TimerID(topic: "jobs", "\(number)") : TimerID(topic: "jobs", dueMs: dueMs, nonce: UInt64(number))
        var new = Stored(number: number, id: old?.id ?? fresh, dueMs: dueMs, hasPointer: hasPointer)
        let value = try WaitingRecord(record(number), hasPointer: hasPointer).encoded()
        // Half of the clients have read the pointer before it was written.
        let previous = dice.chance(0.5) ? old.map { $0.id.key(dueMs: $0.dueMs) } : nil
        let others = hasPointer ? new.id.repointing(to: dueMs, from: previous) : []
        send(Transact(writes: [.init(key: new.id.key(dueMs: dueMs), kind: .put, value: value)] + others)) {
            [unowned self] in
            history.expect(1...1, of: number)
            if let old, cluster.wallMs < old.dueMs { history.expect(0...0, of: old.number, check: "replaced") }
            new.version = $0.writes[hasPointer ? 1 : 0].version
            // Many changes race with the move.
            if dice.chance(0.4) { changes.append((dice.chance(0.5) ? 0 : dueMs - 40 + dice.number() % 120, new)) }
        }
    }

    private func cancel(_ old: Stored) throws {
        let request = try old.id.cancellation(
            found: old.hasPointer ? old.id.pointer : old.id.key(dueMs: old.dueMs),
            value: TimerID.pointerValue(dueMs: old.dueMs), version: old.version)
        send(request) { [unowned self] _ in history.expect(0...0, of: old.number, check: "cancelled") }
    }

    private func send(_ request: Transact, onCommit: @escaping (Transacted) -> Void) {
        requests.append((scene.send(.transact(request), to: anyMember()), onCommit))
    }

    private func collectResponses() {
        requests.removeAll { client, onCommit in
            guard let response = cluster.answer(of: client) else { return false }
            if let outcome = response.transacted, outcome.failures.isEmpty { onCommit(outcome) }
            return true
        }
    }

    private func record(_ number: Int) -> Record {
        let value = Array("\(number)".utf8)
        return Record(key: number.isMultiple(of: 2) ? nil : value, value: value, timestampMs: cluster.wallMs)
    }

    private func putRecord(for topic: String, dueMs: UInt64) throws {
        put(TimerID(topic: topic, "only").key(dueMs: dueMs), try WaitingRecord(record(0), hasPointer: false).encoded())
    }

    private func put(_ key: Key, _ value: [UInt8]) {
        let response = scene.ask(.transact(Transact(writes: [.init(key: key, kind: .put, value: value)])))
        require(response?.transacted != nil, "progress", "a healthy cluster did not store \(key)")
    }

    private func log(of topic: String) -> [(record: Record, appendedMs: UInt64)] {
        guard let id = topics[topic]?.id else { return [] }
        return (0..<2).flatMap { scene.batches(of: PartitionID(topic: id, index: $0))?.batches ?? [] }.flatMap {
            batch in
            ((try? batch.records()) ?? []).map { ($0, batch.appendedMs) }
        }
    }

    // MARK: Faults

    /// The last node starts outside the ring.
    private func anyMember() -> Int { dice.pick(0...cluster.virtualNodes.count - 2) }

    private func beginFaults() {
        for store in cluster.stores where dice.chance(0.3) { store.coldReads = ColdReads(loadMs: 1) }
        if isStormy {
            (cluster.weather.loss, cluster.weather.duplication) = (dice.pick(0...0.01), dice.pick(0...0.02))
            let growth = ChangeRing(change: .add("n\(cluster.virtualNodes.count)"), dryRun: false)
            if dice.chance(0.3) { _ = scene.send(.changeRing(growth)) }
        } else if kind == .deafReplica {
            cluster.stall = { [deaf = anyMember()] _, to, _, message in
                guard to == deaf, case .accept(let accept) = message else { return 0 }
                return accept.key.bytes.starts(with: TimerKey.recordPrefix) ? nil : 0
            }
        }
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
        if dice.chance(0.7) { cluster.announce(node, .dead) }
    }

    private func endFaults() {
        if down != nil { injectFault() }
        cluster.weather = Weather()
        guard kind == .blackout else { return }
        for node in cluster.virtualNodes.indices { cluster.crash(node) }
        cluster.run(forMs: 1_000)
        for node in cluster.virtualNodes.indices { cluster.restart(node) }
    }
}
