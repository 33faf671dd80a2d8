import Synchronization

/// Bounds how much of something long-lived (watches, streams, waiting requests) a gateway holds, in all and for each client, so that
/// one client cannot take everything. A client is the name of a token or user.
///
///     let slot = try context.waits.acquire(for: call)
///     defer { slot.release() }
package final class ClientSlots: Sendable {
    /// Slots that one request holds. Release them exactly once.
    package struct Slot: Sendable {
        fileprivate let slots: ClientSlots
        fileprivate let client: String
        let count: Int

        /// Returns the slots to the gateway and to their client.
        package func release() { slots.release(count, of: client) }
    }

    private struct State {
        var capacity: Int
        var total = 0
        /// Has no entry for a client that holds nothing.
        var held: [String: Int] = [:]
    }

    private let what: String
    private let clientPercent: Int
    private let clientMax: Int
    private let countRefusal: @Sendable () -> Void
    private let state: Mutex<State>

    /// - Parameters:
    ///   - what: a plural for error messages, such as "watches".
    ///   - clientPercent: the share of `capacity` that one client may hold; see ``GatewayLimits/clientSharePercent``.
    ///   - clientMax: a further bound on what one client may hold.
    package init(
        _ what: String, capacity: Int, clientPercent: Int, clientMax: Int = .max,
        countRefusal: @escaping @Sendable () -> Void = {}
    ) {
        self.what = what
        self.clientPercent = clientPercent
        self.clientMax = clientMax
        self.countRefusal = countRefusal
        state = Mutex(State(capacity: capacity))
    }

    /// Takes slots for the client of a call. Throws 503 if the gateway or this client has too many.
    package func acquire(for call: Call, count: Int = 1) throws(Problem) -> Slot {
        try acquire(for: call.identity.name, count: count)
    }

    func acquire(for client: String, count: Int = 1) throws(Problem) -> Slot {
        if let refusal = add(count, for: client) {
            countRefusal()
            throw .overloaded("\(refusal): try again later, or at another gateway")
        }
        return Slot(slots: self, client: client, count: count)
    }

    /// Takes slots if there are enough, and counts no refusal otherwise.
    func acquireIfFree(for client: String, count: Int) -> Slot? {
        add(count, for: client) == nil ? Slot(slots: self, client: client, count: count) : nil
    }

    /// The same, but only if half of the client's share and half of the capacity stay free.
    func acquireIfSpare(for client: String, count: Int) -> Slot? {
        add(count, for: client, dividingBoundsBy: 2) == nil ? Slot(slots: self, client: client, count: count) : nil
    }

    /// The most that one client may hold, and all together.
    var bounds: (share: Int, capacity: Int) { state.withLock { (share(of: $0.capacity), $0.capacity) } }

    /// Cuts `count` to one client's share, so that a single large item is not refused for ever.
    func fitting(_ count: Int) -> Int { min(count, state.withLock { share(of: $0.capacity) }) }

    // Rounded up, so that every client can have one.
    private func share(of capacity: Int) -> Int { min(clientMax, (capacity * clientPercent + 99) / 100) }

    /// Returns why the slots were not added.
    private func add(_ count: Int, for client: String, dividingBoundsBy divisor: Int = 1) -> String? {
        state.withLock { state in
            let share = share(of: state.capacity)
            guard state.total + count <= state.capacity / divisor else {
                return "a gateway has at most \(state.capacity) \(what)"
            }
            guard state.held[client, default: 0] + count <= share / divisor else {
                return "one client may have at most \(share) \(what) at a gateway, and \(client) would have more"
            }
            state.total += count
            state.held[client, default: 0] += count
            return nil
        }
    }

    /// Changes the bound. Slots that are held stay held.
    func resize(to capacity: Int) { state.withLock { $0.capacity = capacity } }

    private func release(_ count: Int, of client: String) {
        state.withLock { state in
            state.total -= count
            let left = state.held[client, default: 0] - count
            state.held[client] = left > 0 ? left : nil
        }
    }
}
