import Settings
import StormoClient

/// Finds work queues that have lost their topic or records, or have dead letters.
package struct QueueHealth {
    /// A queue's count of lost records never falls. It is a problem for a day, and while the partition's backlog is older than
    /// this, in milliseconds, because more may be lost. Afterwards it is a note.
    private static let behindMs: UInt64 = 60_000
    /// The share of the retention from which a waiting message is a problem.
    private static let retentionUsedMax = 0.75
    /// The age from which a backlog gets a note, in milliseconds.
    private static let oldBacklogMs: UInt64 = 86_400_000
    /// The queues without a worker that get a note of their own.
    private static let unattendedNamedMax = 5

    private let queues: [QueueInfo]
    private let isUnknown: Bool
    private let compacted: CompactedQueues

    /// Queues that could not be read get a note, unless the topics are unknown too, which is reported as a problem.
    package init(_ answers: ClusterAnswers) {
        // A restore attaches queues to their topics last. Until then they look orphaned, and no advice about them holds.
        queues = (answers.queues ?? []).filter {
            answers.unfinishedRestore == nil && !answers.topicsBeingRestored.contains($0.configuration.topic)
        }
        isUnknown = answers.queues == nil && (try? answers.topics.get()) != nil
        // A topic that others share may be compacted for their sake.
        compacted = CompactedQueues(queues.filter(\.configuration.ownsTopic), topics: (try? answers.topics.get()) ?? [])
    }

    var problems: [Problem] {
        queues.compactMap { queue in
            // A restore may have ended between the reads of the queue and of its mark, so this is asked again.
            if queue.isTopicDeleted {
                return Problem(
                    .queueWithoutTopic, "topic '\(queue.configuration.topic)' of queue '\(queue.name)' was deleted",
                    fix: "run 'stormo queue delete \(queue.name)', and create the queue again if it is still needed",
                    isPassing: true)
            }
            let remedy = "add workers, or keep records longer with 'stormo topic alter \(queue.configuration.topic)'"
            if Self.isLosing(queue) {
                return Problem(
                    .queueLosesRecords, "\(Self.loss(of: queue)), and the queue is still behind", fix: remedy)
            }
            if queue.hasRecentLoss {
                return Problem(
                    .queueLosesRecords,
                    "queue '\(queue.name)' has lost \(Text.counted(queue.lost, "unsettled record")), the last of them recently",
                    fix: "publish those jobs again; unless a restore or an unclean election was the cause, \(remedy)")
            }
            guard let used = queue.retentionUsed, used >= Self.retentionUsedMax else { return nil }
            return Problem(
                .queueNearRetention,
                "retention will delete waiting messages of queue '\(queue.name)': the oldest has used \(Int(min(used, 1) * 100)) % of it",
                fix: remedy)
        }
    }

    /// Pauses, missing workers, stalls, compaction, open dead letters, and losses of queues that have caught up.
    package var notes: [String] {
        if isUnknown { return ["the queues could not be read: 'stormo queue list' names the cause"] }
        let losses = queues.filter { $0.lost > 0 && !Self.isLosing($0) && !$0.hasRecentLoss }.map(Self.loss)
        let pauses = queues.filter(\.isPaused).map { "queue '\($0.name)' is paused" }
        let backlogs = missingWorkers + queues.compactMap(Self.stall) + queues.compactMap(Self.oldBacklog)
        let compaction: [String] = compacted.warning.map { [$0] } ?? []
        return pauses + backlogs + losses + compaction
            + queues.filter { $0.deadOpen > 0 }.map { queue in
                let topic = queue.configuration.deadLetterTopic ?? "?"
                return
                    "queue '\(queue.name)' has sent \(Text.counted(queue.deadOpen, "dead letter")) to topic '\(topic)'"
            }
    }

    private var missingWorkers: [String] {
        let unattended = queues.filter(\.isUnattended)
        let named = unattended.prefix(Self.unattendedNamedMax).map { queue in
            let messages = queue.ready.map { Text.counted($0, "ready message") } ?? "ready messages"
            return "queue '\(queue.name)' has \(messages) and no worker"
        }
        let others = UInt64(unattended.count - named.count)
        return others == 0
            ? named : named + ["messages wait without a worker in \(Text.counted(others, "further queue"))"]
    }

    private static func stall(of queue: QueueInfo) -> String? {
        let stalled = UInt64(queue.partitions.count(where: \.isStalled))
        guard stalled > 0 else { return nil }
        return
            "queue '\(queue.name)' has too many unsettled messages in \(Text.counted(stalled, "partition")), where new records wait"
    }

    private static func oldBacklog(of queue: QueueInfo) -> String? {
        if let ageMs = queue.oldestReadyAgeMs, ageMs >= oldBacklogMs {
            return "the oldest ready message of queue '\(queue.name)' has waited for \(Text.duration(ms: ageMs))"
        }
        guard let ageMs = queue.oldestUnsettledAgeMs, ageMs >= oldBacklogMs else { return nil }
        return
            "a message of queue '\(queue.name)' is still delayed or in flight after \(Text.duration(ms: ageMs)): see 'stormo queue peek'"
    }

    private static func isLosing(_ queue: QueueInfo) -> Bool {
        queue.partitions.contains { $0.lost > 0 && $0.oldestReadyAgeMs ?? 0 > behindMs }
    }

    private static func loss(of queue: QueueInfo) -> String {
        "queue '\(queue.name)' has lost \(Text.counted(queue.lost, "unsettled record")) to retention"
    }
}
