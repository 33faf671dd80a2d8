import Testing
import Wire

@testable import QueueCore

@Suite struct QueueRegisterTests {
    /// One client on one partition, whose rounds the test confirms.
    private struct Partition {
        var policy: QueuePolicy
        var register = QueueRegister(initial: QueueState(next: 0))
        var records = QueueRecords()
        var nowMs: UInt64 = 1_000
        var token: UInt64 = 0
        var letters: [QueueLetter] = []
        var perKeyMax = 1
        var isolatesSuspects = true

        /// Each character is the key of a record; `-` is a record without a key, and a space is a gap of compaction.
        init(_ log: String, attemptsMax: UInt16 = 3, isOrdered: Bool = false) {
            policy = QueuePolicy(attemptsMax: attemptsMax, backoffMs: [10, 20], isOrdered: isOrdered)
            let items = log.utf8.enumerated().filter { $1 != UInt8(ascii: " ") }.map { offset, key in
                let record = Record(key: key == UInt8(ascii: "-") ? nil : [key], value: [], timestampMs: 0)
                return QueueRecords.Item(offset: Offset(offset), record: record)
            }
            records.insert(items, covering: 0..<Offset(log.utf8.count), bytesMax: 1 << 30)
        }

        mutating func plan(_ commands: [QueueCommand] = [], counts: [Int] = []) -> QueueRound {
            let claims = counts.enumerated().map {
                var claim = QueueClaim(token: token + 1 + UInt64($0), count: $1, bytes: 1 << 20, ackWaitMs: 100)
                claim.batching = QueueBatching(perKeyMax: perKeyMax, isolatesSuspects: isolatesSuspects)
                return claim
            }
            token += UInt64(counts.count)
            return register.plan(commands, claims, records: records, policy: policy, nowMs: nowMs)
        }

        mutating func confirm(_ round: QueueRound) throws {
            letters += round.results.flatMap(\.letters) + round.deal.letters
            let version = Ballot(time: HybridTime((register.version?.time.rawValue ?? 0) + 1), node: NodeID(1))
            if case .write? = round.request { _ = try register.conclude(round, .applied(version)) }
        }

        /// Returns `offset#attempt` of each message.
        mutating func receive(_ count: Int = 100) throws -> [String] {
            let round = plan(counts: [count])
            try confirm(round)
            return round.deal.handouts.joined().map { "\($0.delivery.offset)#\($0.attempt)" }
        }

        /// Returns whether the verdict was accepted.
        @discardableResult
        mutating func settle(_ verdict: QueueVerdict, _ offset: Offset, token: UInt64) throws -> Bool {
            let round = plan([.settle(verdict, [QueueDelivery(offset: offset, token: token)])])
            try confirm(round)
            return round.results[0].stale.isEmpty
        }
    }

    private let nack = QueueVerdict.nack(delayMs: nil, reason: "no")

    @Test func `one round serves claims in order, and a batch in flight takes one run`() throws {
        var partition = Partition(String(repeating: "-", count: 250))
        let round = partition.plan(counts: [100, 100, 100, 100])
        #expect(round.deal.handouts.map(\.count) == [100, 100, 50])
        #expect(round.deal.missing == 250)
        #expect(round.state.encoded.count < 60)
    }

    @Test func `a message returns at its deadline, and the earlier receipt is then stale`() throws {
        var partition = Partition("--")
        #expect(try partition.receive() == ["0#1", "1#1"])
        partition.nowMs += 99
        #expect(try partition.settle(.extend(ackWaitMs: 100), 1, token: 1))
        #expect(try partition.receive() == [])
        partition.nowMs += 1
        #expect(try partition.receive() == ["0#2"])
        #expect(try !partition.settle(.ack, 0, token: 1))
        #expect(try partition.settle(.ack, 0, token: QueueToken.crashed(3)))
        #expect(try partition.settle(.ack, 0, token: QueueToken.crashed(3)))
        #expect(try !partition.settle(nack, 0, token: QueueToken.crashed(3)))
    }

    @Test(arguments: 2...5) func `a batch is split after its second crash, or before its last attempt`(attemptsMax: Int)
        throws
    {
        var partition = Partition("---", attemptsMax: UInt16(attemptsMax))
        for attempt in 1...min(3, attemptsMax) {
            #expect(try partition.receive().count == (attempt == min(3, attemptsMax) ? 1 : 3))
            partition.nowMs += 100
        }
    }

