import Synchronization
import Wire

/// What the client counts, from any thread. Statistics need no order among themselves.
final class ClientCounters: @unchecked Sendable {
    // An array cannot hold atomics.
    private let values = UnsafeMutableBufferPointer<Atomic<UInt64>>.allocate(capacity: ClientCounter.allCases.count)

    init() {
        for index in values.indices { values.initializeElement(at: index, to: Atomic(0)) }
    }

    deinit { values.deallocate() }

    func count(_ counter: ClientCounter, _ amount: UInt64 = 1) {
        values[counter.index].wrappingAdd(amount, ordering: .relaxed)
    }

    /// All statistics, in a fixed order.
    var items: [NodeStatistics.Item] {
        ClientCounter.allCases.map { $0.item(values[$0.index].load(ordering: .relaxed)) }
    }
}
