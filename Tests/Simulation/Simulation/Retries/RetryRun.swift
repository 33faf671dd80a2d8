import NodeCore
import Wire

/// Clients put and publish with write ids through gateways that die, pause and lose responses, while nodes crash or freeze.
final class RetryRun {
    private let scene: TransactionCluster
    private let crashesNodes: Bool
    private let freezesNodes: Bool
    private var dice: Dice
    private var timers: [(atMs: UInt64, action: () -> Void)] = []
    private var requests: [Int: (Message?) -> Void] = [:]
    private(set) var lastRequest = 1_000
    private var responsesSeen = 0

    init(seed: UInt64, isTracing: Bool) {
        dice = Dice(seed: seed, 0)
        (crashesNodes, freezesNodes) = (seed % 4 == 1, seed % 4 == 3)
        var limits = CoreLimits()
        limits.virtualNodes = 4
        scene = TransactionCluster(seed: seed, limits: limits)
        (scene.cluster.skipsIdleTicks, scene.cluster.isTracing) = (true, isTracing)
    }

    /// A fourth node waits to join the ring, and tombstones go after some seconds.
    init(namesOf seed: UInt64, isTracing: Bool) {
        dice = Dice(seed: seed, 0)
        (crashesNodes, freezesNodes) = (seed % 2 == 1, seed % 4 >= 2)
        var limits = CoreLimits()
        (limits.virtualNodes, limits.graceMs, limits.operationAgeMaxMs) = (4, 7_000, 2_500)
        (limits.repair.repairIntervalMs, limits.repair.hintAgeMaxMs, limits.ballotCeilingLeadMs) = (1_000, 3_000, 500)
        scene = TransactionCluster(nodes: 4, members: 3, seed: seed, limits: limits)
        (scene.cluster.skipsIdleTicks, scene.cluster.isTracing) = (true, isTracing)
    }

    var cluster: VirtualCluster { scene.cluster }

    func run() -> RunResult {
        let (puts, publishes) = (RetriedPuts(run: self), RetriedPublishes(run: self, partition: scene.partition))
        for _ in 0..<60 { after(ms: pick(0...10_000), puts.put) }
        for _ in 0..<300 { after(ms: pick(0...16_000), puts.read) }
        for _ in 0..<16 { after(ms: pick(0...10_000), publishes.publish) }
        if crashesNodes { for round: UInt64 in 0..<3 { after(ms: round * 4_000 + pick(0...2_000), crashNode) } }
        let (changes, locks) = (FrozenChanges(run: self), PassedLocks(run: self))
        if freezesNodes {
            for round: UInt64 in 0..<12 { after(ms: round * 2_000) { changes.begin(round: round) } }
            for _ in 0..<80 { after(ms: pick(0...16_000), locks.step) }
        }
        play(forMs: 60_000)
        let failures =
            puts.failures + publishes.failures(given: scene.log()?.records ?? []) + changes.failures + locks.failures
        return RunResult(failures: failures, digest: cluster.answersDigest, trace: cluster.trace)
    }

    /// The workload of idempotency keys.
    func runClaims() -> RunResult {
        let programs = (0..<24).map { KeyedCalls(run: self, number: $0) }
        for program in programs { after(ms: pick(0...2_000), program.begin) }
        if crashesNodes { for round: UInt64 in 0..<6 { after(ms: round * 9_000 + pick(0...4_000), crashNode) } }
        play(forMs: 150_000)
        var failures = programs.compactMap(\.failure)
        if programs.allSatisfy({ $0.successes == 0 }) {
            failures.append(Failure(check: "progress", detail: "no call succeeded"))
        }
        return RunResult(failures: failures, digest: cluster.answersDigest, trace: cluster.trace)
    }

    /// The workload of named writes, beside a change of the ring, a lost disk, wrong clocks and the pauses of backups.
    func runNames() -> RunResult {
        let calls = NamedCalls(run: self)
        for _ in 0..<70 { after(ms: pick(0...9_000), calls.step) }
        for _ in 0..<4 { after(ms: pick(0...9_000), calls.storeDelayedRecord) }
        after(ms: 0, calls.writeAndForget)
        for node in 0..<4 { cluster.setSkew(of: node, toMs: dice.chance(0.5) ? 0 : Int64(pick(0...60)) - 30) }
        if crashesNodes { for round: UInt64 in 0..<2 { after(ms: round * 4_000 + pick(0...2_000), crashNode) } }
        if freezesNodes { for round: UInt64 in 0..<5 { after(ms: round * 2_000 + 300, calls.writeThroughFrozenNode) } }
        if dice.chance(0.5) {
            after(ms: pick(0...8_000)) { [self] in
                send(.changeRing(ChangeRing(change: .add("n4"), dryRun: false))) { _ in }
            }
        } else if !crashesNodes {
            after(ms: pick(1_000...8_000)) { [self] in crashNode(losingDisk: true) }
        }
        for id: UInt64 in 1...3 {
            after(ms: pick(0...9_000)) { [self] in
                for node in 0..<3 { send(.pin(PinRequest(id: id)), to: node) { _ in } }
                after(ms: pick(0...300)) { [self] in
                    for node in 0..<3 { send(.unpin(Unpin(id: id)), to: node) { _ in } }
                }
            }
        }
        play(forMs: 60_000)
        cluster.run(forMs: 8_000)
        return RunResult(
            failures: calls.failures(given: scene.log()?.records ?? []), digest: cluster.answersDigest,
            trace: cluster.trace)
    }

