import Testing
import Wire

@testable import NodeStorage

@Suite struct MemtableRowsTests {
    @Test(arguments: 1...5 as ClosedRange<UInt64>) func `rows that grow and shrink keep their states`(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        func number() -> UInt64 { random.next() >> (random.next() % 64) | 1 }
        func ballot() -> Ballot { Ballot(time: HybridTime(number()), node: NodeID(number())) }
        var (table, expected) = (Memtable(generation: 1), [Key: RegisterState]())
        var copy = (table: table, expected: expected)
        for step in 0..<3_000 {
            let key = Key(String(repeating: "k", count: 1 + Int(random.next() % 20) * 25))
            let size = [0, 1, 100, 255, 256, 257, 5_000].randomElement(using: &random) ?? 0
            var cell = Cell(
                version: ballot(), base: step % 2 == 0 ? nil : ballot(),
                content: step % 5 == 0 ? .tombstone : .value(Array(repeating: UInt8(step % 256), count: size)),
                expiryMs: step % 3 == 0 ? nil : number())
            if step % 13 == 0 { cell.intent = Intent(attempt: ballot(), slot: 255, sinceMs: number()) }
            let accepted = step % 7 == 0 ? nil : AcceptedCell(ballot: ballot(), cell: cell)
            let state = step % 11 == 0 ? .empty : RegisterState(promised: ballot(), accepted: accepted)
            #expect(table.state(key) == expected[key])
            #expect(table.update(key, state) == expected.updateValue(state, forKey: key)?.hasValue)
            #expect(table.highestBallot(of: key) == state.highestBallot)
            if step == 1_000 { copy = (table, expected) }
        }
        for (key, state) in copy.expected { #expect(copy.table.state(key) == state) }
    }

    @Test func `a value that grows by single bytes moves only a few times`() {
        var table = Memtable(generation: 1)
        for size in 0...256 { table.update(Key("a"), state(1, String(repeating: "x", count: size))) }
        #expect((1..<2_000).contains(table.entries.deadBytes))
    }
}
