package import StormoClient
package import Wire
import WireTransport

/// What the nodes of a cluster answer when somebody wants to know how they are.
package struct ClusterAnswers: Sendable {
    /// The cluster as one node sees it.
    package var cluster: ClusterState
    /// Whether the asking process reaches no node. Then only the ring that it has last heard of is known.
    package var isCutOff = false
    /// The statistics of every member of the ring, or why it did not give them.
    package var statistics: [NodeReport] = []
    /// How the nodes that answer find each other.
    package var peers: [NodeID: PeerReport] = [:]
    /// Members that the others call dead and that answer from here: nobody should replace one for a firewall.
    package var reachedFromHere: Set<NodeID> = []
    /// For each of those, the nodes that it is connected to, and itself. In a split network that is its side.
    package var farSides: [NodeID: Set<NodeID>] = [:]
    /// The members that refuse each other for their protocol versions.
    package var split = VersionSplit()
    /// What runs on the nodes that answer.
    package var about: [NodeID: About] = [:]
    /// What waits at the nodes that have a stuck transaction. An observer is not told, because it names keys.
    package var waits: [NodeID: TransactionWaits] = [:]
    /// All topics, or why they are not known.
    package var topics: Result<[TopicInfo], ClientError> = .success([])
    /// What is known of the topics if `topics` has failed.
    package var survivingTopics: SurvivingTopics?
    /// All work queues; nil when they are not known.
    package var queues: [QueueInfo]? = []
    /// Those queues that can be named, also while no listing succeeds.
    package var queuePlaces: [QueuePlace] = []
    /// All consumer groups, if they were asked for; nil when they are not known.
    package var groups: [GroupState]? = []
    /// See `ClusterContents.groupsIdleMs`.
    package var groupsIdleMs: [String: UInt64] = [:]
    /// See `ClusterContents.heldRecords`.
    package var heldRecords: [HeldRecords]? = []
    /// The nodes that did not report on their partitions in time.
    package var lateNodes: Set<NodeID> = []
    /// The backup whose restore has not ended; nil when there is none, or when that is not known.
    package var unfinishedRestore: String?
    /// The topics whose own restore has not ended, as far as that is known.
    package var topicsBeingRestored: [String] = []
    /// Nil when it could not be read.
    package var backups: BackupStatus?

    /// Answers put together by hand.
    package init(cluster: ClusterState) { self.cluster = cluster }

    /// Asks only how the nodes are and whom they reach, which needs no quorum and no disk.
    package init(ofNodes client: StormoClient) async throws(ClientError) {
        guard let known = client.cluster else { throw .unreachable("no node has answered yet") }
        cluster = known
        guard known.ring != nil else { return }
        let beganMs = SystemClock.monotonicMs
        if client.reachesCluster { statistics = await client.statisticsOfNodes() }
        let heard = statistics.filter { (try? $0.statistics.get()) != nil }.map(\.member.id)
        guard !heard.isEmpty || client.hasContact(withinMs: SystemClock.monotonicMs - beganMs) else {
            let error = ClientError.unreachable("no node answers")
            guard client.configuration.role != .tool else { throw error }
            statistics = known.ringMembers.map { NodeReport(member: $0, statistics: .failure(error)) }
            (isCutOff, cluster.members, topics, queues, groups) = (true, [], .failure(error), nil, nil)
            return
        }
        // Gossip has had the time to doubt the silent ones, unless the ring has changed meanwhile.
        if let later = client.cluster, later.ring?.epoch == known.ring?.epoch { cluster = later }
        // A node that gets no gossip calls the others dead. The view that confirms most of what answers here is the best.
        func missed(by view: ClusterState) -> [NodeID] { heard.filter { view.state(of: $0) ?? .dead == .dead } }
        if !missed(by: cluster).isEmpty
            || cluster.ringMembers.contains(where: { [cluster] in cluster.state(of: $0.id) != .alive })
        {
            let views = await client.fromNodes(heard) { client, node throws(ClientError) in
                try await client.cluster(seenBy: node)
            }
            for (_, view) in views.sorted(by: { $0.key < $1.key }) where view.ring?.epoch == cluster.ring?.epoch {
                if missed(by: view).count < missed(by: cluster).count { cluster = view }
            }
            // A node that has just started to replace a lost one may be known only to its seed.
            for spare in views.values.flatMap(\.members)
            where spare.state == .alive && spare.identity.role == .node
                && cluster.ring?.member(spare.identity.id) == nil
            {
                cluster.members = cluster.members.filter { $0.identity.id != spare.identity.id } + [spare]
            }
        }
        reachedFromHere = Set(missed(by: cluster))
        // A moment without an answer makes a member suspect. One that has answered meanwhile lives.
        for (index, member) in cluster.members.enumerated() where heard.contains(member.identity.id) {
            if member.state == .suspect { cluster.members[index].state = .alive }
        }
        for (node, report) in await client.fromNodes(
            heard, { client, node throws(ClientError) in try await client.peers(of: node) })
        {
            split.record(report, of: node)
            if cluster.state(of: node) == .alive {
                peers[node] = report
            } else {
                farSides[node] = Set(report.peers.filter { $0.failure == nil }.map(\.node) + [node])
            }
        }
    }

    /// Asks for everything, except what could only wait for its deadline.
    package init(from client: StormoClient, includesGroups: Bool = false) async throws(ClientError) {
        try await self.init(ofNodes: client)
        // Without a ring nobody has anything to say of keys and topics.
        guard cluster.ring != nil, !isCutOff else { return }
        let (model, heard) = (Availability(self), Array(peers.keys) + farSides.keys)
        let about = SideTask {
            await client.fromNodes(heard) { client, node throws(ClientError) in try await client.about(node) }
        }
        if model.servesAllKeys(.read) {
            await readContents(client, includesGroups: includesGroups)
        } else {
            (topics, queues, groups) = (.failure(.noQuorum("some keys have no quorum")), nil, nil)
        }
        if case .failure = topics {
            survivingTopics = await SurvivingTopics(from: client, at: heard) { model.serves($0, .read) }
            queuePlaces = survivingTopics?.queues ?? []
        }
        self.about = await about.value
        let stuck = heard.filter { statistic(.transactionOverdueMs, of: $0) >= Problem.stuckMsMin }
        waits = await client.fromNodes(stuck) { client, node throws(ClientError) in
            try await client.transactionWaits(at: node)
        }
    }

    private mutating func readContents(_ client: StormoClient, includesGroups: Bool) async {
        let restore = SideTask { try? await UnfinishedRestore.backup(in: client) }
        let restoredTopics = SideTask { try? await client.topicsBeingRestored() }
        let backups = SideTask { try? await BackupStatus(from: client) }
        let isHeldBack = reportingNodes.contains { $0.statistics[.partitionsHeldBack] ?? 0 > 0 }
        let contents = await ClusterContents(
            from: client, includesGroups: includesGroups, includesHeldRecords: isHeldBack)
        (topics, queues, groups, lateNodes) = (contents.topics, contents.queues, contents.groups, contents.lateNodes)
        (groupsIdleMs, queuePlaces, heldRecords) = (contents.groupsIdleMs, contents.queuePlaces, contents.heldRecords)
        unfinishedRestore = await restore.value
        topicsBeingRestored = await restoredTopics.value ?? []
        self.backups = await backups.value
    }

    /// Asks all nodes, and once more after a second, at most so often, while all that is wrong ends by itself: a moment in which a node
    /// was slow is nothing to wake anybody for.
    package static func settled(from client: StormoClient, retries: Int) async throws(ClientError) -> ClusterAnswers {
        try await settled(retries: retries) { () throws(ClientError) in try await ClusterAnswers(from: client) }
    }

    /// The same with answers from `ask`.
    package static func settled<Failure>(retries: Int, _ ask: () async throws(Failure) -> ClusterAnswers)
        async throws(Failure) -> ClusterAnswers
    {
        var answers = try await ask()
        for _ in 0..<retries {
            let problems = ClusterDiagnosis(answers).problems
            guard !problems.isEmpty, problems.allSatisfy(\.isPassing) else { break }
            try? await Task.sleep(for: .seconds(1))
            answers = try await ask()
        }
        return answers
    }

    /// A member's state for reports. One that runs on the far side of a version split is neither alive nor dead.
    package func stateText(of node: NodeID) -> String {
        split.nodes.contains(node) && cluster.state(of: node) != .alive ? "wrong_version" : cluster.stateText(of: node)
    }

    /// All topics, or else those that could be described.
    var knownTopics: [TopicInfo] { (try? topics.get()) ?? survivingTopics?.topics ?? [] }

    /// The nodes that returned their statistics, in the order of their labels.
    var reportingNodes: [(name: String, statistics: NodeStatistics)] {
        let labels = NodeLabels(cluster.ringMembers)
        return statistics.compactMap { report in
            (try? report.statistics.get()).map { (name: labels[report.member.id], statistics: $0) }
        }.sorted { $0.name < $1.name }
    }

    /// Returns 0 if the node does not report the statistic.
    package func statistic(_ statistic: Statistic, of node: NodeID) -> UInt64 {
        statistics.first { $0.member.id == node }.flatMap { try? $0.statistics.get()[statistic] } ?? 0
    }
}
