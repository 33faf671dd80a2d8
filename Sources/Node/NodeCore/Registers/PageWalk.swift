import Wire

/// A walk over the pages of a scan's members, in the scan's order. Pages are numbered like the operation's replicas.
struct PageWalk {
    private let pages: [[ReplicaPage.Item]]
    private let isDescending: Bool
    private var cursors: [Int]
    /// The last key about which every page speaks, because a member says nothing about the keys behind its page. Nil if none has more.
    private(set) var horizon: Key?

    init(_ pages: [ReplicaPage?], isDescending: Bool) {
        self.pages = pages.map { $0?.items ?? [] }
        self.isDescending = isDescending
        cursors = Array(repeating: 0, count: pages.count)
        horizon = pages.compactMap { $0?.hasMore == true ? $0?.items.last?.key : nil }.min(by: precedes)
    }

    /// The next key up to the horizon, with the bits of the pages that list it. It stays the next until those copies are taken.
    var next: (key: Key, pages: UInt64)? {
        var first: Key?
        var listing: UInt64 = 0
        for index in pages.indices where cursors[index] < pages[index].count {
            let key = pages[index][cursors[index]].key
            if key == first {
                listing |= 1 << index
            } else if first.map({ precedes(key, $0) }) ?? true {
                (first, listing) = (key, 1 << index)
            }
        }
        guard let first, horizon.map({ !precedes($0, first) }) ?? true else { return nil }
        return (first, listing)
    }

    /// Returns a page's copy of the next key, and moves past it.
    mutating func takeCopy(from page: Int) -> AcceptedCell {
        defer { cursors[page] += 1 }
        return pages[page][cursors[page]].accepted
    }

    private func precedes(_ a: Key, _ b: Key) -> Bool { isDescending ? b < a : a < b }
}
