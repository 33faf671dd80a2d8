import NodeCore
import Testing
import Wire

@Suite struct PromisedPathsTests {
    private func path(_ time: UInt64, bytes: Int = 1, valueBytesMax: Int = .max) -> PromisedPaths.Path {
        let ballot = Ballot(time: HybridTime(milliseconds: time), node: NodeID(1))
        let cell = Cell(
            version: ballot, base: nil, content: .value([UInt8](repeating: 0, count: bytes)), expiryMs: nil)
        return PromisedPaths.Path(
            ballot: ballot, newest: AcceptedCell(ballot: ballot, cell: cell), valueBytesMax: valueBytesMax)
    }

    private func taken(_ paths: inout PromisedPaths, of keys: ClosedRange<Int>) -> [Int] {
        keys.filter { paths.take(Key("\($0)")) != nil }
    }

    @Test func theOldestGoFirst() {
        var paths = PromisedPaths()
        for key in 1...10 { paths.remember(Key("\(key)"), path(1), max: 8, bytesMax: 1 << 20) }
        #expect(taken(&paths, of: 1...10) == Array(5...10))
        #expect(taken(&paths, of: 1...10).isEmpty, "each is good for one operation")
    }

    @Test func largeValuesTakeTheRoomOfMany() {
        var paths = PromisedPaths()
        for key in 1...10 { paths.remember(Key("\(key)"), path(1, bytes: 600_000), max: 1_000, bytesMax: 1 << 20) }
        #expect(taken(&paths, of: 1...10) == [9, 10])
    }

    @Test func withoutTheirValuesManyFitAndServeOnlyWhatReplacesThem() throws {
        var paths = PromisedPaths()
        for key in 1...10 {
            paths.remember(Key("\(key)"), path(1, bytes: 600_000, valueBytesMax: 256), max: 1_000, bytesMax: 1 << 20)
        }
        let first = paths.take(Key("1"))
        let large = try #require(first)
        func version(_ time: UInt64) -> Condition {
            .version(Ballot(time: HybridTime(milliseconds: time), node: NodeID(1)))
        }
        #expect(large.serves(.put(value: [1], ttlMs: nil, condition: version(1))))
        #expect(large.serves(.delete(condition: version(1))))
        for failing in [version(2), .absent] {
            let change = RegisterChange.put(value: [1], ttlMs: nil, condition: failing)
            #expect(!large.serves(change) && path(1, bytes: 256, valueBytesMax: 256).serves(change))
        }
    }

    @Test func aNewPathTakesThePlaceOfAnOldOne() {
        var paths = PromisedPaths()
        for key in 1...6 { paths.remember(Key("\(key)"), path(1), max: 8, bytesMax: 1 << 20) }
        paths.remember(Key("1"), path(2), max: 8, bytesMax: 1 << 20)
        #expect(paths.take(Key("1")) != nil)
        #expect(paths.take(Key("1")) == nil)
    }
}
