import Membership
import Simulation
import Testing
import Wire

/// Random histories whose verdict is known by the way they are made.
@Suite struct MadeHistoriesTests {
    private typealias Timed = TimedOperation<ComparedRegister.Operation>

    /// Clients whose operations overlap. Each takes effect at a moment between its call and its return, so the history is
    /// linearizable; every written value is another one. Some returns are lost.
    private func history(seed: UInt64, clients: Int = 5, operations: Int = 120) -> [Timed] {
        var random = SplitMix64(seed: seed)
        var calls: [(effect: UInt64, timed: Timed)] = []
        var free = [UInt64](repeating: 0, count: clients)
        for number in 1...operations {
            let client = Int.random(in: 0..<clients, using: &random)
            let invoked = free[client] + .random(in: 1...40, using: &random)
            let effect = invoked + .random(in: 1...60, using: &random)
            let returned = effect + .random(in: 1...60, using: &random)
            free[client] = returned
            let kind = Int.random(in: 0..<10, using: &random)
            let operation: ComparedRegister.Operation =
                kind < 5 ? .read(nil) : kind < 8 ? .write(number) : .swap(from: 0, to: number)
            // Times of different operations differ: the number of the operation stands in their last digits.
            func time(_ moment: UInt64) -> UInt64 { moment * 1_000 + UInt64(number) }
            calls.append((time(effect), Timed(operation, invoked: time(invoked), returned: time(returned))))
        }
        calls.sort { $0.effect < $1.effect }
        var value: Int?
        for index in calls.indices {
            switch calls[index].timed.operation {
            case .write(let new): value = new
            case .swap(_, let new):
                // Half of them know the value.
                if let held = value, new % 2 == 0 {
                    calls[index].timed.operation = .swap(from: held, to: new)
                    value = new
                } else {
                    calls[index].timed.operation = .mismatch(from: -new)
                }
            default: calls[index].timed.operation = .read(value)
            }
        }
        // Its client waits for ever: whether it has taken effect is open. It has, and others may have seen it.
        for index in calls.indices where calls[index].effect % 13 == 0 {
            if case .write = calls[index].timed.operation { calls[index].timed.returned = .max }
        }
        return calls.map(\.timed).sorted { $0.invoked < $1.invoked }
    }

    @Test func `what was made in an order has one`() {
        for seed in 1...200 as ClosedRange<UInt64> {
            #expect(Linearizability.check(ComparedRegister(), history(seed: seed)) == .holds, "seed \(seed)")
        }
    }

    /// A read is made to report a value that another write had replaced for certain before it began.
    @Test func `a read of what was replaced long before is found out`() {
        var found = 0
        for seed in 1...200 as ClosedRange<UInt64> {
            var history = history(seed: seed)
            let writes = history.compactMap { timed -> (value: Int, timed: Timed)? in
                if case .write(let value) = timed.operation { (value, timed) } else { nil }
            }
            guard
                let read = history.indices.last(where: { if case .read = history[$0].operation { true } else { false } }
                ),
                let later = writes.last(where: { $0.timed.returned < history[read].invoked }),
                let earlier = writes.first(where: { $0.timed.returned < later.timed.invoked })
            else { continue }
            history[read].operation = .read(earlier.value)
            found += 1
            guard case .violated = Linearizability.check(ComparedRegister(), history) else {
                Issue.record("seed \(seed): not found out")
                continue
            }
        }
        #expect(found > 150)
    }
}
