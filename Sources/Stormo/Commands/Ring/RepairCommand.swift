import ArgumentParser
import CommandKit
import Settings
import StormoClient
import Wire

/// `stormo repair`: compares the copies of all keys, reads all stored data, and repairs what differs or is damaged.
struct RepairCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "repair", abstract: "Compare the replicas of all keys, read all stored data, and repair both.",
        discussion: """
            Nodes do this by themselves in the background; ask for it after a long outage, when hints were dropped, or before \
            you replace a node. Exits with 1 when something could not be compared or is still damaged. Interrupting the command does not stop the nodes.
            """)

    @Option(help: "Only this node, by name, id or address.") var node: String?
    @Flag(help: "Only show how far it is; begin nothing.") var status = false
    @OptionGroup var flags: ClientFlags
    @OptionGroup var format: OutputOptions

    /// How often the nodes are asked, in milliseconds.
    private static let pollMs: UInt64 = 500
    /// How many polls the command waits for damage that does not shrink, once all else has ended.
    private static let damagePollsMax = 20

    func run() async throws {
        let (name, onlyStatus) = (node, status)
        let session = try ClientSession(flags, name: "repair")
        let report = try await session.run { client in
            guard let cluster = client.cluster else {
                throw ClientError.unreachable("no node has answered yet")
            }
            let nodes = try Self.nodes(of: cluster, named: name)
            var report = await Self.report(client, nodes, begin: !onlyStatus)
            var display = LiveLine()
            var stalledPolls = 0
            while !onlyStatus, report.isRunning || report.damaged > 0 && stalledPolls < Self.damagePollsMax {
                display.show(report.progress)
                try await Task.sleep(for: .milliseconds(Self.pollMs))
                let damaged = report.damaged
                report = await Self.report(client, nodes, begin: false)
                stalledPolls = report.isRunning || report.damaged < damaged ? 0 : stalledPolls + 1
            }
            display.clear()
            return report
        }
        format.print(report, lines: report.lines)
        if !report.isComplete(asked: !status) { throw ExitCode(CommandExit.failure) }
    }

    /// The nodes to ask: one of a name, or all of the ring.
    static func nodes(of cluster: ClusterState, named name: String?) throws -> [RingMember] {
        guard let ring = cluster.ring else {
            throw ClientError.refused(.noRing, "the cluster has no ring yet: there is nothing to compare")
        }
        guard let name else { return ring.members.sorted { ($0.name, $0.id) < ($1.name, $1.id) } }
        let found = cluster.ringMembers(called: name).filter { ring.layout.member($0.id) != nil }
        guard !found.isEmpty else {
            let names = ring.members.map(\.name).sorted().joined(separator: ", ")
            throw ValidationError("the ring has no node '\(name)', only \(names)")
        }
        return found
    }

    private static func report(_ client: StormoClient, _ nodes: [RingMember], begin: Bool) async -> RepairReport {
        var report = RepairReport(await ask(client, nodes, begin: begin))
        for (index, node) in nodes.enumerated() where report.nodes[index].error == nil {
            do throws(ClientError) {
                report.nodes[index].scrub = ScrubReport(try await client.statistics(of: node.id))
            } catch { report.nodes[index].error = error.description }
        }
        return report
    }

    private static func ask(_ client: StormoClient, _ nodes: [RingMember], begin: Bool) async
        -> [(name: String, status: Result<RepairStatus, ClientError>)]
    {
        await withTaskGroup(of: (Int, Result<RepairStatus, ClientError>).self) { group in
            for (index, node) in nodes.enumerated() {
                group.addTask {
                    do throws(ClientError) {
                        let status = try await client.repair(at: node.id, begin: begin)
                        return (index, .success(status))
                    } catch { return (index, .failure(error)) }
                }
            }
            var found: [(Int, Result<RepairStatus, ClientError>)] = []
            for await status in group { found.append(status) }
            return found.sorted { $0.0 < $1.0 }.map { (nodes[$0.0].name, $0.1) }
        }
    }
}

/// The output of `stormo repair`.
struct RepairReport: Encodable, Sendable, Hashable {
    /// A node's comparison with the other replicas.
    struct Node: Encodable, Sendable, Hashable {
        /// Its name.
        var name: String
        /// Whether it goes on.
        var isRunning = false
        /// Comparisons of a range with a replica that are done.
        var rangesDone: UInt32 = 0
        /// All of them.
        var rangesTotal: UInt32 = 0
        /// Those that failed, since a replica was away.
        var rangesFailed: UInt32 = 0
        /// Keys looked at.
        var keysCompared: UInt64 = 0
        /// Keys that differed and were made equal.
        var keysRepaired: UInt64 = 0
        /// Bytes moved for it.
        var bytes: UInt64 = 0
        /// How long it has run, or took.
        var elapsedSeconds: Double = 0
        /// Its scrub; nil for a version without one.
        var scrub: ScrubReport?
        /// Why the node did not report.
        var error: String?
    }

