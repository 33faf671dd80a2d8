import DequeModule
import Wire

/// Lets the requests of one coordinator take turns on the keys that they would lock. A request waits here without a vote,
/// so a hot key does not block the other keys of its transactions.
struct KeyTurns {
    private struct Waiter {
        let request: UInt64
        let keys: [Key]
        var waits = 0
    }

    /// A request with many keys might never find all of them idle, so it runs anyway after this many waits.
    private static let waitsMax = 3

    private var keys: [Key: (users: Int, waiting: Deque<Waiter>)] = [:]

    /// Returns whether the request has its turn at once.
    mutating func enter(_ request: UInt64, keys: [Key]) -> Bool { enter(Waiter(request: request, keys: keys)) }

    /// Ends a turn, and returns the requests whose turn begins.
    mutating func leave(_ used: [Key]) -> [UInt64] {
        for key in used { keys[key]?.users -= 1 }
        var started: [UInt64] = []
        for key in used {
            while keys[key]?.users == 0, let next = keys[key]?.waiting.popFirst() {
                if enter(next) { started.append(next.request) }
            }
            if keys[key]?.users == 0 { keys[key] = nil }
        }
        return started
    }

    /// Adds up to `countMax` requests that wait for the keys of a running turn to that turn, if `admit` agrees. The turn then has all
    /// their keys, each once. A request stays if another turn has one of its keys.
    mutating func share(_ used: [Key], countMax: Int, admit: (UInt64) -> Bool) {
        let wanted = used.filter { keys[$0]?.waiting.isEmpty == false }
        guard !wanted.isEmpty else { return }
        var own = Set(used)
        var left = countMax
        for key in wanted {
            var passed: [Waiter] = []
            while left > 0, passed.count < countMax, let waiter = keys[key]?.waiting.popFirst() {
                let further = waiter.keys.filter { !own.contains($0) }
                guard further.allSatisfy({ keys[$0] == nil }), admit(waiter.request) else {
                    passed.append(waiter)
                    continue
                }
                for other in further { keys[other] = (1, []) }
                own.formUnion(further)
                left -= 1
            }
            keys[key]?.waiting.prepend(contentsOf: passed)
        }
    }

    /// Removes a request that still waits.
    mutating func withdraw(_ request: UInt64, keys wanted: [Key]) {
        for key in wanted {
            if let index = keys[key]?.waiting.firstIndex(where: { $0.request == request }) {
                keys[key]?.waiting.remove(at: index)
            }
        }
    }

    private mutating func enter(_ waiter: Waiter) -> Bool {
        if waiter.waits < Self.waitsMax, let busy = waiter.keys.first(where: { keys[$0]?.users ?? 0 > 0 }) {
            keys[busy]?.waiting.append(Waiter(request: waiter.request, keys: waiter.keys, waits: waiter.waits + 1))
            return false
        }
        for key in waiter.keys { keys[key, default: (0, [])].users += 1 }
        return true
    }
}
