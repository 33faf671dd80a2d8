/// One share of a node's memory, and how much of it each client holds.
///
/// A client gets more only while it holds less than is free (dynamic thresholds: Choudhury and Hahne, 1998). One client thus stops
/// at half of the share, and n greedy ones leave 1/(n + 1) of it to others. The last grant may exceed the bound by its own size.
package struct MemoryShare {
    /// The size of the share.
    package let bytesMax: Int
    /// What all clients hold together.
    package private(set) var heldBytes = 0
    /// Has no entry for a client that holds nothing.
    private var held: [ChannelID: Int] = [:]

    package init(bytesMax: Int) { self.bytesMax = bytesMax }

    /// The clients that hold memory, in no order.
    package var holders: some Sequence<ChannelID> { held.keys }

    /// Whether the client may take more now.
    package func admits(_ client: ChannelID) -> Bool { held[client, default: 0] < bytesMax - heldBytes }

    /// Records that the client holds `bytes` more, or less if negative.
    package mutating func add(_ bytes: Int, for client: ChannelID) {
        set(held[client, default: 0] + bytes, for: client)
    }

    /// Records all that the client holds.
    package mutating func set(_ bytes: Int, for client: ChannelID) {
        heldBytes += bytes - held[client, default: 0]
        held[client] = bytes > 0 ? bytes : nil
    }
}
