import ArgumentParser
import CommandKit
import StormoClient
import Wire

/// `stormo clock`.
struct ClockCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "clock", abstract: "Set the cluster's time from the hosts' clocks.", subcommands: [Confirm.self])

    struct Confirm: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Follow the clocks of most hosts now, without waiting for node.clock-leap-wait.",
            discussion: """
                Check 'date' on the hosts first. A step forward expires keys and locks, fires timers and deletes records \
                beyond their retention, and that cannot be undone. Prints each node's time of day afterwards.
                """)

        @OptionGroup var flags: ClientFlags

        func run() async throws {
            let lines = try await ClientSession(flags, name: "clock").run { client in
                let readings = await client.fromNodes { client, node throws(ClientError) in
                    try await client.confirmClocks(at: node)
                }
                guard !readings.isEmpty else {
                    throw ClientError.unreachable("no node of version 0.4.0 or later has responded")
                }
                return (client.cluster?.ringMembers ?? []).map { member in
                    let timeMs = readings[member.id].flatMap { reading in reading.timeMs.map { $0 - reading.leadMs } }
                    return "\(member.name)  \(timeMs.map { Timestamp.rfc3339(milliseconds: $0) } ?? "unknown")"
                }
            }
            for line in lines.sorted() { Console.line(line) }
        }
    }
}
