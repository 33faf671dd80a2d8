import JSON
import StormoClient
import Synchronization

/// The holders of one lock as an event stream. Its events have no ids, because a position in a watch would reveal the token.
struct LockStream: Sendable {
    let context: GatewayContext
    let name: String

    /// Throws 503 when too many watches are open.
    func response(to call: Call) async throws -> Response {
        let holders = Mutex(LockHolders(ofLock: name))
        return try await WatchStream(context, key: holders.withLock(\.key)) { change in
            holders.withLock { $0.advance(past: change) }.map(event)
        }.withoutIDs.response(to: call)
    }

    private func event(_ holder: HeldLock?) -> WatchStream.Event {
        var json = JSONWriter(capacity: 256)
        json.object {
            $0.member("name", name)
            if let holder { $0.member("owner", holder.owner) }
        }
        return WatchStream.Event(holder == nil ? "free" : "held", json.bytes)
    }
}