    @Test func `a nack is no crash, and a release keeps the count of crashes`() throws {
        var partition = Partition("--", attemptsMax: 9)
        _ = try partition.receive()
        try partition.settle(nack, 0, token: 1)
        try partition.settle(nack, 1, token: 1)
        for attempt in 2...3 {
            partition.nowMs += 100
            #expect(try partition.receive() == ["0#\(attempt)", "1#\(attempt)"])
        }
        for offset: Offset in [0, 1] { try partition.settle(.release, offset, token: QueueToken.crashed(3)) }
        #expect(try partition.receive() == ["0#3", "1#3"])
        partition.nowMs += 100
        #expect(try partition.receive() == ["0#4"])
    }

    @Test func `a record is not gone while it has a copy that the publisher did not know`() throws {
        var partition = Partition("-")
        _ = try partition.receive()
        try partition.settle(.reject(reason: "no"), 0, token: 1)
        let round = partition.plan([.markCopied([QueueCopy(offsets: 0..<1, previousExpiryMs: 0, expiryMs: 9_000)])])
        try partition.confirm(round)
        try partition.settle(.recordGone(copyExpiryMs: 0), 0, token: 1)
        #expect(partition.register.state.window.count == 1)
        try partition.settle(.recordGone(copyExpiryMs: 9_000), 0, token: 1)
        #expect(partition.register.state.window.isEmpty)
    }

    @Test func `a made-up token settles nothing`() throws {
        var partition = Partition("aab", isOrdered: true)
        #expect(try partition.receive(2) == ["0#1", "2#1"])
        try partition.settle(.release, 2, token: 1)
        let before = partition.register.state
        for (offset, token): (Offset, UInt64) in [(0, 9), (1, 0), (1, 1), (2, 0), (3, 1)] {
            #expect(try !partition.settle(.ack, offset, token: token))
        }
        #expect(partition.register.state == before)
    }

    @Test func `nacks follow the backoff and end in a letter, which is settled only once it is published`() throws {
        var partition = Partition("-", attemptsMax: 4)
        #expect(try partition.receive() == ["0#1"])
        for (attempt, delayMs): (Int, UInt64) in [(2, 10), (3, 20), (4, 20)] {
            try partition.settle(nack, 0, token: partition.token)
            partition.nowMs += delayMs - 1
            #expect(try partition.receive() == [])
            partition.nowMs += 1
            #expect(try partition.receive() == ["0#\(attempt)"])
        }
        let token = partition.token
        try partition.settle(nack, 0, token: token)
        #expect(try !partition.settle(.ack, 0, token: token))
        partition.nowMs += partition.policy.letterLeaseMs
        #expect(try partition.receive() == [])
        let letter = QueueLetter(delivery: QueueDelivery(offset: 0, token: token), attempts: 4, reason: "no")
        #expect(partition.letters == [letter, letter])
        #expect(partition.register.state.dead == 0)
        try partition.settle(.letterPublished, 0, token: token)
        #expect(partition.register.state.dead == 1 && partition.register.state.window.isEmpty)
    }

    @Test func `a key's backlog takes one entry, and other keys go on`() throws {
        var partition = Partition(String(repeating: "a", count: 10_000) + "b--b", isOrdered: true)
        #expect(try partition.receive() == ["0#1", "10000#1", "10001#1", "10002#1"])
        #expect(partition.register.state.window.count == 6)
        try partition.settle(nack, 0, token: 1)
        try partition.settle(.ack, 10_000, token: 1)
        #expect(try partition.receive() == ["10003#1"])
        try partition.settle(.ack, 0, token: 1)
        #expect(try partition.receive() == ["1#1"])
    }

    @Test func `messages that keep failing take turns with each other and with new records`() throws {
        var partition = Partition("-----", attemptsMax: 99)
        partition.policy.ownsTopic = true
        var delivered: [String] = []
        for _ in 0..<15 {
            delivered += try partition.receive(1)
            partition.nowMs += 100
            let entry = try #require(partition.register.state.window.first { $0.dueMs == partition.nowMs })
            if entry.offset >= 2 { try partition.settle(.ack, entry.offset, token: entry.token) }
        }
        #expect(delivered.joined(separator: " ") == "0#1 0#2 0#3 0#4 1#1 1#2 1#3 0#5 2#1 1#4 3#1 0#6 4#1 1#5 0#7")
    }

