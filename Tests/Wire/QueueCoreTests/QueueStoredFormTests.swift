import Testing
import Wire

@testable import QueueCore

/// The bytes below are the stored forms. Every later release must read them.
@Suite struct QueueStoredFormTests {
    private static let definition = """
        01 0807060504030201 0400 6a6f6273 01 1100000000000000 0600 712e64656164 b0ea01 0500 02000000 e807 904e 01 02000000 00 ac02
        """

    private static let state = """
        01 ac02 02 03
        02 0a 03 0100 aa00000000000000 e807
        05 01 01 0200 bb00000000000000 d00f 07000000
        04 00 64 07000000
        03 05 01 0500 cc00000000000000 b817 0300 626164
        """

    private func bytes(_ text: String) throws -> [UInt8] { try #require(Hex.bytes(text.filter { !$0.isWhitespace })) }

    @Test func `a definition of version 1 is read and written`() throws {
        let expected = QueueDefinition(
            id: 0x0102_0304_0506_0708, topic: "jobs", topicID: TopicID(0x11), deadLetterTopic: "q.dead",
            ackWaitMs: 30_000, policy: QueuePolicy(attemptsMax: 5, backoffMs: [1_000, 10_000], isOrdered: true),
            starts: [0, 300])
        #expect(try QueueDefinition(bytes(Self.definition)) == expected)
        #expect(try expected.encoded == bytes(Self.definition))
    }

    @Test func `a state of version 1 is read and written`() throws {
        let state = try QueueState(bytes(Self.state))
        #expect((state.next, state.dead, state.lost) == (300, 2, 3))
        let leased = (10...12).map {
            QueueState.Entry(offset: $0, token: 0xAA, dueMs: 1_000, attempt: 1, phase: .leased)
        }
        let others = [
            QueueState.Entry(offset: 14, token: 0xBB, dueMs: 2_000, keyHash: 7, attempt: 2, phase: .delayed),
            QueueState.Entry(offset: 15, count: 100, keyHash: 7, phase: .blocked),
            QueueState.Entry(offset: 120, token: 0xCC, dueMs: 3_000, attempt: 5, phase: .dying),
        ]
        #expect(state.window == leased + others)
        #expect(state.reasons == [120: "bad"])
        #expect(try state.encoded == bytes(Self.state))
    }

    @Test func `version 3 of a definition and of a state, and an owned topic, are read and written`() throws {
        let stored = try bytes(
            "03" + Self.definition.dropFirst(2) + "00 00 05 06 02 01 01000000 01000000 61 01000000 62 00000000")
        let definition = try QueueDefinition(stored)
        let ownership = definition.ownership
        #expect(definition.policy.ownsTopic && definition.encoded == stored && ownership.handsOverLetters)
        #expect([ownership.createdMs, ownership.modifiedMs, ownership.purges] == [5, 6, 2])
        #expect(ownership.attributes == ["a": "b"] && ownership.tags.isEmpty)
        let state = try bytes("03 ac02 00 00 0900000000000000 01000000 0700000000000000 01 05 e807 d00f 2a")
        #expect(try QueueState(state).settledEnd == 42 && QueueState(state).encoded == state)
        let shared = TopicRegister(name: "t", id: TopicID(1), configuration: .init()).encoded
        let owned = try shared + bytes("01 0100 71 0800000000000000")
        #expect(TopicRegister(shared)?.owner == nil && TopicRegister(owned)?.owner == .init(queue: "q", id: 8))
        #expect(TopicRegister(owned)?.encoded == owned)
    }

    @Test func `version 2 of a definition and of a state is read and written`() throws {
        let stored = try bytes("02" + Self.definition.dropFirst(2) + "01 e807 01")
        let definition = try QueueDefinition(stored)
        #expect(definition.policy.runMsMax == 1_000 && definition.policy.isPaused && definition.encoded == stored)
        let text = """
            02 ac02 00 00 0900000000000000 01000000 0700000000000000 01 05 e807 d00f
            09 0a 01 b817 0100 aa00000000000000 e807
            """
        let state = try QueueState(bytes(text))
        #expect(
            state.lastShelfID == 9
                && state.shelves == [.init(id: 7, taken: 1, messages: 5, dueMs: 1_000, lastDueMs: 2_000)])
        #expect(
            state.window == [
                .init(offset: 10, token: 0xAA, dueMs: 1_000, copyExpiryMs: 3_000, attempt: 1, phase: .delayed)
            ])
        #expect(try state.encoded == bytes(text))
    }

    @Test func `shelves, copies and closed letters of version 1 are read and written`() throws {
        let shelf = QueueShelf([
            .init(offset: 5, count: 3, keyHash: 7, phase: .blocked),
            .init(
                offset: 4, token: QueueToken.alone(9), dueMs: 1_000, copyExpiryMs: 2_000, keyHash: 7, attempt: 2,
                phase: .delayed),
        ])
        let storedShelf = try bytes("01 04 00 01 e807 d00f 07000000 0200 05 03 00 e807 00 07000000 0000")
        #expect(try QueueShelf(storedShelf) == shelf && shelf.encoded == storedShelf)

        let record = Record(key: [0x6B], value: [1, 2], headers: [.init(name: "h", value: [3])], timestampMs: 9)
        let copy = try bytes("01 0900000000000000 01 01000000 6b 0100 0100 68 01000000 03 0102")
        #expect(
            try QueueCopy.decode(copy) == record && QueueCopy.encode(record) == copy
                && copy.count <= record.encodedCount)

        var closed = ClosedLetters()
        closed.attach(to: TopicID(0x11))
        closed.count = 4
        for offsets: Range<Offset> in [9..<10, 0..<2, 3..<5, 2..<3] { closed.close(offsets, in: 1) }
        let letters = try bytes("01 01 1100000000000000 04 0100 00 05 0100 09 01")
        #expect(try ClosedLetters(letters) == closed && closed.encoded == letters)
        #expect([1, 5, 9].map { closed.firstOpen(from: $0, in: 1) } == [5, 5, 10])
        #expect(closed.countOpen(among: 4..<12, in: 1) == 6)
        var cuts = LogCuts()
        cuts.add(epoch: 7, end: 4)
        closed.follow([1: cuts])
        closed.close(8..<9, in: 1)
        closed.follow([1: cuts])
        let rewound = try bytes("02 01 1100000000000000 04 01000000 01000000 07000000 0100 00 04 0100 08 01")
        #expect(try ClosedLetters(rewound) == closed && closed.encoded == rewound)
        closed.move(to: TopicID(0x12), ends: [0, 3])
        #expect([1, 9].map { closed.firstOpen(from: $0, in: 1) } == [3, 9])
    }

    @Test func `both versions of a pause of timers are read and written`() throws {
        for (text, topic) in [("01", nil), ("02 1100000000000000", TopicID(0x11))] {
            let pause = TimerPause(try bytes(text))
            #expect(try pause == TimerPause(topic: topic) && pause.encoded == bytes(text))
            #expect(pause.applies(to: TopicID(0x11)) && pause.applies(to: TopicID(0x12)) == (topic == nil))
        }
    }

    @Test func `keys keep their names`() {
        let keys: [QueueKey] = [.definition(queue: "q"), .state(queue: "q", id: 0xAB, partition: 12)]
        #expect(keys.map(\.key.description) == ["\0queue/q/definition", "\0queue/q/00000000000000ab/12"])
        #expect(keys.map { QueueKey($0.key) } == keys)
        let addresses = [
            QueueAttachment.shelf(id: 0xC), .copy(offset: 16, expiryMs: 255), .reason(offset: 16, dueMs: 255),
        ].map {
            QueueAttachment.Address(queue: "q", id: 0xAB, partition: 1, attachment: $0)
        }
        #expect(
            addresses.map(\.key.description) == [
                "\0queue-data/q/ab/1/c", "\0queue-data/q/ab/1/10/ff", "\0queue-data/q/ab/1/10/ff/reason",
            ])
        #expect(addresses.map { QueueAttachment.Address($0.key) } == addresses)
        #expect(QueueKey(Key("queue/q/definition")) == nil)
    }

    @Test func `another version is refused, and damaged bytes are refused or read as a sound state`() throws {
        let stored = try bytes(Self.state)
        #expect(throws: WireError.self) { try QueueState([4] + stored.dropFirst()) }
        #expect(throws: WireError.self) { try QueueDefinition([4] + bytes(Self.definition).dropFirst()) }
        var random = SplitMix64(seed: 1)
        for _ in 0..<2_000 {
            var damaged = stored
            damaged[Int.random(in: stored.indices, using: &random)] = .random(in: 0...255, using: &random)
            guard let state = try? QueueState(damaged) else { continue }
            #expect(zip(state.window, state.window.dropFirst()).allSatisfy { $0.end <= $1.offset })
            #expect(state.window.allSatisfy { $0.count > 0 && $0.end <= state.next })
        }
    }

    @Test func `the largest state fits into a register`() throws {
        var state = QueueState(next: 1 << 55)
        let policy = QueuePolicy(attemptsMax: 1, backoffMs: [], isOrdered: true)
        for index in 1...UInt64(2 * QueuePolicy.windowMax) {
            var entry = QueueState.Entry(offset: index << 41, token: index, keyHash: 1, attempt: 1, phase: .leased)
            _ = state.condemn(&entry, reason: String(repeating: "x", count: 2_000), policy, nowMs: 1 << 50)
            entry.copyExpiryMs = 1 << 48
            state.window.append(entry)
        }
        state.shelves = (1...UInt64(QueuePolicy.shelvesMax)).map {
            .init(id: $0, taken: 8_192, messages: 1 << 20, dueMs: 1 << 48, lastDueMs: 1 << 48)
        }
        #expect(state.encoded.count <= WireLimits.valueBytesMax)
        #expect(try QueueState(state.encoded) == state)
    }

    @Test func `version 4 of a state, a topic's origin and a partition's cuts are read and written`() throws {
        let stored = try bytes(
            "04 ac02 00 00 0900000000000000 01000000 0700000000000000 01 05 e807 d00f 2a 03000000 e807 01 64")
        let state = try QueueState(stored)
        #expect(state.cutEpoch == 3 && state.rewoundMs == 1_000 && state.shelves.map(\.cutEnd) == [100])
        #expect(state.encoded == stored)

        let origin = try bytes(
            "02 01 0500000000000000 01000000 0900000000000000 01000000 0200000000000000 0700000000000000")
        for owner in [nil, TopicRegister.Owner(queue: "q", id: 8)] {
            let restored =
                TopicRegister(name: "t", id: TopicID(1), configuration: .init(), owner: owner).encoded + origin
            let topic = try #require(TopicRegister(restored))
            #expect(topic.owner == owner && topic.origin?.restoredMs == 5 && topic.encoded == restored)
            #expect(topic.origin?.ancestors == [.init(id: TopicID(9), offsets: [2..<7])])
        }

        var partition = PartitionConfiguration(
            topic: "t", epoch: 3, primary: NodeID(1), replicas: [], inSync: [], minInSync: 1)
        partition.uncleanEpoch = 3
        let cut = try partition.encoded + bytes("01000000 03000000 0a00000000000000")
        #expect(PartitionConfiguration(cut)?.cuts.end(since: 2) == 10 && PartitionConfiguration(cut)?.encoded == cut)
    }
}
