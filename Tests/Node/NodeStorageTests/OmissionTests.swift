import NodeCore
import Testing
import Wire

@testable import NodeStorage

@Suite(.timeLimit(.minutes(2))) struct OmissionTests {
    private static let beforeMs: UInt64 = 1_700_000_000_000

    /// Mostly dead; each of its times is recent now and then.
    private func randomState(_ numbers: inout Numbers) -> RegisterState {
        func timeMs() -> UInt64 {
            numbers.next() % 40 == 0 ? Self.beforeMs : Self.beforeMs - 1 - numbers.next() % 99_999
        }
        func randomBallot() -> Ballot { Ballot(time: HybridTime(milliseconds: timeMs()), node: NodeID(numbers.next())) }
        let accepted = randomBallot()
        let cell = Cell(
            version: randomBallot(), base: numbers.next() % 2 == 0 ? nil : randomBallot(),
            content: numbers.next() % 2 == 0 ? .tombstone : .value([1, 2]),
            expiryMs: numbers.next() % 20 == 0 ? nil : timeMs())
        return RegisterState(
            promised: max(accepted, randomBallot()), accepted: AcceptedCell(ballot: accepted, cell: cell))
    }

    @Test(arguments: [false, true])
    func `skipped blocks hide no living key and revive no deleted one`(isDescending: Bool) throws {
        let directory = TemporaryDirectory()
        let test = try TestEngine(directory)
        let ballot = Ballot(time: HybridTime(milliseconds: 1), node: NodeID(1))
        func write(_ numbers: some Sequence<Int>, living: Set<Int>) {
            test.drain()
            for number in numbers {
                let cell = Cell(
                    version: ballot, base: nil, content: living.contains(number) ? .value([1]) : .tombstone,
                    expiryMs: nil)
                test.apply(
                    .register(
                        Key("\(number)"),
                        RegisterState(promised: ballot, accepted: AcceptedCell(ballot: ballot, cell: cell))))
            }
        }
        write(10_000..<20_000, living: [11_000, 13_000, 15_001, 18_500])
        write(stride(from: 12_000, to: 16_000, by: 2), living: [14_000])
        write(18_000..<19_000, living: [18_700])
        var query = RegisterQuery(.keys(prefix: [49], after: [], isDescending: isDescending), limit: 100)
        func isListedWhole(countMax: Int) throws -> Bool {
            query.omission = .init(deadBeforeMs: Self.beforeMs, countMax: countMax)
            let page = try test.engine.registers(query)
            if page.hasMore { return false }
            #expect(page.items.map(\.key).sorted() == [11_000, 14_000, 15_001, 18_700].map { Key("\($0)") })
            return true
        }
        // The second listing examines only the blocks with a living row, unless a merge has replaced those that the first one saw.
        let skipsBlocks = try (0..<5).contains { _ in
            #expect(try isListedWhole(countMax: 20_000))
            return try isListedWhole(countMax: 4_000)
        }
        #expect(skipsBlocks)
        try test.engine.close()
    }

    @Test(arguments: 1...4 as ClosedRange<UInt64>)
    func `pages have every living register, and a dead one only at their end`(seed: UInt64) throws {
        let directory = TemporaryDirectory()
        let test = try TestEngine(directory) { $0.rangeBytes = 16 << 10 }
        var (numbers, states) = (Numbers(seed), [Key: RegisterState]())
        for _ in 0..<3 {
            test.drain()
            for _ in 0..<500 {
                let key = Key("\(numbers.next() % 3)/\(numbers.next() % 400)")
                states[key] = numbers.next() % 10 == 0 ? nil : randomState(&numbers)
                test.apply(states[key].map { .register(key, $0) } ?? .forget(key))
            }
        }
        let prefix = Array("1/".utf8)
        let living = states.filter { $0.bytes.starts(with: prefix) && !$1.isDead(beforeMs: Self.beforeMs) }.keys
            .sorted()
        for (limit, countMax, isDescending) in [(1, 7, false), (3, 20, true), (100, 1, false), (100, 1_000, true)] {
            var (found, page) = ([Key](), RegisterPage(items: [], hasMore: true))
            while page.hasMore {
                let after = page.items.last?.key.bytes ?? []
                var query = RegisterQuery(.keys(prefix: prefix, after: after, isDescending: isDescending), limit: limit)
                query.omission = .init(deadBeforeMs: Self.beforeMs, countMax: countMax)
                page = try test.engine.registers(query)
                try #require(page.items.count <= limit && (!page.items.isEmpty || !page.hasMore))
                #expect(page.items.allSatisfy { states[$0.key] == $0.state })
                #expect(page.items.dropLast().allSatisfy { living.contains($0.key) })
                found += page.items.map(\.key).filter(living.contains)
            }
            #expect(found == (isDescending ? living.reversed() : living))
        }
        try test.engine.close()
    }
}
