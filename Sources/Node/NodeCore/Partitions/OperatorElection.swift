import Wire

/// An operator's order that this node lead a partition, while it is carried out.
private struct OperatorElection {
    let order: ElectPrimary
    let topic: TopicRegister
    /// Where the answer goes.
    let channel: ChannelID
    let request: RequestID
    /// What is being written, and the answer to the operator once it is; nil while the configuration is being read.
    var proposal: (configuration: PartitionConfiguration, answer: Elected)?
    /// How often somebody else has changed the configuration in between.
    var collisions = 0

    var partition: PartitionID { PartitionID(topic: topic.id, index: order.partition) }

    /// How many collisions are accepted.
    static let collisionsMax = 8
}

/// Operators' elections under way, by number.
struct OperatorElections {
    fileprivate var running: [UInt64: OperatorElection] = [:]
    fileprivate var lastNumber: UInt64 = 0
}

/// A member of the in-sync set takes over the leadership in the orderly way. Any other replica may lack records that were
/// acknowledged: it leads only when the operator asks for an unclean election, the one way in which the in-sync set changes
/// without its primary.
extension PartitionReplicas {
    /// Begins to carry out an order for a topic that exists.
    mutating func elect(
        _ order: ElectPrimary, in topic: TopicRegister, for channel: ChannelID, _ request: RequestID,
        _ context: inout NodeContext
    ) {
        guard order.partition < topic.configuration.partitions else {
            return context.refuse(
                channel, request, .partitionOutOfRange,
                "topic '\(topic.name)' has \(topic.configuration.partitions) partitions, not partition \(order.partition)"
            )
        }
        guard elections.running.count < limits.loadingWaitingMax else {
            return context.refuseAsOverloaded(channel, request, "\(elections.running.count) elections are under way")
        }
        elections.lastNumber += 1
        elections.running[elections.lastNumber] = OperatorElection(
            order: order, topic: topic, channel: channel, request: request)
        readForElection(elections.lastNumber, &context)
    }

    private mutating func readForElection(_ id: UInt64, _ context: inout NodeContext) {
        guard let partition = elections.running[id]?.partition else { return }
        elections.running[id]?.proposal = nil
        context.readConfiguration(of: partition, for: .election(id))
    }

    /// The configuration was read, or written.
    mutating func electionStepDone(_ id: UInt64, _ result: OperationResult, _ context: inout NodeContext) {
        guard let election = elections.running[id] else { return }
        switch (result, election.proposal) {
        case (.read(let accepted), nil): propose(id, election, accepted?.cell, &context)
        case (.written(let written), let proposal?):
            if written.applied { return finish(id, election, proposal.configuration, proposal.answer, &context) }
            guard election.collisions < OperatorElection.collisionsMax else {
                return endElection(
                    id, .notReady, "partition \(election.partition) is being changed by others", &context)
            }
            elections.running[id]?.collisions += 1
            readForElection(id, &context)
        // Asking again is harmless: what has been written is found so.
        case (.failed(let code, let detail), _):
            endElection(id, code == .outcomeUnknown ? .notReady : code, detail, &context)
        default: endElection(id, .internalError, "the configuration's register gave an unexpected answer", &context)
        }
    }

    /// The configuration is known: decides what it should be.
    private mutating func propose(
        _ id: UInt64, _ election: OperatorElection, _ cell: Cell?, _ context: inout NodeContext
    ) {
        let partition = election.partition
        guard let cell, let present = PartitionConfiguration(in: cell) else {
            return endElection(
                id, .notReady, "partition \(partition) is not created yet: try again after a pause", &context)
        }
        guard present.wanted.contains(context.identity.id), present.replicas.contains(context.identity.id) else {
            let names = present.wanted.map { context.name(of: $0) }.joined(separator: ", ")
            return endElection(
                id, .invalid,
                "\(context.identity.name) has no replica of partition \(partition) that stays: \(names) have", &context)
        }
        guard context.store.readOnlyReason == nil, !isLeaving else {
            let reason = context.store.readOnlyReason ?? "it is shutting down"
            return endElection(id, .invalid, "\(context.identity.name) takes no writes: \(reason)", &context)
        }
        let own = ownMember(touch(partition), present, context)
        let log = partitions[partition]?.log
        forgetIfForeign(partition)
        var answer = Elected(
            unclean: false, epoch: present.epoch, firstOffset: log?.facts.firstOffset ?? 0, endOffset: log?.end ?? 0)
        var wanted = present
        if present.inSync.contains(own) {
            // The primary hands over to the preferred one when the publishes under way are answered.
            wanted.target = [context.identity.id] + present.wanted.filter { $0 != context.identity.id }
            if wanted.target == present.replicas { wanted.target = [] }
            // Settles a conflict in favour of the in-sync set: a replica outside of it may have kept other records.
            if election.order.unclean { wanted.uncleanEpoch = max(present.uncleanEpoch, present.epoch) }
        } else {
            guard election.order.unclean else {
                let names = present.inSync.map { context.name(of: $0.node) }.joined(separator: ", ")
                return endElection(
                    id, .notInSync,
                    "\(context.identity.name) is not in the in-sync set (\(names)) of partition \(partition): its log ends at offset \(answer.endOffset), and acknowledged records behind that would be lost for good",
                    &context
                )
            }
            answer.unclean = true
            wanted.primary = context.identity.id
            wanted.inSync = [own]
            // Queues may have followed a cut whose primary never began, so the next one needs a later epoch.
            wanted.epoch = max(present.epoch, present.cuts.epoch)
            wanted.uncleanEpoch = wanted.epoch + 1
            if present.epoch > 0 { wanted.cuts.add(epoch: wanted.uncleanEpoch, end: answer.endOffset) }
        }
        guard wanted != present else { return finish(id, election, present, answer, &context) }
        elections.running[id]?.proposal = (wanted, answer)
        context.write(wanted, of: partition, over: cell.version, for: .election(id))
    }

    /// The configuration says so. Its replicas read it, and this node begins to lead with the next epoch, as always.
    private mutating func finish(
        _ id: UInt64, _ election: OperatorElection, _ configuration: PartitionConfiguration, _ answer: Elected,
        _ context: inout NodeContext
    ) {
        elections.running[id] = nil
        let partition = election.partition
        if answer.unclean {
            context.counters[.uncleanElections] += 1
            context.note(
                .warning,
                "\(context.identity.name) is now primary of partition \(label(partition)) by an operator's request, with the records from offset \(answer.firstOffset) up to \(answer.endOffset): acknowledged records after them are lost"
            )
            // It may have been primary before, in an epoch that ended without its knowledge.
            stepDown(partition, because: "an operator has begun a new epoch", &context)
        }
        context.announceConfiguration(of: partition, to: configuration.replicas)
        context.reply(election.channel, election.request, .elected(answer))
    }

    private mutating func endElection(_ id: UInt64, _ code: ErrorCode, _ detail: String, _ context: inout NodeContext) {
        guard let election = elections.running.removeValue(forKey: id) else { return }
        context.refuse(election.channel, election.request, code, detail)
    }
}
