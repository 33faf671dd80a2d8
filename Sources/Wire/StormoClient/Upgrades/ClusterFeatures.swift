package import Wire

/// The features of a cluster's members and connected processes, put together from the reports of its nodes.
package struct ClusterFeatures: Sendable {
    /// Each process once, in the order of an upgrade: nodes, gateways, agents, commands.
    package let processes: [FeatureReport.Process]
    /// The members of the ring that no report mentions.
    package let unknownMembers: [RingMember]

    /// Merges the reports of the nodes that gave one.
    package init(members: [RingMember], reports: [NodeID: FeatureReport]) {
        let all = reports.values.flatMap(\.processes)
        var nodes: [FeatureReport.Process] = []
        var unknown: [RingMember] = []
        for member in members {
            // A node's own word is current. A peer's may be from before an upgrade, or cut to the features of that peer.
            let seen = (reports[member.id]?.processes ?? all).filter { $0.id == member.id }
            if let best = seen.max(by: { $0.features.nonzeroBitCount < $1.features.nonzeroBitCount }) {
                nodes.append(best)
            } else {
                unknown.append(member)
            }
        }
        processes = (nodes + Set(all.filter { $0.role != .node })).sorted {
            ($0.role.rawValue, $0.name, $0.host, $0.features) < ($1.role.rawValue, $1.name, $1.host, $1.features)
        }
        unknownMembers = unknown
    }

    /// The processes that lack one of the features.
    package func lacking(_ features: ProtocolFeatures) -> [FeatureReport.Process] {
        processes.filter { !ProtocolFeatures(rawValue: $0.features).contains(features) }
    }

    /// Why a format must not be written yet; nil if no process is known to stand in the way. A member of unknown version does, if nodes
    /// read the format.
    package func refusal(of format: StoredFormat) -> ClientError? {
        var names = lacking(format.feature).filter(format.isUsed).map(\.label)
        if format.roles.contains(.node) { names += unknownMembers.map { "node '\($0.name)'" } }
        guard !names.isEmpty else { return nil }
        return .refused(.upgradeRequired, "\(format.name) cannot be stored yet: upgrade \(Self.list(names)) first")
    }

    /// Joins the first few labels, and counts the others.
    package static func list(_ labels: [String]) -> String {
        labels.prefix(5).joined(separator: ", ") + (labels.count > 5 ? " and \(labels.count - 5) more" : "")
    }
}

extension FeatureReport.Process {
    /// How an operator finds the process.
    package var label: String {
        "\(role == .tool ? "command" : "\(role)") '\(name)'" + (host.isEmpty ? "" : " at \(host)")
    }
}
