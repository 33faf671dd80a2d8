import Testing
import Wire

@testable import NodeCore

@Suite struct PageWalkTests {
    /// A page of some of forty keys, whose copies carry the page's number. One member in five has not answered.
    private func drawPage(_ number: Int, isDescending: Bool, _ random: inout SplitMix64) -> ReplicaPage? {
        guard random.next() % 5 != 0 else { return nil }
        let ballot = Ballot(time: .zero, node: NodeID(UInt64(number)))
        let copy = AcceptedCell(
            ballot: ballot, cell: Cell(version: ballot, base: nil, content: .tombstone, expiryMs: nil))
        let keys = (0..<40).filter { _ in random.next() % 4 == 0 }.map { Key("\($0)") }.sorted()
        return ReplicaPage(
            items: (isDescending ? keys.reversed() : keys).map { ReplicaPage.Item(key: $0, accepted: copy) },
            hasMore: !keys.isEmpty && random.next() % 8 == 0)
    }

    @Test(arguments: [1, 3, 12, 64], [false, true])
    func `a walk meets each key once with all its copies, until a page with more keys ends`(
        members: Int, isDescending: Bool
    ) {
        var random = SplitMix64(seed: UInt64(members))
        for _ in 0..<50 {
            let pages = (0..<members).map { drawPage($0, isDescending: isDescending, &random) }
            let ends = pages.compactMap(\.self).filter(\.hasMore).compactMap(\.items.last?.key)
            let keys = Set(pages.compactMap(\.self).flatMap(\.items).map(\.key)).sorted()
            var expected = isDescending ? keys.reversed() : keys
            if let end = expected.firstIndex(where: ends.contains) { expected.removeSubrange((end + 1)...) }

            var walk = PageWalk(pages, isDescending: isDescending)
            var found: [Key] = []
            while let (key, listing) = walk.next {
                let copies = pages.indices.filter { listing & 1 << $0 != 0 }.map { walk.takeCopy(from: $0) }
                let holders = pages.indices.filter { pages[$0]?.items.contains { $0.key == key } == true }
                #expect(copies.map { Int($0.ballot.node.rawValue) } == holders)
                found.append(key)
            }
            #expect(found == expected)
            #expect(walk.horizon == (ends.isEmpty ? nil : expected.last))
        }
    }
}
