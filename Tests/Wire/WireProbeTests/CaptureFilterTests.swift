import Testing
import Wire

@testable import WireProbe

struct CaptureFilterTests {
    private static let node = "10.0.0.2:7400"

    /// A frame between a client and the node. Its time tells the frames of a test apart.
    private static func frame(
        _ message: Message, _ request: UInt32, atUs: UInt64, answer: Bool = false, client: String = "10.0.0.1:5000"
    ) -> CapturedFrame {
        var encoder = FrameEncoder()
        encoder.append(message, requestID: RequestID(request), answer: answer, time: .zero, epoch: .none)
        return CapturedFrame(
            timeUs: atUs, source: answer ? node : client, destination: answer ? client : node,
            bytes: encoder.output.bytes)
    }

    private static func read(_ key: String) -> Message {
        .readRequest(ReadRequest(key: Key(key), consistency: .quorum))
    }

    /// Two clients read at once under the same request id. The second has a long key, and waits 9 ms.
    private static var reads: [CapturedFrame] {
        let response = Message.readAnswer(ReadAnswer(cell: nil))
        let other = "10.0.0.3:5000"
        return [
            frame(read("a"), 1, atUs: 1),
            frame(read("b" + String(repeating: "x", count: 200)), 1, atUs: 2, client: other),
            frame(response, 1, atUs: 3, answer: true),
            frame(response, 1, atUs: 9_002, answer: true, client: other),
        ]
    }

    private func times(_ wanted: TapFilter, _ frames: [CapturedFrame] = CaptureFilterTests.reads) -> [UInt64] {
        var filter = CaptureFilter(wanted)
        var found: [UInt64] = []
        for frame in frames { found += filter.select(frame).map { $0.timeUs ?? 0 } }
        return found
    }

    @Test func `each filter of a tap selects frames of a capture`() {
        #expect(times(TapFilter()) == [1, 2, 3, 9_002])
        #expect(times(TapFilter(types: [MessageType.readAnswer.rawValue])) == [3, 9_002])
        #expect(times(TapFilter(key: Array("b*".utf8))) == [2, 9_002])
        #expect(times(TapFilter(key: Array("c*".utf8))).isEmpty)
        #expect(times(TapFilter(bytesMin: 200)) == [2])
    }

    @Test func `a slow response comes with its request as it was captured`() {
        var filter = CaptureFilter(TapFilter(slowerUs: 9_000))
        let frames = Self.reads
        var found: [CapturedFrame] = []
        for frame in frames { found += filter.select(frame) }
        let sources: [String] = found.map { $0.source }
        #expect(sources == ["10.0.0.3:5000", Self.node])
        #expect(found.first?.bytes == frames[1].bytes)
        #expect(times(TapFilter(slowerUs: 9_001)).isEmpty)
    }

    @Test func `a peer is either end, by its address or by the name in its handshake`() {
        #expect(times(TapFilter(peer: "10.0.0.1")) == [1, 3])
        #expect(times(TapFilter(peer: Self.node)) == [1, 2, 3, 9_002])
        #expect(times(TapFilter(peer: "10.0.0.")).isEmpty)
        let identity = PeerIdentity(role: .gateway, id: .none, name: "web", incarnation: 1, address: "")
        let hello = Hello(
            versionMin: 1, versionMax: 1, features: 0, purpose: .client, clusterName: "c", clusterID: .none,
            identity: identity, nonce: [UInt8](repeating: 1, count: 32))
        let frames = [Self.frame(.hello(hello), 0, atUs: 0)] + Self.reads
        #expect(times(TapFilter(peer: "web"), frames) == [0, 1, 3])
    }

    @Test func `a topic is found by the name that the capture gives it, or by its id`() {
        func request(_ topic: UInt64) -> CapturedFrame {
            let partition = PartitionID(topic: TopicID(topic), index: 0)
            let message = Message.offsetRequest(OffsetRequest(partition: partition, query: .latest))
            return Self.frame(message, UInt32(topic), atUs: topic)
        }
        let info = TopicInfo(
            name: "orders", id: TopicID(7), configuration: TopicConfiguration(partitions: 1), partitions: [])
        let listing = Self.frame(.topics(Topics(topics: [info])), 1, atUs: 1, answer: true)
        #expect(times(TapFilter(topicName: "orders"), [listing, request(7), request(8)]) == [7])
        #expect(times(TapFilter(topicName: "0000000000000008"), [request(7), request(8)]) == [8])

        var filter = CaptureFilter(TapFilter(topicName: "orders"))
        let unnamed = filter.select(request(7))
        #expect(unnamed.isEmpty && filter.unknownTopic == "orders")
        _ = filter.select(listing)
        #expect(filter.unknownTopic == nil)
    }

    @Test func `frames without addresses are paired, and damaged ones are left out`() {
        let bare: [CapturedFrame] = [Self.reads[0], Self.reads[2]].map {
            CapturedFrame(timeUs: $0.timeUs, source: "", destination: "", bytes: $0.bytes)
        }
        #expect(times(TapFilter(key: Array("a".utf8)), bare) == [1, 3])
        let cut = CapturedFrame(timeUs: 1, source: "", destination: "", bytes: Array(bare[0].bytes.prefix(5)))
        #expect(times(TapFilter(), [cut]).isEmpty)
    }
}
