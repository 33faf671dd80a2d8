import NodeCore
import Simulation
import Testing
import Wire

/// The pause and the bounds of the state that a node keeps for a backup.
@Suite struct BackupPinTests {
    private let cluster = VirtualCluster(count: 1)
    private let keep = Message.keepPin(KeepPin(id: 1, needsKeys: true))
    private let scan = Message.scanPin(ScanPin(id: 1, prefix: [], after: []))

    init() { cluster.run(forMs: 2_000) }

    /// Returns nil if the response takes longer than 100 ms.
    @discardableResult
    private func send(_ message: Message, as client: Int = 1) -> Message? {
        let before = cluster.answers.count
        cluster.request(client, to: 0, message)
        cluster.run(forMs: 100)
        return cluster.answers[before...].first { $0.client == client }?.message
    }

    private func put(_ key: String) -> Message {
        .writeRequest(
            WriteRequest(key: Key(key), consistency: .quorum, change: .put(value: [1], ttlMs: nil, condition: .none)))
    }

    private func refusal(of message: Message) -> ErrorCode? {
        if case .error(let error)? = send(message) { error.code } else { nil }
    }

    @Test func `a write waits for the end of the pause and is not in the pin, and reads go on`() {
        send(put("before"))
        #expect(send(.pin(PinRequest(id: 1)))?.type == .pinned)
        #expect(send(put("during"), as: 2) == nil)
        #expect(send(.readRequest(ReadRequest(key: Key("before"), consistency: .quorum)))?.type == .readAnswer)
        #expect(send(keep) == .done)
        #expect(cluster.answer(of: 2)?.type == .writeAnswer)
        let keys: [Key] = if case .replicaPage(let page)? = send(scan) { page.items.map(\.key) } else { [] }
        #expect(keys == [Key("before")])
    }

    @Test func `a pause ends by itself within a second, and its pin goes`() {
        send(.pin(PinRequest(id: 1)))
        #expect(send(put("during"), as: 2) == nil)
        cluster.run(forMs: 700)
        #expect(cluster.answer(of: 2)?.type == .writeAnswer)
        #expect(refusal(of: keep) == .pinLost)
    }

    @Test func `a pin goes with its connection`() {
        var lone = LoneNode()
        lone.request(1, .pin(PinRequest(id: 1)))
        lone.input(.channelClosed(ChannelID(8)))
        lone.request(2, keep)
        lone.input(.channelClosed(ChannelID(9)))
        lone.request(3, keep)
        #expect(lone.answers.map(\.message.type) == [.pinned, .done, .error])
    }

    @Test(arguments: [(8_000, 1_001, 999), (-5, -20, -22)])
    func `a pin goes when it has cost too much disk space`(pinnedMiB: Int, enoughMiB: Int, scarceMiB: Int) {
        cluster.stores[0].spareBytes = pinnedMiB << 20
        send(.pin(PinRequest(id: 1)))
        for (mebibytes, expected) in [(enoughMiB, nil), (scarceMiB, ErrorCode.pinLost)] {
            cluster.stores[0].spareBytes = mebibytes << 20
            send(keep)
            #expect(refusal(of: scan) == expected)
        }
    }

    @Test func `a repeated id, a third pin, the node's own keys and released keys are refused`() {
        send(.pin(PinRequest(id: 1)))
        send(keep)
        #expect(refusal(of: .pin(PinRequest(id: 1))) == .invalid)
        #expect(refusal(of: .pin(PinRequest(id: 2))) == nil)
        #expect(refusal(of: .pin(PinRequest(id: 3))) == .overloaded)
        #expect(refusal(of: .scanPin(ScanPin(id: 1, prefix: [0, 0], after: []))) == .invalid)
        send(.keepPin(KeepPin(id: 1, needsKeys: false)))
        #expect(refusal(of: scan) == .pinLost)
    }

    @Test func `retention waits until the lease of a pin has run out`() throws {
        send(.createTopic(CreateTopic(name: "t", configuration: TopicConfiguration(partitions: 1, retentionMs: 1_000))))
        let topic: TopicInfo? = if case .topics(let found)? = cluster.answer(of: 1) { found.topics.first } else { nil }
        let id = PartitionID(topic: try #require(topic).id, index: 0)
        send(
            .produce(
                Produce(partition: id, batch: try RecordBatch(records: [Record(key: nil, value: [1], timestampMs: 1)])))
        )
        send(.pin(PinRequest(id: 1)))
        send(keep)
        cluster.run(forMs: 29_000)
        #expect(cluster.stores[0].allBatches(id).count == 1)
        #expect(cluster.run(forMs: 25_000) { cluster.stores[0].allBatches(id).isEmpty })
    }
}
