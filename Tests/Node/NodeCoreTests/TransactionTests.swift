import NodeCore
import Testing
import Wire

@testable import Simulation

@Suite struct TransactionTests {
    private let a = Key("a")
    private let b = Key("b")

    private func error(_ response: Message?) -> ErrorMessage? {
        if case .error(let error)? = response { error } else { nil }
    }

    private func records(_ scene: TransactionCluster) throws -> [Record] { try #require(scene.log()).records }

    @Test func `a record carries the version that its key gets`() throws {
        let scene = TransactionCluster()
        var request = scene.increment([a, b], publishing: true)
        request.batches[0].versions = [.init(record: 0, write: 1)]
        let written = try #require(scene.ask(.transact(request))?.transacted?.writes.last)
        #expect(
            scene.ask(.transact(Transact(reads: [b])), at: 1)?.transacted?.reads.first?.cell?.version == written.version
        )
        #expect(
            try records(scene).map(\.headers) == [[.init(name: "version", value: Array("\(written.version)".utf8))]])
    }

    @Test func `a refusal names every failing entry and leaves no trace`() throws {
        let scene = TransactionCluster()
        let values = [(a, "text"), (b, "\(Int64.max)")]
        _ = scene.ask(.transact(Transact(writes: values.map { .init(key: $0, kind: .put, value: Array($1.utf8)) })))
        var request = scene.increment([a, b, Key("low"), Key("new")], publishing: true)
        request.writes[2].minimum = 2
        request.checks = [
            .init(key: a, kind: .json, value: Array("\"text\"".utf8)), .init(key: b, kind: .absent),
            .init(key: .system("lock/l"), kind: .lock),
        ]
        let failures = try #require(scene.ask(.transact(request))?.transacted?.failures)
        #expect(
            failures.map { "\($0.reason) \($0.index)" } == [
                "comparisonFailed 1", "lockLost 2", "notAnInteger 0", "overflow 1", "belowMinimum 2",
            ])
        for consistency in [Consistency.one, .quorum, .serial] {
            #expect(
                scene.ask(.readRequest(ReadRequest(key: Key("new"), consistency: consistency)))
                    == .readAnswer(ReadAnswer(cell: nil)))
        }
        #expect(try records(scene).isEmpty)
    }

    @Test func `the retry of a combined transaction's part is a replay`() {
        let scene = TransactionCluster()
        let idempotency = Transact.Idempotency(key: Key(Transact.outcomePrefix + [1]), digest: 5)
        var (whole, part) = (scene.increment([a, b]), scene.increment([b]))
        (whole.parts, part.idempotency) = ([.init(idempotency: idempotency, firstWrite: 1, writeCount: 1)], idempotency)
        #expect(scene.ask(.transact(whole))?.transacted?.writes.count == 2)
        #expect(scene.ask(.transact(part), at: 1)?.transacted?.isReplayed == true)
        #expect(error(scene.ask(.transact(whole)))?.code == .idempotencyKeyReused)
        #expect(scene.number(of: b) == 1)
    }

    @Test func `bad requests are refused by name`() {
        let scene = TransactionCluster()
        let large = [a, b].map { Transact.Write(key: $0, kind: .put, value: Array(repeating: 1, count: 600_000)) }
        var foreign = scene.increment([a], publishing: true)
        foreign.batches[0].partition = PartitionID(topic: TopicID(7), index: 0)
        for (request, code, text) in [
            (scene.increment([a, b, a]), ErrorCode.invalid, "writes[2]"),
            (scene.increment([.accounts]), .invalid, "writes[0]"),
            (Transact(reads: [.accounts]), .invalid, "reads[0]"),
            (Transact(acks: [.init(key: a, offset: 0, token: 1)]), .invalid, "acks[0]"),
            (scene.increment((0...128).map { Key("\($0)") }), .transactionTooLarge, "129 keys"),
            (Transact(writes: large), .transactionTooLarge, "bytes of effects"), (foreign, .unknownTopic, "partition"),
        ] {
            let found = error(scene.ask(.transact(request)))
            #expect(found?.code == code && found?.detail.contains(text) == true, "\(String(describing: found))")
        }
        #expect(scene.ask(.transact(scene.increment([a, b])))?.transacted?.writes.map(\.number) == [1, 1])
    }

    @Test(arguments: Array(stride(from: UInt64(2), through: 44, by: 3)))
    func `other nodes settle a dead coordinator's transaction within two seconds`(crashMs: UInt64) throws {
        let scene = TransactionCluster()
        _ = scene.ask(.transact(scene.increment([a, b], publishing: true)))
        scene.cluster.run(forMs: 100)
        _ = scene.send(.transact(scene.increment([a, b], publishing: true)))
        scene.cluster.run(forMs: crashMs)
        scene.cluster.crash(0)
        scene.cluster.announce(0, .dead)
        let writes = try #require(
            scene.ask(.transact(scene.increment([a, b], publishing: true)), at: 1)?.transacted?.writes)
        let count = UInt64(try records(scene).count)
        #expect(writes.map(\.number) == [count, count])
    }

    @Test func `a hot key does not delay other transactions`() {
        let scene = TransactionCluster()
        let hot = (0..<600).map { _ in scene.send(.transact(scene.increment([a]))) }
        let startMs = scene.cluster.nowMs
        #expect(scene.ask(.transact(scene.increment([b])))?.transacted != nil)
        #expect(scene.cluster.nowMs - startMs < 100)
        let responses = hot.map(scene.response)
        #expect(responses.allSatisfy { $0?.transacted != nil || error($0)?.code == .contended })
        #expect(scene.number(of: a) == Int64(responses.count { $0?.transacted != nil }))
    }

    @Test func `a batch that its partition cannot take outlasts a restart, and ends with its topic`() {
        let scene = TransactionCluster()
        func waits() -> [TransactionWaits.Vote]? {
            if case .waits(let found)? = scene.ask(.waitsRequest) { found.votes } else { nil }
        }
        let strict = CreateTopic(name: "strict", configuration: TopicConfiguration(partitions: 1, minInSync: 3))
        var request = scene.increment([a], publishing: true)
        if case .topics(let made)? = scene.ask(.createTopic(strict)) {
            request.batches[0].partition = PartitionID(topic: made.topics[0].id, index: 0)
        }
        #expect(scene.ask(.transact(request))?.transacted?.isPending == false)
        scene.cluster.weather.lostTypes = [.append]
        #expect(scene.ask(.transact(request))?.transacted?.isPending == true)
        scene.cluster.crash(2)
        scene.cluster.announce(2, .dead)
        scene.cluster.weather = Weather()
        for node in 0..<2 { scene.cluster.crash(node) }
        for node in 0..<2 { scene.cluster.restart(node) }
        scene.cluster.run(forMs: 5_000)
        #expect(waits()?.map(\.partitions) == [[request.batches[0].partition]])
        #expect(waits()?.first?.missing == [2.nodeID] && waits()?.first?.isCommitted == true)
        #expect(scene.number(of: a) == 2)
        #expect(scene.ask(.deleteTopic(.init(name: "strict"))) == .deleted)
        scene.cluster.run(forMs: 5_000)
        #expect(waits() == [])
        #expect(scene.ask(.transact(scene.increment([a])))?.transacted?.writes.first?.number == 3)
    }

    @Test func `retries get their outcomes while the partition takes no records`() {
        let scene = TransactionCluster()
        func send(_ number: UInt8) -> [Bool]? {
            var request = scene.increment([a], publishing: true)
            request.idempotency = .init(key: Key(Transact.outcomePrefix + [number]), digest: 1)
            return scene.ask(.transact(request))?.transacted.map { [$0.isReplayed, $0.isPending] }
        }
        #expect(send(1) == [false, false])
        scene.cluster.weather.lostTypes = [.append]
        #expect(send(2) == [false, true])
        scene.cluster.run(forMs: 500)
        #expect([send(1), send(2), send(3)] == [[true, false], [true, true], nil])
    }

    @Test func `slots and outcomes of format 1 stay readable`() throws {
        func word(_ low: UInt8) -> [UInt8] { [low, 0, 0, 0, 0, 0, 0, 0] }
        let (ballot, stored) = (Ballot(time: HybridTime(5), node: NodeID(2)), word(5) + word(2))
        let bytes = Array([[1], stored, [1, 1, 0, 0, 0, 1, 0, 0x61], stored, [0, 0, 0, 0, 0]].joined())
        let slot = try TransactionSlot(Cell(version: ballot, base: nil, content: .value(bytes), expiryMs: nil))
        #expect(slot == TransactionSlot(attempt: ballot, releases: [.init(key: a, planned: nil)]))
        let outcome = try StoredOutcome(Array([[1], word(9), [1, 0, 0, 0, 6, 3, 0], word(0), [0, 0]].joined()))
        #expect(
            outcome.digest == 9 && outcome.response == Transacted(failures: [.init(reason: .belowMinimum, index: 3)]))
        #expect(throws: WireError.self) { try StoredOutcome([2] + outcome.encoded.dropFirst()) }
    }

    @Test func `votes, decisions and markers of format 1 stay readable`() throws {
        func word(_ low: UInt8) -> [UInt8] { [low, 0, 0, 0, 0, 0, 0, 0] }
        let (ballot, id) = (Ballot(time: HybridTime(5), node: NodeID(2)), word(5) + word(2))
        func cell(_ parts: [UInt8]...) -> Cell {
            Cell(version: ballot, base: nil, content: .value(Array(parts.joined())), expiryMs: nil)
        }
        let (none, one): ([UInt8], [UInt8]) = ([0, 0, 0, 0], [1, 0, 0, 0])
        let vote = try StoredVote(
            cell([1, 0], one, [1], id, [3, 0, 0, 0], none, one, [1, 0, 0x61], id, [1, 0], none))
        let entry = VotePlan.Entry(key: a, expected: ballot, isAlive: true, cell: nil)
        #expect(vote.plan == VotePlan(id: ballot, epoch: Epoch(3), sets: [], keys: [entry], batches: []))
        #expect(vote.owned == [true] && !vote.isCopy)
        #expect(
            [cell([1, 1]), cell([1, 0]), cell([2, 1])].map { VoteDecision($0)?.isCommit } == [true, false, nil])
        #expect(try [cell([1, 1], none), cell([1, 0], one, id)].map { try SlotMarker($0)?.isDone } == [true, false])
    }
}
