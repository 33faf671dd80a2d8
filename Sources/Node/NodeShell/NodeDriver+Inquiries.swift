import Membership
import NodeCore
import NodeStorage
import Wire
import WireTransport

/// The requests of operators and tools that the core does not see.
extension NodeDriver {
    /// Answers what is not asked of the core. False when it is.
    func answer(_ frame: Frame, on connection: Connection) -> Bool {
        let request = frame.header.requestID
        switch frame.message {
        case .peersRequest: connection.send(.peers(peerReport), requestID: request, answer: true)
        case .timeRequest: clock.respond(to: request, on: connection)
        case .confirmClocks:
            clock.confirm()
            connection.send(observer.audited(.done), requestID: request, answer: true)
        case .featuresRequest: connection.send(.featureReport(featureReport), requestID: request, answer: true)
        case .pin where connection.version != Handshake.version:
            // A command that does not know today's stored formats could save half of a transaction.
            let detail = "this command is of another release than \(transport.identity.name): run that node's program"
            let refusal = Message.error(ErrorMessage(code: .wrongVersion, detail: detail))
            connection.send(observer.audited(refusal), requestID: request, answer: true)
        case .compactRequest:
            storage.compact()
            connection.send(observer.audited(.done), requestID: request, answer: true)
        case .forgetMember(let order):
            let response = order.carryOut(in: swim, ring: core.ring) { refusal(of: .forget($0)) }
            connection.send(observer.audited(response), requestID: request, answer: true)
        case .reachRequest(let order):
            let others = links.nodes.filter { bulk[$0] == nil }.map { node in
                Reach.Peer(node: node, roundTripUs: nil, failure: links.bulkFailure(of: node))
            }
            observer.ping(bulk, unreached: others, waitMs: order.waitMs) { reach in
                connection.send(.reach(reach), requestID: request, answer: true)
                connection.flush()
            }
        default: return observer.answer(frame, on: connection) { statistics }
        }
        return true
    }

    /// A client of version 1 takes a member that no report names for too old, and then refuses to store most formats.
    private var featureReport: FeatureReport {
        FeatureReport(
            processes: (core.ring?.allMembers ?? []).map {
                FeatureReport.Process(role: .node, id: $0.id, name: $0.name, host: "", features: Handshake.features)
            })
    }

    /// How this node finds the others.
    private var peerReport: PeerReport {
        let now = SystemClock.now
        let dialledIn = Set(channels.values.filter { $0.purpose == .bulk }.map { $0.peer.id })
        let peers = links.nodes.map { (node: NodeID) -> PeerReport.Peer in
            let finding = clocks.report(
                on: node, failure: bulk[node] == nil ? links.bulkFailure(of: node) : nil, at: now)
            let member = swim.members.first { $0.identity.id == node }
            return finding.markingOneWay(member, hasDialledIn: dialledIn.contains(node), nowMs: now.monotonicMs)
        }
        return PeerReport(clockMs: now.wallMs, clockDriftMaxMs: core.limits.clockDriftMaxMs, peers: peers)
    }

    /// All statistics of the node, by name.
    var statistics: NodeStatistics {
        var items = core.counters.items
        items += core.gauges
        items += storage.statistics.items
        items += [
            Statistic.connectionsIn.item(channels.count),
            Statistic.peersConnected.item(bulk.count),
            Statistic.membersAlive.item(swim.members.count { $0.state == .alive }),
        ]
        items += clock.statistics
        items += handshakes.statistics(nowMs: SystemClock.monotonicMs)
        items += listener?.statistics ?? []
        items += observer.statistics
        items += traffic.items + unread.statistics
        items += swim.statistics.items
        items += transport.credentials.statistics
        items += ProcessStatistics.items
        return NodeStatistics(items: items)
    }
}
