import ArgumentParser
import CommandKit
import StormoClient
import Wire

/// `stormo clock`.
struct ClockCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "clock", abstract: "Set the cluster's time of day from the hosts' clocks.",
        subcommands: [Confirm.self])

    private struct PrintedNode: Encodable, Sendable {
        let name: String
        /// Absent if the node has not responded.
        let timeOfDay: String?
    }

    struct Confirm: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "confirm",
            abstract: "Trust the clocks of most hosts now, without waiting for node.clock-leap-wait.",
            discussion: """
                Check 'date' on the hosts first. Schedules and records whose date has come then fire, the keys and locks that an \
                outage has made overdue end, and that cannot be undone. \
                A node that has reached too few others takes its host's time. Prints each node's time of day afterwards.
                """)

        @OptionGroup var flags: ClientFlags
        @OptionGroup var format: OutputOptions

        func run() async throws {
            let nodes = try await ClientSession(flags, name: "clock").run { client in
                let readings = await client.fromNodes { client, node throws(ClientError) in
                    try await client.confirmClocks(at: node)
                }
                guard !readings.isEmpty else {
                    throw ClientError.unreachable("no node has responded")
                }
                // The nodes count a confirmed outage only once all of them can have heard of it.
                let settlesMs = client.timeSteps.steps.last?.settlesMs ?? 0
                _ = await client.waitUntil(after: settlesMs, waitMsMax: 5_000)
                return (client.cluster?.ringMembers ?? []).sorted { $0.name < $1.name }.map { member in
                    let timeMs = readings[member.id].flatMap { reading in reading.timeMs?.less(reading.leads.leadMs) }
                    return PrintedNode(name: member.name, timeOfDay: timeMs.map { Timestamp.rfc3339(milliseconds: $0) })
                }
            }
            format.print(nodes, lines: nodes.map { "\($0.name)  \($0.timeOfDay ?? "unknown")" })
        }
    }
}