    private func play(forMs ms: UInt64) {
        let endMs = cluster.nowMs + ms
        while !timers.isEmpty, cluster.nowMs < endMs { advance() }
        (timers, requests) = ([], [:])
    }

    func pick(_ range: ClosedRange<UInt64>) -> UInt64 { dice.pick(range) }

    func after(ms: UInt64, _ action: @escaping () -> Void) { timers.append((cluster.nowMs + ms, action)) }

    /// A client's time may be stale, or a little ahead.
    func newWindow() -> WriteWindow {
        WriteWindow(after: HybridTime(milliseconds: cluster.wallMs + 50 - pick(0...1_300)))
    }

    /// Plays a gateway that dies, or that pauses before or after it stamps a first attempt. The client gets no response.
    func loseFirstAttempt(_ message: Message, within window: WriteWindow, to nodes: [Int]) {
        guard dice.chance(0.75) else { return }
        after(ms: dice.chance(0.3) ? 0 : pick(0...3_000)) { [self] in
            let stampMs = cluster.wallMs
            guard window.contains(HybridTime(milliseconds: stampMs)) else { return }
            after(ms: dice.chance(0.7) ? 0 : pick(0...3_000)) { [self] in
                for node in nodes { send(message, to: node, stampMs: stampMs, flags: .bounded) { _ in } }
            }
        }
    }

    func anyNode() -> Int { dice.pick(0...2) }

    /// `done` gets nil if no response comes in time.
    func send(
        _ message: Message, to node: Int? = nil, stampMs: UInt64? = nil, flags: FrameHeader.Flags = [],
        _ done: @escaping (Message?) -> Void
    ) {
        let node = node ?? anyNode()
        guard cluster.virtualNodes[node].isUp else { return after(ms: 20) { done(nil) } }
        lastRequest += 1
        requests[lastRequest] = done
        cluster.request(lastRequest, to: node, message, stampMs: stampMs ?? cluster.wallMs, flags: flags)
        after(ms: cluster.limits.operationTimeoutMs + 500) { [self, lastRequest] in
            requests.removeValue(forKey: lastRequest)?(nil)
        }
    }

    /// Stops a node within the next milliseconds, with its connections open. Its last accepts may stay in its buffers until it wakes.
    func freeze(_ node: Int) {
        let lengthMs = dice.chance(0.3) ? pick(80...180) : pick(300...1_600)
        let (wakeMs, keepsAccepts) = (cluster.nowMs + lengthMs, dice.chance(0.4))
        cluster.stall = { [unowned cluster = self.cluster] from, _, _, message in
            keepsAccepts && from == node && message.type == .accept ? wakeMs - min(wakeMs, cluster.nowMs) : 0
        }
        cluster.run(forMs: dice.chance(0.2) ? 0 : pick(0...14))
        cluster.pause(node, forMs: lengthMs)
        for (ms, state) in [(lengthMs / 4, MemberState.suspect), (lengthMs / 2, .dead), (lengthMs, .alive)] {
            after(ms: ms) { [cluster] in cluster.announce(node, state) }
        }
    }

    private func advance() {
        cluster.run(forMs: 20)
        for response in cluster.answers[responsesSeen...] {
            requests.removeValue(forKey: response.client)?(response.message)
        }
        responsesSeen = cluster.answers.count
        let nowMs = cluster.nowMs
        let due = timers.filter { $0.atMs <= nowMs }
        timers.removeAll { $0.atMs <= nowMs }
        for timer in due { timer.action() }
    }

    private func crashNode() { crashNode(losingDisk: false) }

    private func crashNode(losingDisk: Bool) {
        let node = anyNode()
        cluster.crash(node, keeping: dice.pick(0...3))
        if losingDisk { cluster.lose(node) }
        cluster.announce(node, .dead)
        after(ms: pick(100...1_500)) { [cluster] in
            cluster.restart(node)
            cluster.announce(node, .alive)
        }
    }
}
