import NIOCore
package import Wire
import WireTransport

extension Router {
    /// - Parameter patienceMs: extends the timeout, for the wait or for a scan.
    func watch(_ request: WatchRequest, patienceMs: UInt32) async throws(ClientError) -> WatchAnswer {
        // By the prefix as if it were a key: all who watch it share what one node keeps for them.
        let response = try await engine.send(
            .watchRequest(request), to: .key(Key(request.prefix)), safety: .repeatable, waitMs: UInt64(patienceMs))
        guard case .watchAnswer(let answer) = response else { throw Router.unexpectedAnswer }
        return answer
    }
}

/// The single requests of watches, for a gateway that shares them among its streams.
extension StormoClient {
    /// The longest that a watch's request should wait, in ms.
    package static var watchWaitMs: UInt32 { ClientLimits.watchMs }

    /// The keys of which a watch remembers the last state, so that a rescan does not repeat them.
    package static var watchedKeysRemembered: Int { ClientLimits.watchedVersionsMax }

    /// Makes one request of a prefix's watch.
    package func answer(_ request: WatchRequest) async throws(ClientError) -> WatchAnswer {
        try await router.watch(request, patienceMs: max(request.waitMs, ClientLimits.watchMs / 4))
    }

    /// The connected members that can watch a set of keys, the responsive and near ones first.
    package func keySetNodes() async -> [NodeID] {
        let engine = router.engine
        let members = Set(router.cluster?.ring?.members.map(\.id) ?? [])
        let found = engine.eventLoop.submit { () -> [NodeID] in
            let links = engine.open.all.filter { $0.nodeID.map(members.contains) == true }
            let nearestMs = links.compactMap(\.distance.roundTripMs).min() ?? 0
            func rank(_ link: NodeLink) -> Int { !link.isGood ? 2 : link.distance.isAboutAsNear(as: nearestMs) ? 0 : 1 }
            return links.shuffled().sorted { rank($0) < rank($1) }.compactMap(\.nodeID)
        }
        do { return try await found.get() } catch { return [] }
    }

    /// Changes the keys of a session at a node.
    package func apply(_ change: ChangeKeySet, at node: NodeID) async throws(ClientError) {
        guard case .done = try await router.send(.changeKeySet(change), to: .primary(node), safety: .repeatable) else {
            throw Router.unexpectedAnswer
        }
    }

    /// Waits for new states of a session's keys.
    package func answer(_ request: KeySetRequest, at node: NodeID) async throws(ClientError) -> [ScanItem] {
        let response = try await router.engine.send(
            .keySetRequest(request), to: .primary(node), safety: .repeatable, waitMs: UInt64(request.waitMs))
        guard case .watchAnswer(let answer) = response else { throw Router.unexpectedAnswer }
        return answer.items
    }
}
