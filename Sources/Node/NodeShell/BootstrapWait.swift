import Membership
import NIOCore
import Wire
import WireTransport

/// What a node without a ring writes into its log every few seconds: whom it waits for.
struct BootstrapWait {
    /// How long a node is silent about it at first: longer than its search for an existing ring.
    static let silence = TimeAmount.seconds(3)
    /// The pause between two lines.
    static let pause = TimeAmount.seconds(5)

    /// The node's name.
    var name: String
    /// How many initial members are expected.
    var expected: Int
    /// The node's address when that is not among the seeds: then it only joins.
    var outsiderAt: String?
    /// The living initial members that it knows, itself among them, by name.
    var present: [String]
    /// The seeds behind which no living node is known, each with why when that is known.
    var missing: [(address: String, reason: String?)]

    /// One line for the log.
    var text: String {
        let seeds = missing.map { seed in seed.address + (seed.reason.map { " (\($0))" } ?? "") }
        if let outsiderAt {
            let what =
                missing.isEmpty ? "their cluster has no ring yet" : "no answer from \(seeds.joined(separator: ", "))"
            return
                "\(name) waits to join the cluster of its seeds: \(what). Its own address \(outsiderAt) is not among them, so it founds no cluster"
        }
        guard present.count < expected else {
            return
                "\(name) waits for the first ring: \(present.joined(separator: ", ")) have not agreed on it yet: their logs say why"
        }
        let what =
            missing.isEmpty
            ? "all seeds answer, so another node has to be started with the same seeds"
            : "no answer from \(seeds.joined(separator: ", "))"
        return
            "\(name) waits for \(expected - present.count) of \(expected) initial members (--bootstrap-expect \(expected)): \(what)"
    }
}

extension TransportError {
    /// Why there is no connection, without the address.
    var reason: String {
        switch self {
        case .unreachable(_, let reason), .cannotListen(_, let reason): reason
        case .handshakeFailed(_, let reason): reason.description
        case .addressInUse, .invalidAddress: description
        }
    }
}

extension BootstrapWait {
    /// The wait as the membership sees it. `failure` returns why an address could not be reached.
    init(_ own: PeerIdentity, expected: Int, _ swim: Swim, failure: (String) -> String?) {
        let seeds = swim.seedMembers
        self.init(
            name: own.name, expected: expected, outsiderAt: seeds.contains(own.id) ? nil : own.address,
            present: swim.members.filter {
                $0.identity.role == .node && $0.state == .alive && seeds.contains($0.identity.id)
            }.map(\.identity.name).sorted(), missing: swim.missingSeeds.map { ($0, failure($0)) })
    }
}
