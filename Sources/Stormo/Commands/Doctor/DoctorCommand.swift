import ArgumentParser
import CommandKit
import Diagnosis
import Gateway
import JSON
import Settings
import StormoClient
import Wire

/// `stormo doctor`: every check of a cluster, one after the other.
struct DoctorCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "doctor", abstract: "Check everything that keeps a cluster healthy, and say how to repair it.",
        discussion: """
            Looks at keys, nodes, connections in both directions, clocks, disks, topics, latency, redundancy, versions, \
            settings and backups. Each problem comes with the command that repairs it. Exits with 0 when all is well, 1 when something needs action, and 2 when a \
            part of the data cannot be read or written.
            """)

    @OptionGroup var flags: ClientFlags
    @OptionGroup var format: OutputOptions

    func run() async throws {
        let session = try ClientSession(reporting: flags, name: "doctor")
        let report = try await StatusCommand.orDown(format) {
            try await session.run(needsRing: false) { client in
                let found = SideTask { try await ClusterAnswers.settled(from: client, retries: 2) }
                let reached = SideTask {
                    await client.fromNodes { client, node throws(ClientError) in
                        try await client.reach(from: node, waitMs: 1_000)
                    }
                }
                let stopped = SideTask { await Self.applicationProblems(client) }
                // An observer may not read them.
                let accounts = client.cluster?.ring == nil ? nil : try? await Accounts.load(from: client)
                let expiring = accounts?.expiringTokens(nowMs: client.timeOfDayMs) ?? []
                return DoctorReport(try await found.value, await reached.value, applications: await stopped.value)
                    .noting(
                        expiringTokens: expiring)
            }
        }
        format.print(report, items: report.checks, lines: report.lines)
        if report.severity != .ok { throw ExitCode(report.severity.exitCode) }
    }

    /// An application that cannot work keeps a key `application_problem:NAME`. The other checks explain a scan that fails.
    private static func applicationProblems(_ client: StormoClient) async -> [Diagnosis.Problem] {
        struct Report: Decodable { let text, fix: String }
        var reports: [Report] = []
        try? await client.forEachPage(prefix: "application_problem:") { items in
            reports += items.compactMap {
                try? JSONDocument.decode(Report.self, from: VersionedValue($0.cell)?.value ?? [])
            }
        }
        return reports.map { Diagnosis.Problem(.applicationStopped, $0.text, fix: $0.fix) }
    }
}
