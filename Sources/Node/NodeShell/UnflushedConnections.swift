import Wire
import WireTransport

/// The connections that were written to in this turn of the event loop. Each is flushed once, at the turn's end.
struct UnflushedConnections {
    private var connections: [Connection] = []
    private var hasAnnouncements = false

    mutating func add(_ connection: Connection) {
        if !exchange(&connection.awaitsFlush, with: true) { connections.append(connection) }
    }

    mutating func remove(_ connection: Connection) { connections.removeAll { $0 === connection } }

    mutating func add(announcingTo client: Connection) {
        add(client)
        hasAnnouncements = true
    }

    /// Removes the next connection to flush. After an announcement the clients come first, so a node that stops in between has
    /// proposed nothing unannounced.
    mutating func next() -> Connection? {
        if exchange(&hasAnnouncements, with: false) { _ = connections.partition { $0.purpose == .client } }
        return connections.popLast()
    }
}
