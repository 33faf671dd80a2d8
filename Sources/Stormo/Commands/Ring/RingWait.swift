import CommandKit
import Diagnosis
import Settings
import StormoClient
import Wire

/// Waits for the end of a change of the ring, and shows how far it is.
struct RingWait: Sendable {
    /// How it ended.
    enum Outcome: String, Sendable {
        /// The ring is as planned.
        case done
        /// Somebody took it back, or changed the ring again.
        case superseded
    }

    /// How often the nodes are asked, in milliseconds.
    private static let pollMs: UInt64 = 500

    let client: StormoClient
    let plan: RingPlan

    /// Returns when the change is over.
    func run() async throws -> (outcome: Outcome, ring: Ring) {
        var display = LiveLine()
        defer { display.clear() }
        var before: RingProgress?
        while true {
            if let ring = client.cluster?.ring, let outcome = Self.outcome(of: plan, in: ring) {
                return (outcome, ring)
            }
            let progress = RingProgress(await client.statisticsOfNodes())
            // Counted from the first look on: nodes count since their start.
            let first = before ?? progress
            before = first
            display.show(Self.text(progress, since: first))
            try await Task.sleep(for: .milliseconds(Self.pollMs))
        }
    }

    /// Returns when the partitions of topics are where they should be in the ring that is in force now, with all their records.
    ///
    /// - Returns: a line for each node that may not have its share yet.
    func runPartitions() async throws -> [String] {
        var display = LiveLine()
        defer { display.clear() }
        while true {
            // Nodes that are going away may leave a question unanswered: the next one is answered by others.
            if let topics = try? await client.topics(), let answers = try? await ClusterAnswers(ofNodes: client),
                let ring = answers.cluster.ring
            {
                let impairments = PartitionMoves.Impairments(in: answers.cluster, reports: answers.statistics)
                let left = PartitionMoves.left(topics, in: ring.layout, despite: impairments).count
                let behind = PartitionMoves.behind(topics, in: answers)
                if left == 0, behind == 0 { return impairments.notes(in: ring.layout) }
                display.show(left > 0 ? PartitionMoves.text(left) : "\(behind) copies of partitions catch up")
            }
            try await Task.sleep(for: .milliseconds(Self.pollMs))
        }
    }

    /// How a change has ended, by the ring in force; nil while it goes on.
    static func outcome(of plan: RingPlan, in ring: Ring) -> Outcome? {
        guard ring.epoch >= plan.epoch, ring.next == nil else { return nil }
        let planned = Set(plan.shares.filter { $0.after > 0 }.map(\.node))
        return planned == Set(ring.members.map(\.id)) && ring.replicas == Int(plan.replicas) ? .done : .superseded
    }

    /// One line of progress.
    static func text(_ progress: RingProgress, since first: RingProgress) -> String {
        var obstacles: [String] = []
        if !progress.silent.isEmpty { obstacles.append("no answer from \(progress.silent.joined(separator: ", "))") }
        if !progress.readOnly.isEmpty {
            obstacles.append("disk full or failed: \(progress.readOnly.joined(separator: ", "))")
        }
        guard progress.rangesTotal > 0 else {
            return obstacles.isEmpty
                ? "waiting for the nodes that copy" : obstacles.joined(separator: LiveLine.separator)
        }
        let names = progress.copiers.map(\.name).joined(separator: ", ")
        let keys = progress.keys - min(progress.keys, first.keys)
        let bytes = progress.bytes - min(progress.bytes, first.bytes)
        var parts = ["\(progress.rangesDone * 100 / progress.rangesTotal) %"]
        parts += obstacles
        parts += [
            "\(names): \(progress.rangesDone) of \(progress.rangesTotal) ranges",
            "\(Text.grouped(Double(keys))) keys", Text.size(bytes: bytes),
        ]
        if let leftMs = progress.leftMs, leftMs > 0 { parts.append("about \(Text.duration(ms: leftMs)) left") }
        return parts.joined(separator: LiveLine.separator)
    }
}
