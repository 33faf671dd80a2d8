import Wire

/// Pings to all other nodes on behalf of a client, and when they are answered.
struct PeerPings {
    /// A client's question.
    private struct Question {
        let id: UInt32
        let untilMs: UInt64
        let startNs: UInt64
        var peers: [Reach.Peer]
        var missing: Set<NodeID>
        let answer: (Reach) -> Void
    }

    private static let idMax: UInt32 = 16_000
    private var questions: [Question] = []
    private var lastID: UInt32 = 0

    /// Begins a question. `peers` are those that cannot be asked, with why; `asked` those that were sent a ping under the
    /// number that this returns.
    mutating func begin(
        unreached peers: [Reach.Peer], asked: [NodeID], waitMs: UInt32, nowMs: UInt64, nowNs: UInt64,
        _ answer: @escaping (Reach) -> Void
    ) -> UInt32 {
        // Numbers are few, and questions are over soon.
        lastID = lastID % Self.idMax + 1
        questions.append(
            Question(
                id: lastID, untilMs: nowMs + UInt64(waitMs), startNs: nowNs, peers: peers, missing: Set(asked),
                answer: answer))
        return lastID
    }

    /// A node has answered the ping of a question.
    mutating func answered(by node: NodeID, _ id: UInt32, nowNs: UInt64) {
        guard let index = questions.firstIndex(where: { $0.id == id }),
            questions[index].missing.remove(node) != nil
        else { return }
        let us = UInt32(clamping: (nowNs - questions[index].startNs) / 1_000)
        questions[index].peers.append(Reach.Peer(node: node, roundTripUs: us, failure: nil))
        if questions[index].missing.isEmpty { end(at: index) }
    }

    /// Time has passed: questions are answered without those that are silent.
    mutating func tick(nowMs: UInt64) {
        while let index = questions.firstIndex(where: { nowMs >= $0.untilMs }) { end(at: index) }
    }

    var isWaiting: Bool { !questions.isEmpty }

    private mutating func end(at index: Int) {
        let question = questions.remove(at: index)
        let silent = question.missing.map { Reach.Peer(node: $0, roundTripUs: nil, failure: nil) }
        question.answer(Reach(peers: (question.peers + silent).sorted { $0.node < $1.node }))
    }
}
