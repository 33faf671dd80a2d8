import NodeCore
import Wire

/// An attempt has one verdict, which its votes justify. A committed one is finished only once its cells and batches are safe, and
/// each of those batches is appended once.
struct VerdictsHold: Invariant {
    let name = "verdicts"

    private struct Attempt {
        let plan: VotePlan
        /// The replica sets of its keys under its ring, with the new ones of a joint ring.
        let sets: [[NodeID]]
        var voted: Set<NodeID> = []
        var isCommitted = false
        var isAborted = false
        var isFinished = false
        /// What some replica of its decision has accepted.
        var proposals: Set<Bool> = []

        func hasMajorityOfEach(_ nodes: (NodeID) -> Bool) -> Bool {
            sets.allSatisfy { 2 * $0.count(where: nodes) > $0.count }
        }
    }

    private struct Tag: Hashable {
        let partition: PartitionID
        let sequence: UInt64
    }

    private var attempts: [Ballot: Attempt] = [:]
    private var idsByDecision: [Key: Ballot] = [:]
    private var votes: [NodeKey: StoredVote] = [:]
    private var appended: Set<Tag> = []
    private var deleted: Set<Tag> = []
    private var horizonsMs: [PartitionID: UInt64] = [:]
    private var deletions = DeletedBatches()
    /// After a loss, what was durable need no longer be.
    private var hasSeenLoss = false

    mutating func check(_ event: ClusterEvent, in cluster: VirtualCluster) -> String? {
        if let (partition, batches) = deletions.observe(event, in: cluster) {
            for batch in batches where batch.producerID == 0 && batch.sequence != 0 {
                deleted.insert(Tag(partition: partition, sequence: batch.sequence))
                if batch.appendedMs >= horizonsMs[partition] ?? 0 {
                    return "\(partition) deletes a batch above its horizon"
                }
            }
        }
        switch event {
        case .lost(let node, let keys):
            hasSeenLoss = true
            for key in keys { votes[NodeKey(node: node, key: key)] = nil }
        case .started(let node):
            hasSeenLoss = hasSeenLoss || cluster.virtualNodes[node].store.hasLosses
            votes = votes.filter { $0.key.node != node }
        case .sent(let node, _, .voteRequest(let request)): return begin(request.plan, at: node, cluster)
        case .sent(let node, _, .voteUpdate(let update)):
            return announce(update, at: node, cluster).map { "\(Trace.ballot(update.id)) \($0)" }
        case .sent(let node, _, .rangesTransferred): return checkCopy(at: node, cluster)
        case .replied(let node, let request, .voteAnswer(let answer)):
            guard case .voteQuery(let query) = request.message, answer.outcome == .late,
                let attempt = attempts[query.id],
                attempt.isCommitted, !attempt.isFinished, attempt.proposals.isEmpty
            else { return nil }
            return
                "n\(node + 1) has lost its vote for \(Trace.ballot(query.id)), which has committed without a decision"
        case .applied(let node, let entry): return record(entry, at: node, cluster)
        default: break
        }
        return nil
    }

    private mutating func begin(_ plan: VotePlan, at node: Int, _ cluster: VirtualCluster) -> String? {
        guard attempts[plan.id] == nil, let ring = cluster.virtualNodes[node].node?.ring, ring.epoch == plan.epoch
        else { return nil }
        let moved = plan.votedKeys.compactMap { ring.nextReplicas(of: $0.token) }
        attempts[plan.id] = Attempt(plan: plan, sets: plan.votedKeys.map { ring.replicas(of: $0.token) } + moved)
        idsByDecision[VoteDecision.key(of: plan.id)] = plan.id
        return moved.isEmpty || plan.isSlow ? nil : "\(Trace.ballot(plan.id)) is fast although its keys move"
    }

    private mutating func record(_ entry: JournalEntry, at node: Int, _ cluster: VirtualCluster) -> String? {
        switch entry {
        case .append(let partition, let batches):
            for batch in batches where batch.producerID == 0 {
                let tag = Tag(partition: partition, sequence: batch.sequence)
                // A follower may get a batch that its primary has deleted since.
                let isNew = cluster.virtualNodes.allSatisfy {
                    $0.store.logFacts(partition)?.firstOffset ?? 0 <= batch.baseOffset
                }
                if isNew, deleted.contains(tag), !hasSeenLoss {
                    return "\(partition) appends a deleted batch again at \(batch.baseOffset)"
                }
                appended.insert(tag)
            }
        case .forget(let key):
            return votes.removeValue(forKey: NodeKey(node: node, key: key)).flatMap { drop($0, at: node, cluster) }
        case .register(let key, let state):
            if let vote = StoredVote(key, state) {
                votes[NodeKey(node: node, key: key)] = vote
                let problem = begin(vote.plan, at: node, cluster)
                if !vote.isCopy { attempts[vote.plan.id]?.voted.insert(node.nodeID) }
                return problem ?? unjustAbort(of: vote.plan.id)
            }
            if let id = idsByDecision[key], let decision = VoteDecision(state.accepted?.cell) {
                return record(decision, isFinished: state.accepted?.cell.expiryMs != nil, of: id, cluster)
            }
            guard SystemKeys(key) == .partition, let partition = PartitionConfiguration.partition(of: key),
                let horizonMs = PartitionConfiguration(in: state.accepted?.cell)?.horizonMs,
                horizonMs > horizonsMs[partition] ?? 0
            else { return nil }
            horizonsMs[partition] = horizonMs
            return attempts.values.filter { $0.isCommitted && isPassedOver($0.plan) }.map(\.plan.id).min().map {
                "the horizon of \(partition) passes \(Trace.ballot($0)), whose batch is missing"
            }
        default: break
        }
        return nil
    }

