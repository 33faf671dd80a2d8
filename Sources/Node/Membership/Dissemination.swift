package import Wire

/// An address that is tried until a live member is known to stand behind it.
struct Contact: Sendable {
    let address: String
    /// Who answered there last; a seed's address may be another name for a member's.
    var owner: NodeID?
    /// The sequence of the last pull sent there.
    var sequence: UInt32 = 0
    /// Configured, and not a member of an earlier run.
    let isSeed: Bool

    init(address: String, isSeed: Bool) {
        self.address = address
        self.isSeed = isSeed
    }
}

// Spreading what is known: gossip, full states, and the search for those out of reach.
extension Swim {
    /// Whether there is news and somebody to report it to.
    var hasNewsToSend: Bool { !news.isEmpty && table.presentCount > 1 }

    /// Sends news to random members.
    mutating func gossip() {
        for member in randomMembers(configuration.gossipFanout, where: { $0.isPresent }) where !news.isEmpty {
            send(.gossip, to: member.identity.address)
        }
    }

    /// All that is known, as it is sent whole.
    func fullState() -> [MembershipUpdate] { table.members.map { update(about: $0) } }

    /// Exchanges full states with a random member.
    mutating func exchangeState() {
        for member in randomMembers(1, where: { $0.state == .alive }) {
            sendState(sequence: 0, wantsAnswer: true, to: member.identity.address)
        }
    }

    /// Sends all that is known, with what operators said about those that are not to be known any more.
    mutating func sendState(sequence: UInt32, wantsAnswer: Bool, to address: String) {
        sendExactly(.state(sequence: sequence, wantsAnswer: wantsAnswer), to: address, fullState())
        sendForgotten(to: address)
    }

    /// Tries the seeds and known peers behind which no live member is known. Only a small pull is sent until somebody
    /// answers.
    mutating func tryContacts() {
        for index in contacts.indices where !isReached(index) {
            let sequence = nextSequence()
            contacts[index].sequence = sequence
            sendExactly(.pull(sequence: sequence), to: contacts[index].address, [])
        }
    }

    private mutating func isReached(_ index: Int) -> Bool {
        guard let member = member(at: contacts[index]) else { return false }
        contacts[index].owner = member
        return true
    }

    /// The present member that stands behind a contact: who answered there last, or else the one with that address.
    private func member(at contact: Contact) -> NodeID? {
        if let owner = contact.owner, table.isPresent(owner) { return owner }
        return table.members.first { $0.isPresent && $0.identity.address == contact.address }?.identity.id
    }

    /// The configured seeds behind which no present member is known.
    package var missingSeeds: [String] {
        contacts.filter { $0.isSeed && member(at: $0) == nil }.map(\.address)
    }

    /// The present members that answer at the configured seeds, in the order of their ids, the local node among them when it
    /// does. Seeds may be other names of their addresses.
    package var seedMembers: [NodeID] {
        let others = contacts.filter(\.isSeed).compactMap { member(at: $0) }
        return Set(isListed ? others + [local.id] : others).sorted()
    }

    /// The configured seeds that lead to the local node: its own address, and those at which it has answered itself.
    package var ownSeeds: [String] {
        let dialled = contacts.filter { $0.isSeed && member(at: $0) == local.id }.map(\.address)
        return isListed ? [local.address] + dialled : dialled
    }

    /// Remembers who stands behind a contact, from the answer to the pull that was sent there.
    mutating func contactAnswered(sequence: UInt32, by id: NodeID) {
        guard sequence != 0, let index = contacts.firstIndex(where: { $0.sequence == sequence }) else { return }
        contacts[index].owner = id
    }

    /// Tries the next of the dead, in the order of their ids: it may only have been cut off. Those whose address has
    /// passed to another member are not there.
    mutating func tryNextDead() {
        guard table.goneCount > 0 else { return }
        let isNext: (MembershipMember) -> Bool = { [table] member in
            member.state == .dead
                && !table.members.contains { $0.isPresent && $0.identity.address == member.identity.address }
        }
        let last = table.index(afterID: lastDeadTried)
        guard let next = table.members[last...].first(where: isNext) ?? table.members[..<last].first(where: isNext)
        else { return }
        lastDeadTried = next.identity.id
        sendExactly(.pull(sequence: nextSequence()), to: next.identity.address, [])
    }
}