    @Test(arguments: [false, true], [1, 100]) func `only the job that crashes its worker dies`(
        ownsTopic: Bool, perKeyMax: Int
    ) throws {
        var partition = Partition(String(repeating: "a", count: 30), attemptsMax: 5, isOrdered: perKeyMax > 1)
        (partition.policy.ownsTopic, partition.perKeyMax) = (ownsTopic, perKeyMax)
        for _ in 0..<100 {
            let round = partition.plan(counts: [100])
            try partition.confirm(round)
            let batch = round.deal.handouts.joined().map(\.delivery)
            for letter in round.deal.letters {
                try partition.settle(.letterPublished, letter.delivery.offset, token: letter.delivery.token)
            }
            if batch.contains(where: { $0.offset == 20 }) {
                partition.nowMs += 100
            } else {
                for delivery in batch { try partition.settle(.ack, delivery.offset, token: delivery.token) }
            }
        }
        #expect(partition.letters.map(\.delivery.offset) == [20] && partition.register.state.settledEnd == 30)
    }

    @Test(arguments: [(9, false), (UInt16.max, true)])
    func `missed deadlines split no batch of SQS, or of a queue with unlimited attempts`(
        attemptsMax: UInt16, isolates: Bool
    ) throws {
        var partition = Partition("--", attemptsMax: attemptsMax)
        (partition.policy.ownsTopic, partition.isolatesSuspects) = (true, isolates)
        for attempt in 1...6 {
            #expect(try partition.receive() == ["0#\(attempt)", "1#\(attempt)"])
            partition.nowMs += 100
        }
    }

