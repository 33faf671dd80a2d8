import NodeCore
import Testing
import Wire

@Suite struct BatchTests {
    private func frames(_ messages: [Message], for node: LoneNode) -> [Frame] {
        zip(UInt32(1)..., messages).map { Frame(header: node.header($1, RequestID($0), answer: false), message: $1) }
    }

    private func refusals(_ frames: [Frame], from peer: NodeID, _ node: inout LoneNode) -> [ErrorCode?] {
        node.input(.requests(ChannelID(9), peer: peer, frames))
        #expect(node.answers.count == frames.count)
        return frames.map {
            if case .error(let error) = node.answer(of: $0.header.requestID.rawValue) { error.code } else { nil }
        }
    }

    @Test func `each frame of a batch is judged by its own epoch and time`() {
        var node = LoneNode()
        let read = Message.replicaRead(ReadRequest(key: Key("a"), consistency: .local))
        var batch = frames(Array(repeating: read, count: 7), for: node)
        (batch[2].header.epoch, batch[3].header.epoch) = (Epoch(2), Epoch(2))
        batch[4].header.time = HybridTime(milliseconds: 1)
        batch[5].header.time = HybridTime(milliseconds: 2 * LoneNode.wallOffsetMs)
        #expect(
            refusals(batch, from: NodeID(2), &node) == [nil, nil, .staleEpoch, .staleEpoch, .tooOld, .clockDrift, nil])
    }

    @Test func `a batch gives a client neither local keys nor the messages of replicas`() {
        var node = LoneNode()
        let (plain, local) = (
            ReadRequest(key: Key("a"), consistency: .one), ReadRequest(key: Key([0, 0, 1]), consistency: .one)
        )
        let batch = frames(
            [.readRequest(plain), .readRequest(local), .replicaRead(plain), .readRequest(plain)], for: node)
        #expect(refusals(batch, from: .none, &node) == [nil, .invalid, .invalid, nil])
    }

    @Test func `quorum reads ask one peer while it is connected`() {
        var node = LoneNode()
        let reads = (0..<20).map { Message.readRequest(ReadRequest(key: Key("k\($0)"), consistency: .quorum)) }
        for peer in LoneNode.peers {
            node.sent = []
            node.input(.requests(ChannelID(9), peer: .none, frames(reads, for: node)))
            #expect(node.takeSent().map(\.to) == Array(repeating: peer, count: 20))
            node.input(.peerDown(peer))
        }
    }
}
