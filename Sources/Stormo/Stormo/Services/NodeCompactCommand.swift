import ArgumentParser
import CommandKit
import Settings
import StormoClient
import Wire

/// `stormo node compact`.
struct NodeCompactCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "compact", abstract: "Free the disk space of overwritten and deleted keys now.",
        discussion: """
            Nodes free this space in the background once enough of it has accumulated. This command rewrites all keys of the \
            nodes while they keep serving, and waits until the space is free. Topics are not affected.

            Exits with 1 if a node did not finish. Interrupting the command does not stop the nodes.
            """)

    private static let pollInterval: Duration = .milliseconds(250)

    @Argument(
        help: ArgumentHelp("A node's name, id or address, or a host's name. Default: all nodes.", valueName: "node"))
    var nodes: [String] = []
    @OptionGroup var flags: ClientFlags
    @OptionGroup var format: OutputOptions

    func run() async throws {
        let session = try ClientSession(flags, name: "compact")
        let report = try await session.run { client in
            let members = try members(of: client.cluster)
            var report = CompactionReport(nodes: members.map { .init(name: $0.name) })
            var line = LiveLine()
            defer { line.clear() }
            while true {
                for (index, member) in members.enumerated() where report.nodes[index].isPending {
                    await Self.advance(&report.nodes[index], at: member.id, client)
                }
                guard report.nodes.contains(where: \.isPending) else { return report }
                line.show(report.progress)
                try await Task.sleep(for: Self.pollInterval)
            }
        }
        format.print(report, lines: report.lines)
        if report.nodes.contains(where: { $0.error != nil }) { throw ExitCode(CommandExit.failure) }
    }

    /// Starts a node's compaction unless it has started, and reads its progress.
    private static func advance(_ node: inout CompactionReport.Node, at id: NodeID, _ client: StormoClient) async {
        do throws(ClientError) {
            if node.bytesBefore == nil {
                node.begin(try await client.statistics(of: id))
                guard node.isPending else { return }
                try await client.startCompaction(at: id)
            }
            node.update(try await client.statistics(of: id))
        } catch { node.fail(error) }
    }

    private func members(of cluster: ClusterState?) throws -> [RingMember] {
        guard let cluster, cluster.ring != nil else {
            throw ClientError.refused(.noRing, "the cluster has no ring yet: there is nothing to compact")
        }
        let named = try nodes.flatMap(cluster.ringMembers(ofNodeOrHost:)).map(\.id)
        return cluster.ringMembers.filter { nodes.isEmpty || named.contains($0.id) }
            .sorted { ($0.name, $0.id) < ($1.name, $1.id) }
    }
}
