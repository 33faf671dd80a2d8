import Testing
import Wire

/// The change was stamped at millisecond 1,000 and sent to node 1.
@Suite struct LostChangeTests {
    private func ballot(_ ms: UInt64, node: UInt64 = 1) -> Ballot {
        Ballot(time: HybridTime(milliseconds: ms), node: NodeID(node))
    }

    private func cell(_ value: UInt8, _ version: Ballot, base: Ballot?) -> Cell {
        Cell(version: version, base: base, content: .value([value]), expiryMs: nil)
    }

    private func put(if condition: Condition) throws -> LostChange {
        let request = WriteRequest(
            key: Key("k"), consistency: .serial, change: .put(value: [7], ttlMs: nil, condition: condition))
        return try #require(
            LostChange(.writeRequest(request), to: NodeID(1), sentAt: ballot(1_000).time))
    }

    @Test func `only an announced version proves that the write is done`() throws {
        let (old, own) = (ballot(500), ballot(1_001))
        let (change, written) = (try put(if: .version(old)), cell(7, own, base: old))
        #expect(
            change.verdict(written, announced: [own])
                == .done(WriteAnswer(applied: true, version: own, expiryMs: nil, current: nil)))
        #expect(change.verdict(written, announced: []) == .unknown)
        let next = cell(8, ballot(1_100), base: own)
        #expect(
            change.verdict(next, announced: [own])
                == .done(WriteAnswer(applied: true, version: nil, expiryMs: nil, current: nil)))
        #expect(change.verdict(next, announced: []) == .unknown)
        #expect(change.verdict(cell(8, ballot(1_100), base: nil), announced: [own]) == .unknown)
    }

    @Test func `a write is missing if the key is unchanged or another change took its place`() throws {
        let old = ballot(500)
        for found in [
            cell(6, old, base: nil), cell(8, ballot(1_001), base: old), cell(7, ballot(1_001, node: 2), base: old),
            cell(7, ballot(1_201), base: old),
        ] { #expect(try put(if: .version(old)).verdict(found, announced: [ballot(1_002)]) == .missing, "\(found)") }
    }

    @Test func `a creation relies on nothing that an earlier release lacks`() throws {
        let older = cell(7, ballot(900), base: ballot(800))
        #expect(try put(if: .absent).verdict(older, announced: []) == .missing)
        #expect(try put(if: .absent).verdict(nil, announced: []) == .unknown)
    }
}
