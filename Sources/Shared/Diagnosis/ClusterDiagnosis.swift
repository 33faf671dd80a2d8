import Settings
import StormoClient
import Wire

/// Finds what is wrong with a cluster in what its nodes answer.
package struct ClusterDiagnosis {
    /// What fails, and what would.
    package let model: Availability
    private let answers: ClusterAnswers
    private let cluster: ClusterState
    private let members: [RingMember]
    private let labels: NodeLabels
    private let clocks: ClockComparison
    private let oneWay: OneWayNodes
    private let hosts: HostHealth
    private let advice: ReplacementAdvice

    /// Looks at these answers.
    package init(_ answers: ClusterAnswers) {
        self.answers = answers
        model = Availability(answers)
        cluster = answers.cluster
        members = cluster.ringMembers.sorted { ($0.name, $0.id) < ($1.name, $1.id) }
        labels = NodeLabels(cluster.ringMembers)
        clocks = ClockComparison(answers, labels)
        oneWay = OneWayNodes(answers)
        // A node that connects to the others, or refuses them, is no more lost than one that answers here.
        var running = answers
        running.reachedFromHere.formUnion(oneWay.nodes.union(answers.split.nodes))
        (hosts, advice) = (HostHealth(running), ReplacementAdvice(running))
    }

    /// What needs action, the worst first.
    package var problems: [Problem] {
        guard !answers.isCutOff else { return [.gatewayCutOff] }
        guard let ring = cluster.ring else {
            return [
                Problem(
                    .noRing,
                    "no ring yet, not all initial members are there",
                    fix: "start the nodes that the log of each one names: stormo node …")
            ]
        }
        let nodes = hosts.problems + members.filter { !hosts.reports($0) }.compactMap { node($0, ring) }
        let groups: [[Problem]] = [
            keys, restore, lostDirectories, nodes, ClusterTimeHealth(answers).problems, clocks.problems,
            StoredDamage(answers, labels).problems,
            ConnectionMatrix(answers, labels).problems, PartitionHealth(answers, model).problems,
            ZoneLoss(answers, model).problems, Delays(answers).problems, EarlySigns(answers, labels).problems,
            QueueHealth(answers).problems, HoldingReaders(answers).problems,
            KeyStorageHealth(answers).problems, BackupHealth(answers.backups).problems,
            VersionSplit.refusedGateways(answers),
        ]
        return answers.split.explaining(Array(groups.joined()), labels)
    }

    private var lostDirectories: [Problem] {
        members.filter { statistic(.dataDirectoryLost, of: $0.id) > 0 }.map { member in
            let label = labels[member.id]
            return Problem(
                .dataDirectoryLost,
                "the data directory of \(label) was deleted, moved or replaced, and a restart would lose its data",
                fix:
                    "keep \(label) running; move the directory back, or run 'stormo backup save DIRECTORY', start a new node and run 'stormo ring replace \(member.name) NEW-NODE'"
            )
        }
    }

    private var restore: [Problem] {
        answers.unfinishedRestore.map { name in
            [
                Problem(
                    .unfinishedRestore, "only a part of backup \(name) is restored",
                    fix:
                        "wait for its end; if it was interrupted, run 'stormo backup restore DIRECTORY --name \(name)' again"
                )
            ]
        } ?? answers.topicsBeingRestored.map(UnfinishedRestore.problem)
    }

    // MARK: Keys

    private static let mendLinks = "see to the connections and disks named below"

    /// Whether too few replicas of some keys work.
    private var keys: [Problem] {
        for (need, what) in [(NodeConditions.Need.read, "read or written"), (.write, "written")] {
            let lost = model.lostKeys(need)
            guard lost.share > 0 else { continue }
            let idle = lost.missing.map { labels[$0] }.sorted()
            let fix = "get \(idle.joined(separator: idle.count > 2 ? ", " : " or ")) to work again"
            return [
                Problem(
                    .noQuorum, "\(lost.percent) of all keys cannot be \(what)", fix: idle.isEmpty ? Self.mendLinks : fix
                )
            ]
        }
        if let cutOff { return [cutOff] }
        // Nodes that have just stopped are called alive for some seconds. The list of topics is a key as well.
        guard case .failure(.noQuorum(let detail)) = answers.topics else { return [] }
        return [
            Problem(
                .noQuorum, "a part of the keys cannot be read or written (\(detail))",
                fix: "look at the nodes that do not answer, and ask again")
        ]
    }

    /// Nodes that work and reach too few of the replicas that take writes, though others reach enough.
    private var cutOff: Problem? {
        guard model.nodes.hasCuts else { return nil }
        let affected = members.map(\.id).filter { isAlive($0) && model.nodes[$0] != .down }
            .map { (name: labels[$0], lost: model.lostKeys(.write, from: $0)) }.filter { $0.lost.share > 0 }
        guard let worst = affected.map(\.lost).max(by: { $0.share < $1.share }) else { return nil }
        return Problem(
            .cutOff,
            "\(affected.map(\.name).joined(separator: " and ")) cannot write \(worst.percent) of all keys, "
                + "too few of their replicas can be reached",
            fix: Self.mendLinks)
    }

    // MARK: Nodes

    private func node(_ member: RingMember, _ ring: Ring) -> Problem? {
        let label = labels[member.id]
        // While two members share a name, commands need the id.
        let name = label == member.name ? member.name : "\(member.id)"
        let isLeaving = ring.next.map { $0.member(member.id) == nil } ?? false
        switch cluster.state(of: member.id) {
        case .alive: return working(member, label)
        case _ where isLeaving || answers.split.nodes.contains(member.id): return nil
        case .suspect:
            return Problem(.nodeDown, "\(label) does not answer the other nodes", fix: "look at its host and its log")
        case .dead, .left, nil:
            let address = cluster.members.first { $0.identity.id == member.id }?.identity.address ?? member.address
            if answers.reachedFromHere.contains(member.id) {
                return Problem(
                    .nodeDown, "\(label) runs and answers here, but the other nodes do not reach it at \(address)",
                    fix: "check its --advertise address, and the firewalls between the nodes")
            }
            if let problem = oneWay.problem(of: member.id, label: label, address: address) { return problem }
            if let new = advice.reinstalled(member) {
                return Problem(
                    .nodeReinstalled, "\(new.name) (\(new.id)) is new on the host of \(label)",
                    fix: advice.text(for: [member.id], "\(name) \(new.name)"))
            }
            let what = cluster.state(of: member.id) == .left ? "was stopped" : "is dead" + lookupFailure(of: member.id)
            if let transition = RingTransition(ring), transition.joining.contains(where: { $0.id == member.id }) {
                return Problem(
                    .nodeDown, "\(label) \(what), and the ring waits for it",
                    fix: "\(Problem.start(member)), or take the change back with 'stormo ring abort'")
            }
            return Problem(
                .nodeDown, "\(label) \(what)",
                fix:
                    "\(Problem.start(member)); if it is lost, "
                    + advice.text(for: [member.id], "\(name) \(advice.successors.first ?? "NEW-NODE")")
            )
        }
    }

    /// A node whose name does not resolve seems dead although it may run. Empty if no other node reports that.
    private func lookupFailure(of node: NodeID) -> String {
        let failures = answers.peers.values.flatMap(\.peers).filter { $0.node == node }.compactMap(\.failure)
        return failures.filter { $0.contains("DNS ") }.min().map { " (\($0))" } ?? ""
    }

    /// What is wrong with a node that lives.
    private func working(_ member: RingMember, _ label: String) -> Problem? {
        guard let answer = answers.statistics.first(where: { $0.member.id == member.id }) else { return nil }
        switch answer.statistics {
        case .failure(let error):
            // A wrong clock is reported separately, and enough of a reason.
            guard !clocks.wrongNodes.contains(member.id) else { return nil }
            if "\(error)".contains("certificate expired") {
                let topics = (try? answers.topics.get()) ?? []
                let isPrimary = topics.contains { $0.partitions.contains { $0.primary == member.id } }
                return Problem(
                    isPrimary ? .certificateExpired : .certificateExpires,
                    "the certificate of \(label) has expired: it takes no new connections, and clients that begin now miss its partitions",
                    fix: Problem.renewal(on: label))
            }
            return Problem(
                .noAnswer, "\(label) is alive, but does not answer this command (\(error))",
                fix: "look at its log, and at the network between here and there: stormo wire ping \(label)")
        case .success(let statistics):
            // A lost directory is reported separately, and free space would not help.
            if statistics[.storageReadOnly] ?? 0 > 0, statistics[.dataDirectoryLost] ?? 0 == 0 {
                let contents = DiskContents(statistics, topics: (try? answers.topics.get()) ?? [])
                return Problem(
                    .readOnly,
                    "\(label) is read-only, its disk is full or has failed\(contents.clause)\(HoldingReaders(answers).clause)",
                    fix: "free space, it goes on by itself\(contents.remedy)"
                )
            }
            if statistics[.recovering] ?? 0 > 0 {
                let done =
                    "\(statistics[.recoveryRangesDone] ?? 0) of \(statistics[.recoveryRangesTotal] ?? 0) ranges"
                return Problem(
                    .recovering, "\(label) recovers lost keys from the other replicas, \(done)",
                    fix: statistics[.rollbacks] ?? 0 > 0
                        ? "keep those running; if a majority of the data directories was restored, start all nodes once with --accept-rollback"
                        : "keep those running")
            }
            if let count = statistics[.logsInConflict], count > 0 {
                return Problem(
                    .logConflict,
                    "\(label) keeps committed records that the primary lacks, in \(count) of its partitions",
                    fix:
                        "its log names them; choose the log that stays, which discards the records that only the others have: stormo topic elect TOPIC PARTITION --node NODE --unclean"
                )
            }
            return nil
        }
    }

    private func isAlive(_ node: NodeID) -> Bool { cluster.state(of: node) == .alive }

    /// A statistic of a node; 0 when it does not answer, which is a problem of its own.
    private func statistic(_ statistic: Statistic, of node: NodeID) -> UInt64 {
        answers.statistic(statistic, of: node)
    }

    // MARK: Notes

    /// What is going on and needs no action.
    package var notes: [String] {
        guard !answers.isCutOff else { return [] }
        var notes = Redundancy(answers).notes + Delays(answers).notes + QueueHealth(answers).notes
        notes += ClusterTimeHealth(answers).notes + SlowLinks(answers).notes
        notes += ZoneLoss(answers, model).notes + StoredDamage(answers, labels).notes
        notes += KeyStorageHealth(answers).notes + TrailingNodes(answers.statistics).notes(in: answers.cluster)
        notes += BackupHealth(answers.backups).notes + IdleGroups(answers).notes
        for member in members {
            func statistic(_ statistic: Statistic) -> UInt64 { self.statistic(statistic, of: member.id) }
            let label = labels[member.id]
            if statistic(.registersDamaged) > 0 {
                notes.append("\(label) repairs \(Text.grouped(Double(statistic(.registersDamaged)))) damaged keys")
            }
            if statistic(.logsDamaged) > 0 {
                notes.append("\(label) replaces \(statistic(.logsDamaged)) damaged replicas of partitions")
            }
            if statistic(.watchesFull) > 0 {
                notes.append(
                    "\(label) has refused watches within the last minute: it is at node.watches-max, or one prefix has too many"
                )
            }
            if case let lagMs = statistic(.watchExpiryLag), lagMs >= 5_000 {
                notes.append("\(label) reports expired keys to a watch up to \(Text.duration(ms: lagMs)) late")
            }
            if statistic(.hintsPending) > 0 {
                notes.append(
                    "\(label) keeps \(Text.counted(statistic(.hintsPending), "write")) "
                        + "(\(Text.size(bytes: statistic(.hintsBytes)))) for nodes that missed them, the oldest written "
                        + "\(Text.duration(ms: statistic(.hintsOldestMs))) ago")
            }
        }
        // While a member is down, a spare node may have to take its place.
        if answers.cluster.ring != nil, members.allSatisfy({ isAlive($0.id) }) {
            notes += advice.spares.map { "\($0.name) holds no keys: 'stormo ring add \($0.name)' gives it its share" }
        }
        return notes
    }
}
