import Wire

/// Chooses the key whose first replica coordinates a transaction. Transactions on a busy key share a turn only at one coordinator,
/// so all clients should choose that key, wherever it stands in the request.
struct BusyKeys {
    /// Counts are halved after this many writes, so few counters are shared by chance.
    private static let periodWrites = 256
    /// The count from which a key is busy.
    private static let busyCount: UInt16 = 8

    /// Recent writes, by the keys' ring tokens.
    private var counts = [UInt16](repeating: 0, count: 1_024)
    private var writes = 0

    /// Records a transaction, and returns its key; nil if it has none.
    mutating func routingKey(of request: Transact) -> Key? {
        // Of the written keys, a queue's register is the one that most other transactions want too.
        if let ack = request.acks.first { return ack.key }
        guard request.writes.count > 1 else { return request.writes.first?.key ?? request.reads.first }
        // A client with little traffic must agree with the busy ones, and a counter is the likeliest key to be shared.
        var chosen = (request.writes.first { $0.kind == .increment } ?? request.writes[0]).key
        var chosenCount = counts[place(of: chosen)] + 1
        for write in request.writes where !write.key.isSystem {
            let count = record(write.key)
            if count >= Self.busyCount, count > 2 * chosenCount { (chosen, chosenCount) = (write.key, count) }
        }
        if writes >= Self.periodWrites { (counts, writes) = (counts.map { $0 / 2 }, 0) }
        return chosen
    }

    private mutating func record(_ key: Key) -> UInt16 {
        let place = place(of: key)
        writes += 1
        counts[place] += 1
        return counts[place]
    }

    private func place(of key: Key) -> Int { Int(key.token % UInt64(counts.count)) }
}
