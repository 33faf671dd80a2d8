import NodeCore
import Testing
import Wire

/// Many write one key at the same time.
@Suite struct HotKeyTests {
    private func put(_ value: UInt8, if condition: Condition = .none) -> Message {
        .writeRequest(
            WriteRequest(
                key: Key("k"), consistency: .quorum, change: .put(value: [value], ttlMs: nil, condition: condition)))
    }

    /// The accepts that node 2 was sent.
    private func accepts(_ lone: inout LoneNode) -> [(request: RequestID, value: [UInt8])] {
        lone.takeSent().compactMap { sent in
            guard sent.to == NodeID(2), case .accept(let accept) = sent.message,
                case .value(let value) = accept.cell.content
            else { return nil }
            return (sent.request, value)
        }
    }

    private func version(_ answer: Message?) -> Ballot? {
        guard case .writeAnswer(let answer)? = answer, answer.applied else { return nil }
        return answer.version
    }

    @Test func overwritesThatWaitTogetherTakeOneRound() throws {
        var lone = LoneNode()
        for client in 1...5 as ClosedRange<UInt32> { lone.request(client, put(UInt8(client))) }
        let first = accepts(&lone)
        #expect(first.map(\.value) == [[1]])
        lone.answer(first[0].request, from: NodeID(2), .accepted(AcceptedReply(nextPromised: false)))
        #expect(version(lone.answer(of: 1)) != nil)

        let second = accepts(&lone)
        #expect(second.map(\.value) == [[5]], "only the last one's value could be read afterwards")
        for client in 2...5 as ClosedRange<UInt32> {
            #expect(lone.answer(of: client) == nil, "write \(client) was answered before a majority had the last one")
        }
        lone.answer(second[0].request, from: NodeID(2), .accepted(AcceptedReply(nextPromised: false)))
        let versions = (2...5 as ClosedRange<UInt32>).compactMap { version(lone.answer(of: $0)) }
        #expect(versions.count == 4)
        #expect(versions == versions.sorted() && Set(versions).count == 4)
        #expect(accepts(&lone).isEmpty)
    }

    @Test func aWriteThatComparesKeepsItsTurn() throws {
        var lone = LoneNode()
        lone.request(1, put(1))
        lone.request(2, put(2))
        lone.request(3, put(3))
        lone.request(4, put(4, if: .absent))
        lone.request(5, put(5))
        var written: [[UInt8]] = []
        while let next = accepts(&lone).first, written.count < 9 {
            written.append(next.value)
            lone.answer(next.request, from: NodeID(2), .accepted(AcceptedReply(nextPromised: false)))
        }
        #expect(written == [[1], [3]], "what comes after a comparison must not be written before it")
        #expect(lone.answer(of: 2) != nil)
        #expect(lone.answer(of: 5) == nil)
    }
}
