import StormoClient
import Wire

/// Decides whether replacing nodes may be advised, and by which. It gives their data up, so all of that must be elsewhere.
struct ReplacementAdvice {
    private let answers: ClusterAnswers
    /// The dead members, by name. They must leave in one change: otherwise it may give one of them keys to copy.
    private let lost: [RingMember]
    /// The living nodes outside the ring, by name.
    let spares: [PeerIdentity]

    /// `answers.reachedFromHere` has the members that count as dead and still run.
    init(_ answers: ClusterAnswers) {
        let cluster = answers.cluster
        self.answers = answers
        lost = cluster.ringMembers.filter { member in
            ![.alive, .suspect].contains(cluster.state(of: member.id)) && !answers.reachedFromHere.contains(member.id)
                && cluster.ring?.layout.member(member.id) != nil
                && cluster.ring?.next.map { $0.member(member.id) != nil } != false
        }.sorted { $0.name < $1.name }
        spares = cluster.members.filter {
            $0.identity.role == .node && $0.state == .alive && cluster.ring?.member($0.identity.id) == nil
        }.map(\.identity).sorted { $0.name < $1.name }
    }

    /// The spare node that runs under a dead member's name, or where it did.
    func reinstalled(_ member: RingMember) -> PeerIdentity? {
        spares.first { $0.name == member.name } ?? spares.first { $0.address == member.address }
    }

    /// At most one spare host for each lost one: those that were reinstalled first, and then those in a lost node's zone.
    var successors: [String] {
        let ranked =
            lost.compactMap(reinstalled) + spares.filter { spare in lost.contains { $0.zone == spare.zone } } + spares
        return Array(Self.hosts(of: ranked.map(\.name)).prefix(Self.hosts(of: lost.map(\.name)).count))
    }

    private static func hosts(of names: [String]) -> [String] {
        names.map { NodeName($0).host }.reduce(into: []) { if !$0.contains($1) { $0.append($1) } }
    }

    /// What to do about nodes that are lost. `arguments` are those of `ring replace` if no other member is dead.
    func text(for nodes: [NodeID], _ arguments: String) -> String {
        // A change of the ring would not wait for the far side of a split.
        let model = Availability(answers).without(nodes + answers.reachedFromHere)
        guard model.servesAllKeys(.read) else {
            return
                "keep all data directories, because some keys lack a majority, and see 'stormo backup salvage --help'"
        }
        let onlyCopies = ((try? answers.topics.get()) ?? []).flatMap(\.partitions).map(\.inSync).filter {
            $0.allSatisfy { model.nodes[$0] == .down }
        }.joined()
        guard !onlyCopies.contains(where: nodes.contains) else {
            return
                "keep its data directory, which has the last current copy of a partition, and see 'stormo topic elect --help'"
        }
        let wait = answers.cluster.ring?.next == nil ? "" : " once the ring's present change has ended or was aborted"
        let others = lost.map(\.id).filter { !nodes.contains($0) }
        guard !others.isEmpty else { return "run 'stormo ring replace \(arguments)'\(wait)" }
        guard !onlyCopies.contains(where: others.contains) else { return "see to the other dead nodes first" }
        return "start the other dead nodes first, or run '\(commandForAll)'\(wait)"
    }

    private var commandForAll: String {
        let (leaving, joining) = (Self.hosts(of: lost.map(\.name)).joined(separator: ","), successors)
        let size =
            answers.cluster.ringMembers.count
            + max(lost.count, spares.count { joining.contains(NodeName($0.name).host) })
        guard size <= WireLimits.ringMembersMax else { return "stormo ring remove \(leaving)" }
        return "stormo ring replace \(leaving) \(joining.isEmpty ? "NEW-NODES" : joining.joined(separator: ","))"
    }
}