    /// By name.
    var nodes: [Node]

    /// Puts a report together.
    init(_ statuses: [(name: String, status: Result<RepairStatus, ClientError>)]) {
        nodes = statuses.map { name, status in
            var node = Node(name: name)
            switch status {
            case .success(let status):
                node.isRunning = status.isRunning
                node.rangesDone = status.rangesDone
                node.rangesTotal = status.rangesTotal
                node.rangesFailed = status.rangesFailed
                node.keysCompared = status.keysCompared
                node.keysRepaired = status.keysRepaired
                node.bytes = status.bytes
                node.elapsedSeconds = Double(status.elapsedMs) / 1_000
            case .failure(let error): node.error = error.description
            }
            return node
        }
    }

    /// Whether any goes on.
    var isRunning: Bool { nodes.contains { $0.isRunning || $0.scrub?.isRunning == true } }

    /// Records and keys that wait for their repair, on all nodes.
    var damaged: UInt64 { nodes.reduce(0) { $0 + ($1.scrub?.damaged ?? 0) } }

    /// Whether every node answers and nothing failed; when a repair was `asked` for, also whether all was compared: a
    /// node that was started again meanwhile has forgotten it.
    func isComplete(asked: Bool) -> Bool {
        nodes.allSatisfy {
            $0.error == nil && $0.rangesFailed == 0 && $0.scrub?.isClean != false
                && (!asked || $0.rangesDone == $0.rangesTotal)
        }
    }

    /// One line of progress.
    var progress: String {
        let done = nodes.reduce(0) { $0 + UInt64($1.rangesDone) }
        let total = nodes.reduce(0) { $0 + UInt64($1.rangesTotal) }
        let repaired = nodes.reduce(0) { $0 + $1.keysRepaired }
        var parts = ["\(total == 0 ? 0 : done * 100 / total) %", "\(done) of \(total) comparisons"]
        parts.append("\(Text.grouped(Double(repaired))) keys repaired")
        let scrubbed = nodes.reduce(0) { $0 + ($1.scrub?.bytes ?? 0) }
        if scrubbed > 0 { parts.append("\(Text.size(bytes: scrubbed)) scrubbed") }
        if let leftMs, leftMs > 0 { parts.append("about \(Text.duration(ms: leftMs)) left") }
        return parts.joined(separator: LiveLine.separator)
    }

    /// How long it will still take if it goes on as it did, in milliseconds; nil when nothing is known yet.
    var leftMs: UInt64? {
        let running = nodes.filter { $0.isRunning && $0.rangesDone < $0.rangesTotal }
        guard running.allSatisfy({ $0.rangesDone > 0 }) else { return nil }
        return running.map { node in
            UInt64(node.elapsedSeconds * 1_000 * Double(node.rangesTotal - node.rangesDone) / Double(node.rangesDone))
        }.max() ?? 0
    }

    /// The report for people.
    var lines: [String] {
        var table = TextTable([
            .init("NODE"), .init("STATE"), .init("COMPARISONS", right: true), .init("FAILED", right: true),
            .init("KEYS", right: true), .init("REPAIRED", right: true), .init("MOVED", right: true),
            .init("TIME", right: true),
        ])
        for node in nodes {
            guard node.error == nil else {
                table.add([node.name, "no answer"])
                continue
            }
            let state = node.isRunning ? "running" : node.rangesTotal == 0 ? "idle" : "done"
            table.add([
                node.name, state, "\(node.rangesDone) of \(node.rangesTotal)", "\(node.rangesFailed)",
                Text.grouped(Double(node.keysCompared)), Text.grouped(Double(node.keysRepaired)),
                Text.size(bytes: node.bytes), Text.duration(ms: UInt64(node.elapsedSeconds * 1_000)),
            ])
        }
        var lines = table.lines
        for node in nodes { if let scrub = node.scrub { lines.append("\(node.name) \(scrub.summary)") } }
        for node in nodes { if let error = node.error { lines.append("\(node.name): \(error)") } }
        return lines
    }
}
