import StormoClient
import Wire

/// Finds what is wrong with hosts that run several nodes: one that is down as a whole, and replicas that share one.
package struct HostHealth {
    private let answers: ClusterAnswers
    /// The hosts of several nodes that are all gone. While the ring changes, each node needs its own advice, so there are none.
    private let lostHosts: [[RingMember]]

    /// Judges the ring in force.
    package init(_ answers: ClusterAnswers) {
        self.answers = answers
        let hosts = answers.cluster.ring.flatMap { $0.next == nil ? $0.layout.hosts : nil } ?? []
        lostHosts = hosts.filter { nodes in
            nodes.count > 1
                && nodes.allSatisfy { node in
                    let state = answers.cluster.state(of: node.id)
                    return state != .alive && state != .suspect && !answers.reachedFromHere.contains(node.id)
                }
        }
    }

    /// Whether `problems` reports a node together with its host.
    func reports(_ node: RingMember) -> Bool { lostHosts.joined().contains { $0.id == node.id } }

    var problems: [Problem] { lostHosts.map(lost) + [sharedKeys ?? sharedPartitions].compactMap(\.self) }

    /// Layouts that may be deliberate, and that do not survive the loss of one machine.
    package var notes: [String] {
        guard let layout = answers.cluster.ring?.layout else { return [] }
        if layout.hasTooFewHosts, layout.hosts.count == 1 {
            return ["all replicas are on the host \(layout.members[0].host): the cluster tolerates no host failure"]
        }
        let machines = Dictionary(grouping: answers.cluster.ringMembers) { HostPort(parsing: $0.address)?.host ?? "" }
        return machines.sorted { $0.key < $1.key }.compactMap { address, nodes in
            let isLocal = address.hasPrefix("127.") || ["", "::1", "localhost"].contains(address)
            let hosts = Set(nodes.map(\.host)).sorted()
            guard !isLocal, hosts.count > 1 else { return nil }
            return
                "\(hosts.joined(separator: ", ")) share the address \(address) and count as different hosts: start the nodes of one host with one --name and different --instance"
        }
    }

    private func lost(_ nodes: [RingMember]) -> Problem {
        let (host, cluster) = (nodes[0].host, answers.cluster)
        let isReinstalled = cluster.members.contains {
            $0.identity.role == .node && $0.state == .alive && NodeName($0.identity.name).host == host
        }
        let advice = ReplacementAdvice(answers)
        if isReinstalled {
            return Problem(
                .nodeReinstalled, "the host \(host) has lost its \(nodes.count) nodes and runs new ones",
                fix: "when all of them run, " + advice.text(for: nodes.map(\.id), "\(host) \(host)"))
        }
        let state = nodes.allSatisfy { cluster.state(of: $0.id) == .left } ? "was stopped" : "is down"
        let units = nodes.map(Problem.unit).joined(separator: " ")
        return Problem(
            .nodeDown, "the host \(host) \(state), with all its \(nodes.count) nodes",
            fix:
                "start them again (systemctl restart \(units)); if it is lost, "
                + advice.text(for: nodes.map(\.id), "\(host) NEW-HOST")
        )
    }

    private var sharedKeys: Problem? {
        guard let ring = answers.cluster.ring, ring.next == nil, ring.layout.hosts.count > 1 else { return nil }
        if ring.layout.hasTooFewHosts {
            let count = ring.layout.hosts.count
            return Problem(
                .sharedHost, "the \(ring.replicas) replicas of each key share \(count) hosts",
                fix: "add hosts with 'stormo ring add HOST', or run 'stormo ring set-replicas \(count)'")
        }
        guard ring.ignoresHosts else { return nil }
        return Problem(
            .sharedHost, "a node of an older version laid out the ring, so replicas may share a host",
            fix: "run 'stormo ring set-replicas \(ring.replicationFactor) --wait'")
    }

    private var sharedPartitions: Problem? {
        guard let layout = answers.cluster.ring?.layout, layout.usesHosts, !layout.hasTooFewHosts else { return nil }
        let hostCount = layout.hosts.count
        let hostOf = Dictionary(layout.members.map { ($0.id, $0.host) }) { first, _ in first }
        let count = ((try? answers.topics.get()) ?? []).reduce(0) { sum, topic in
            let wanted = min(Int(topic.configuration.replicationFactor), hostCount)
            // A replica that moves within its host is there twice for a while, without taking another host's place.
            return sum
                + topic.partitions.count { partition in
                    let hosts = Set(partition.replicas.map { hostOf[$0] ?? "\($0)" })
                    return hosts.count < min(wanted, partition.replicas.count)
                }
        }
        guard count > 0 else { return nil }
        return Problem(
            .sharedHost, "\(count) \(count == 1 ? "partition has" : "partitions have") two replicas on one host",
            fix: "they move by themselves while all nodes run")
    }
}