    private mutating func record(_ decision: VoteDecision, isFinished: Bool, of id: Ballot, _ cluster: VirtualCluster)
        -> String?
    {
        attempts[id]?.proposals.insert(decision.isCommit)
        if isFinished, decision.isCommit { attempts[id]?.isFinished = true }
        guard isFinished, !decision.isCommit, let attempt = attempts[id], !attempt.plan.isSlow, !attempt.isFinished,
            !hasSeenLoss,
            attempt.hasMajorityOfEach({ cluster.virtualNodes[$0.index].store.hasDurableVote(id) })
        else { return nil }
        return "the abort of \(Trace.ballot(id)) may expire while its votes could prove a commit"
    }

    /// A node that finishes an attempt without any connection is seen only by the drop of its own vote.
    private mutating func drop(_ vote: StoredVote, at node: Int, _ cluster: VirtualCluster) -> String? {
        let store = cluster.virtualNodes[node].store
        guard let attempt = attempts[vote.plan.id], attempt.isCommitted, !attempt.isAborted,
            !attempt.proposals.contains(false),
            !store.hasLosses
        else { return nil }
        attempts[vote.plan.id]?.isFinished = true
        let missing = zip(vote.plan.keys, vote.owned).first { entry, isOwned in
            isOwned && entry.cell != nil && store.registers[entry.key]?.accepted?.ballot ?? .zero < vote.plan.id
        }
        return hasSeenLoss
            ? nil
            : missing.map {
                "n\(node + 1) drops its vote for \(Trace.ballot(vote.plan.id)) without the cell of \($0.0.key)"
            }
    }

    private mutating func announce(_ update: VoteUpdate, at node: Int, _ cluster: VirtualCluster) -> String? {
        guard let attempt = attempts[update.id], !attempt.isFinished else { return nil }
        guard update.verdict != .aborted else {
            attempts[update.id]?.isAborted = true
            return attempt.isCommitted ? "aborts after its commit" : unjustAbort(of: update.id)
        }
        attempts[update.id]?.isCommitted = true
        attempts[update.id]?.isFinished = update.verdict == .finished
        let isUnanimous = !attempt.plan.isSlow && attempt.sets.joined().allSatisfy(attempt.voted.contains)
        if attempt.isAborted { return "commits after its abort" }
        if !attempt.hasMajorityOfEach(attempt.voted.contains) { return "commits without a majority" }
        if !isUnanimous, !attempt.proposals.contains(true) { return "commits with neither all votes nor a decision" }
        if isPassedOver(attempt.plan) { return "commits below a horizon" }
        return update.verdict == .finished
            ? unsafeEffect(of: attempt.plan, cluster.virtualNodes[node].node?.ring, cluster) : nil
    }

    private func unjustAbort(of id: Ballot) -> String? {
        guard let attempt = attempts[id], attempt.isAborted, !attempt.plan.isSlow, !attempt.proposals.contains(false),
            attempt.hasMajorityOfEach(attempt.voted.contains)
        else { return nil }
        return "\(Trace.ballot(id)) has aborted without a decision, and a recovery could commit it"
    }

    private func unsafeEffect(of plan: VotePlan, _ ring: Ring?, _ cluster: VirtualCluster) -> String? {
        if !missingBatches(of: plan).isEmpty { return "is finished before its records" }
        guard let ring, !hasSeenLoss,
            cluster.virtualNodes.allSatisfy({ $0.store.fact(.ring).flatMap { Ring(encoded: $0) }?.epoch == plan.epoch })
        else { return nil }
        let unstored = plan.keys.first { entry in
            entry.cell != nil
                && ring.replicas(of: entry.key.token).count {
                    cluster.virtualNodes[$0.index].store.durableRegister(entry.key).accepted?.ballot ?? .zero >= plan.id
                } < ring.quorum
        }
        return unstored.map { "is finished before a majority has \($0.key)" }
    }

    private func checkCopy(at node: Int, _ cluster: VirtualCluster) -> String? {
        guard let ring = cluster.virtualNodes[node].node?.ring, !cluster.virtualNodes[node].store.hasLosses else {
            return nil
        }
        let unsettled = attempts.values.filter { attempt in
            let gainsKey = attempt.plan.votedKeys.contains {
                ring.nextReplicas(of: $0.token)?.contains(node.nodeID) == true
                    && !ring.replicas(of: $0.token).contains(node.nodeID)
            }
            guard attempt.isCommitted, !attempt.isFinished, attempt.plan.epoch < ring.epoch, gainsKey else {
                return false
            }
            return attempt.proposals.isEmpty
                || !missingBatches(of: attempt.plan).isEmpty
                    && !cluster.virtualNodes[node].store.hasDurableVote(attempt.plan.id)
        }
        return unsettled.map(\.plan.id).min().map {
            "n\(node + 1) takes keys over without the vote or the decision of \(Trace.ballot($0))"
        }
    }

    private func missingBatches(of plan: VotePlan) -> [VotePlan.Batch] {
        plan.batches.filter { !appended.contains(Tag(partition: $0.partition, sequence: $0.batch.sequence)) }
    }

    private func isPassedOver(_ plan: VotePlan) -> Bool {
        missingBatches(of: plan).contains { plan.id.time.milliseconds < horizonsMs[$0.partition] ?? 0 }
    }
}
