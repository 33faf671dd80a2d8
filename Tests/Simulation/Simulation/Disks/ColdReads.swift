import NodeCore
import Wire

/// Decides which reads of a store miss memory, and notices reads that the core makes without asking.
package struct ColdReads {
    /// The chance that a read misses memory, unless it has just been loaded.
    private let chance: Double
    /// How long a load takes, in milliseconds.
    private let loadMs: ClosedRange<UInt64>
    /// The chance that a load takes `stallMs` instead.
    private let stallChance: Double
    private let stallMs: ClosedRange<UInt64>
    private var dice: Dice
    /// The reads of the load that is being handled.
    private var loaded: [StoreRead] = []
    /// The reads that were found in memory during the present input; nil between inputs, when only tests read.
    private var granted: Set<StoreRead>?
    /// The first read of the present input that would have blocked.
    private var blocking: StoreRead?

    init(
        chance: Double, loadMs: ClosedRange<UInt64>, stallChance: Double, stallMs: ClosedRange<UInt64>, dice: Dice
    ) {
        self.chance = chance
        self.loadMs = loadMs
        self.stallChance = stallChance
        self.stallMs = stallMs
        self.dice = dice
    }

    /// Every read misses memory, and its load takes `loadMs`.
    package init(loadMs: UInt64) {
        self.init(chance: 1, loadMs: loadMs...loadMs, stallChance: 0, stallMs: 0...0, dice: Dice(seed: 0, 0))
    }

    mutating func beginInput(loaded: [StoreRead]) { (self.loaded, granted) = (loaded, []) }

    /// Returns a read of the input that would have blocked on a real disk.
    mutating func endInput() -> StoreRead? {
        defer { (loaded, granted, blocking) = ([], nil, nil) }
        return blocking
    }

    mutating func isInMemory(_ read: StoreRead) -> Bool {
        guard granted?.contains(read) == true || isLoaded(read) || !dice.chance(chance) else { return false }
        granted?.insert(read)
        if case .batches(let id, let from, let limit, let bytesMax, isScrub: true) = read {
            granted?.insert(.batches(id, from: from, limit: limit, bytesMax: bytesMax))
        }
        return true
    }

    mutating func record(_ read: StoreRead) { if granted?.contains(read) == false { blocking = blocking ?? read } }

    /// The most registers of a page: a loaded one may end early, as it does on a slow disk. The simulated clients
    /// read one page only, so theirs stay whole.
    mutating func limit(of query: RegisterQuery) -> Int {
        if case .keys(let prefix, _, _) = query.walk, prefix.first != 0 { return query.limit }
        let isShort = chance < 1 && query.limit > 1 && isLoaded(.registers(query)) && dice.chance(0.2)
        return isShort ? dice.pick(1...min(query.limit, 8)) : query.limit
    }

    mutating func nextLoadMs() -> UInt64 { dice.pick(dice.chance(stallChance) ? stallMs : loadMs) }

    /// As in the real store, a load serves the reads that begin at the same place, whatever their upper bounds have become.
    private func isLoaded(_ read: StoreRead) -> Bool {
        loaded.contains { other in
            switch (read, other) {
            case (.registers(let a), .registers(let b)):
                a.walk == b.walk && a.omitsValues == b.omitsValues && a.pin == b.pin
            case (.batches(let a, let fromA, _, _, _), .batches(let b, let fromB, _, _, _)): a == b && fromA == fromB
            case (.bytes(let a, let fromA, _), .bytes(let b, let fromB, _)): a == b && fromA == fromB
            case (.find(let searchA, let a, _), .find(let searchB, let b, _)): a == b && searchA == searchB
            default: read == other
            }
        }
    }
}
