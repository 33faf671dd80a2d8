import Wire

/// A walk over the registers of a memtable, in one of their orders.
protocol MemtableWalk {
    /// Whether a key comes before another in this order.
    func precedes(_ a: Key, _ b: Key) -> Bool
    /// The state of the register it stands at; nil at the end.
    var state: RegisterState? { get }
    /// The key it stands at; nil at the end.
    var key: Key? { get }
    /// Goes to the next register.
    mutating func advance()
    /// Moves past up to `countMax` registers that were dead before a time and precede `limit`. Returns their number.
    mutating func skipDead(beforeMs: UInt64, upTo limit: Key?, countMax: Int) -> Int
}

extension MemtableWalk {
    mutating func skipDead(beforeMs: UInt64, upTo limit: Key?, countMax: Int) -> Int { 0 }
}

/// A walk over the keys of a memtable in their order, or in the reverse one: its sorted runs, merged by a heap of their next
/// keys.
struct MemtableCursor: MemtableWalk {
    private struct Head {
        var run: Int
        var at: Int
        // Number of the entry there.
        var number: Int
    }

    private let entries: MemtableRows
    private let runs: [[UInt32]]
    private let lower: [UInt8]
    private let upper: [UInt8]?
    private let isDescending: Bool
    private var heap: [Head] = []

    /// Stands at the first key that is not before `lower` and ends before `upper`; the other way round when `isDescending`.
    init(_ table: Memtable, from lower: [UInt8], below upper: [UInt8]?, isDescending: Bool) {
        entries = table.entries
        runs = table.runs.runs
        self.lower = lower
        self.upper = upper
        self.isDescending = isDescending
        for run in runs.indices {
            let at =
                isDescending ? (upper.map { start(runs[run], $0) } ?? runs[run].count) - 1 : start(runs[run], lower)
            if runs[run].indices.contains(at) { heap.append(Head(run: run, at: at, number: Int(runs[run][at]))) }
        }
        for index in stride(from: heap.count / 2 - 1, through: 0, by: -1) { sink(index) }
    }

    func precedes(_ a: Key, _ b: Key) -> Bool {
        isDescending ? KeyOrder.precedes(b.bytes, a.bytes) : KeyOrder.precedes(a.bytes, b.bytes)
    }

    var state: RegisterState? { number.map(entries.state) }

    var key: Key? { number.map(entries.key) }

    private var number: Int? {
        guard let first = heap.first else { return nil }
        if isDescending { return entries.compare(first.number, with: lower) < 0 ? nil : first.number }
        if let upper, entries.compare(first.number, with: upper) >= 0 { return nil }
        return first.number
    }

    mutating func advance() {
        guard !heap.isEmpty else { return }
        let run = heap[0].run
        let at = heap[0].at + (isDescending ? -1 : 1)
        if runs[run].indices.contains(at) {
            heap[0] = Head(run: run, at: at, number: Int(runs[run][at]))
        } else {
            heap.swapAt(0, heap.count - 1)
            heap.removeLast()
        }
        sink(0)
    }

    mutating func skipDead(beforeMs: UInt64, upTo limit: Key?, countMax: Int) -> Int {
        var count = 0
        while count < countMax, let number, entries.withRow(number, { row, _ in row.aliveUntilMs < beforeMs }) {
            if let limit, entries.compare(number, with: limit.bytes) * (isDescending ? -1 : 1) >= 0 { break }
            advance()
            count += 1
        }
        return count
    }

    /// The place of the first key that is not before `bound`.
    private func start(_ run: [UInt32], _ bound: [UInt8]) -> Int {
        var low = 0
        var high = run.count
        while low < high {
            let middle = (low + high) / 2
            if entries.compare(Int(run[middle]), with: bound) < 0 { low = middle + 1 } else { high = middle }
        }
        return low
    }

    private func precedes(_ a: Int, _ b: Int) -> Bool {
        entries.precedes(heap[isDescending ? b : a].number, heap[isDescending ? a : b].number)
    }

    private mutating func sink(_ start: Int) {
        var index = start
        while true {
            var least = index
            for child in [2 * index + 1, 2 * index + 2] where child < heap.count && precedes(child, least) {
                least = child
            }
            if least == index { return }
            heap.swapAt(index, least)
            index = least
        }
    }
}