    @Test func `a receive takes a run of a key, which stays blocked until none of the run is in flight`() throws {
        var partition = Partition("aabaaa", attemptsMax: 99, isOrdered: true)
        (partition.policy.ownsTopic, partition.perKeyMax, partition.isolatesSuspects) = (true, 10, false)
        #expect(partition.plan(counts: [2, 9]).deal.handouts.map { $0.map(\.delivery.offset) } == [[0, 1], [2]])
        #expect(try partition.receive(4) == ["0#1", "1#1", "2#1", "3#1"])
        try partition.settle(.changeVisibility(ms: 0), 0, token: 3)
        try partition.settle(.ack, 1, token: 3)
        try partition.settle(.ack, 2, token: 3)
        #expect(try partition.receive() == [])
        for attempt in 2...6 {
            partition.nowMs += 100
            #expect(
                try partition.receive() == ["0#\(attempt)", "3#\(attempt)", "4#\(attempt - 1)", "5#\(attempt - 1)"])
        }
        partition.nowMs += 100
        partition.perKeyMax = 1
        #expect(try partition.receive() == ["0#7"])
    }

    @Test(arguments: 1...40) func `random workers keep each key in order, and every message gets its turn`(seed: UInt64)
        throws
    {
        var random = SplitMix64(seed: seed)
        let keys = (0..<40).map { _ in Array("abcd--")[Int(random.next() % 6)] }
        var partition = Partition(String(keys), attemptsMax: .max, isOrdered: true)
        partition.policy.ownsTopic = seed.isMultiple(of: 2)
        var (open, seen) = (Array(Offset(0)..<40), Set<Offset>())
        for _ in 0..<1_500 {
            partition.perKeyMax = 1 + Int(random.next() % 4)
            let before = partition.register.state.window.filter { $0.isHeld(atMs: partition.nowMs) }.map(\.offset)
            let round = partition.plan(counts: [1 + Int(random.next() % 4), 1])
            try partition.confirm(round)
            #expect(try QueueState(round.state.encoded) == round.state)
            for batch in round.deal.handouts.map({ $0.map(\.delivery.offset) }) {
                for (place, offset) in batch.enumerated() where keys[Int(offset)] != "-" {
                    let sameKey = open.filter { keys[Int($0)] == keys[Int(offset)] }
                    let earlier = sameKey.filter { $0 < offset }
                    #expect(
                        earlier == batch[..<place].filter(sameKey.contains) && !before.contains(where: sameKey.contains)
                    )
                    #expect(earlier.count < partition.perKeyMax)
                }
                seen.formUnion(batch)
            }
            // Messages without a key never succeed.
            for delivery in round.deal.handouts.joined().map(\.delivery) {
                guard keys[Int(delivery.offset)] != "-", random.next().isMultiple(of: 4) else { continue }
                try partition.settle(.ack, delivery.offset, token: delivery.token)
                open.removeAll { $0 == delivery.offset }
            }
            partition.nowMs += random.next() % 150
        }
        #expect(seen.count == 40 && open.allSatisfy { keys[Int($0)] == "-" })
    }

    @Test func `runs of blocked records stay within the window`() throws {
        var partition = Partition("abc".map { String(repeating: $0, count: 50) }.joined(), isOrdered: true)
        partition.policy.windowMax = 20
        #expect(try partition.receive() == ["0#1", "50#1", "100#1"])
        for offset: Offset in [0, 50, 100] { try partition.settle(.ack, offset, token: 1) }
        partition.perKeyMax = 100
        #expect(try partition.receive() == (Array(1...17) + [51, 101]).map { "\($0)#1" })
    }

    @Test func `a full window admits a record for each settled message`() throws {
        var partition = Partition("------")
        partition.policy.windowMax = 3
        #expect(try partition.receive() == ["0#1", "1#1", "2#1"])
        try partition.settle(.ack, 1, token: 1)
        #expect(try partition.receive() == ["3#1"])
    }

    @Test func `compacted records are skipped without a loss, also after their delivery`() throws {
        var partition = Partition(" aaa b ", isOrdered: true)
        #expect(try partition.receive() == ["1#1", "5#1"])
        partition.records = Partition("   a b ").records
        partition.nowMs += 100
        #expect(try partition.receive() == ["3#1", "5#2"])
        #expect((partition.register.state.next, partition.register.state.lost) == (7, 0))
    }

    @Test func `retention counts what was unsettled, but not what a worker still acknowledges`() throws {
        var partition = Partition("------")
        #expect(try partition.receive(2) == ["0#1", "1#1"])
        partition.records.observe(firstOffset: 5, highWatermark: 6)
        let backlog = QueueBacklog(partition.register.state, partition.policy, log: 5..<6, nowMs: partition.nowMs)
        #expect((backlog.ready, backlog.inFlight, backlog.lost, backlog.firstReady) == (1, 2, 3, 5))
        #expect(try partition.receive() == ["5#1"])
        try partition.settle(.ack, 0, token: 1)
        partition.nowMs += 100
        #expect(try partition.receive() == ["5#2"])
        #expect(partition.register.state.lost == 4)
    }

    @Test(arguments: [true, false]) func `a write in doubt costs no attempt`(wasApplied: Bool) throws {
        var partition = Partition("--")
        let doubted = partition.plan(counts: [2])
        #expect(try partition.register.conclude(doubted, .unknown) == .void)
        if wasApplied {
            let version = Ballot(time: HybridTime(1), node: NodeID(1))
            let cell = Cell(version: version, base: nil, content: .value(doubted.state.encoded), expiryMs: nil)
            let refused = partition.plan()
            #expect(try partition.register.conclude(refused, .found(cell)) == .void)
        }
        #expect(try partition.receive() == ["0#1", "1#1"])
        #expect(!partition.register.isInDoubt)
    }

    @Test func `truncating forgets the offsets beyond a restored log`() throws {
        var partition = Partition("aaaab", isOrdered: true)
        #expect(try partition.receive() == ["0#1", "4#1"])
        var state = partition.register.state
        state.truncate(to: 2)
        #expect(state.next == 2)
        #expect(state.window.map(\.end) == [1, 2])
    }

    @Test func `the cache of records stays within its bound`() {
        var records = QueueRecords()
        let record = Record(key: nil, value: Array(repeating: 0, count: 100), timestampMs: 0)
        var next: Offset = 0
        for _ in 0..<20 {
            let range = next..<next + 50
            records.insert(range.map { .init(offset: $0, record: record) }, covering: range, bytesMax: 10_000)
            #expect(records.firstMissing(from: next) > next)
            #expect(records.bytes <= 10_000)
            next = records.firstMissing(from: next)
        }
    }
}
