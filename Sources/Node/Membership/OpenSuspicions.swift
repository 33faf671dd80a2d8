import Wire

// News goes to a few random members, so where links are cut it often misses the only one that could pass it on. A suspicion would then
// not reach its suspect, or the refutation not its accusers, and a living member would be declared dead again and again.
extension Swim {
    /// Whether the cluster is small enough for each member to write to all others.
    var repeatsSuspicions: Bool { table.presentCount <= configuration.repeatingMembersMax }

    /// Sends the open suspicions to all present members, once one of them has stayed unrefuted for a probe timeout.
    mutating func repeatSuspicions() {
        guard suspicions.contains(where: { $0.repeatAtMs <= nowMs }) else { return }
        let repeats = repeatsSuspicions && !GossipMutation.suspicionNotRepeated.isOn
        for index in suspicions.indices {
            suspicions[index].repeatAtMs = repeats ? nowMs + configuration.probeTimeoutMs : .max
        }
        guard repeats else { return }
        let claims = suspicions.compactMap { table[$0.id] }.map(update(about:))
        for member in table.members where member.isPresent && member.identity.id != local.id {
            sendExactly(.gossip, to: member.identity.address, claims)
        }
    }

    /// Answers accusations that are refuted already. Each answer names a higher incarnation than the claim, so the exchange ends.
    mutating func correctAccusations(in message: MembershipMessage) {
        guard message.content == .gossip, repeatsSuspicions, !GossipMutation.refutationNotRepeated.isOn else { return }
        let refuted = message.updates.compactMap { claim -> MembershipUpdate? in
            guard claim.state == .suspect || claim.state == .dead, let member = table[claim.identity.id],
                member.isPresent, member.identity.incarnation > claim.identity.incarnation
            else { return nil }
            return update(about: member)
        }
        if !refuted.isEmpty { sendExactly(.gossip, to: message.sender.address, refuted) }
    }
}
