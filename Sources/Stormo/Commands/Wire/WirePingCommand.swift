import ArgumentParser
import CommandKit
import Settings
import StormoClient
import Wire
import WireProbe
import WireTransport

/// `stormo wire ping`: who answers, and how fast.
struct WirePingCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "ping", abstract: "Measure how fast nodes answer, or which node reaches which.",
        discussion: """
            Without names it asks all nodes. Exits with 1 when one does not answer, or does not reach another.

              stormo wire ping                    # from here to every node
              stormo wire ping n2 --count 100
              stormo wire ping 192.0.2.12:7400    # also when the cluster has no ring
              stormo wire ping --all              # from every node to every other one
            """)

    @Argument(help: "Names, ids or addresses of nodes.") var nodes: [String] = []
    @Flag(help: "Let every node ping every other one.") var all = false
    @Option(help: "Pings to each node.") var count = 10
    @Option(help: "Pause between two pings.") var interval = "100ms"
    @OptionGroup var flags: ClientFlags
    @OptionGroup var format: OutputOptions

    func run() async throws {
        guard (1...1_000_000).contains(count) else { throw ValidationError("--count is 1 to 1000000") }
        guard let pauseMs = Quantity.durationMs(interval, unit: "ms"), pauseMs <= 60_000 else {
            throw ValidationError("--interval is a time up to 60s, as in 100ms")
        }
        guard !all || nodes.isEmpty else { throw ValidationError("give --all or names, not both") }
        let addresses = nodes.compactMap { try? HostPort($0) }
        let session = try ClientSession(flags, name: "wire", nodes: addresses)
        if all { return try await matrix(session) }
        let targets = ProbeTargets(session)
        let found = try await targets.find(nodes)
        let (count, format) = (count, format)
        try await ClientSession.untilInterrupt {
            let results = await Self.ping(found, targets, count: count, pauseMs: pauseMs)
            format.print(results, items: results, lines: PingResult.lines(results))
            if results.contains(where: { $0.problem != nil || $0.lost > 0 }) { throw ExitCode(CommandExit.failure) }
        }
    }

    /// Pings all of them at the same time, until the task is cancelled.
    private static func ping(
        _ found: [ProbeTargets.Target], _ targets: ProbeTargets, count: Int, pauseMs: UInt64
    ) async -> [PingResult] {
        await withTaskGroup(of: (Int, PingResult).self) { group in
            for (index, target) in found.enumerated() {
                group.addTask {
                    let result = await Self.ping(target, targets, count: count, pauseMs: pauseMs)
                    return (index, result)
                }
            }
            var results: [(Int, PingResult)] = []
            for await result in group { results.append(result) }
            return results.sorted { $0.0 < $1.0 }.map(\.1)
        }
    }

    private static func ping(
        _ target: ProbeTargets.Target, _ targets: ProbeTargets, count: Int, pauseMs: UInt64
    ) async -> PingResult {
        var result = PingResult(name: target.name, address: target.address)
        do {
            let probe = try await targets.follow(target)
            result.name = probe.peer.name
            result.handshakeMs = PingResult.ms(probe.openedAfterUs)
            var times: [UInt64] = []
            for number in 0..<count {
                if number > 0 { try? await Task.sleep(for: .milliseconds(pauseMs)) }
                if Task.isCancelled { break }
                result.sent += 1
                do throws(MessageError) {
                    times.append(try await probe.ask(.ping, waitMs: 2_000).afterUs)
                } catch {
                    result.lost += 1
                    result.problem = "\(error)"
                }
            }
            result.take(times.sorted())
            await probe.close()
        } catch {
            // Nobody was there to take them.
            result.lost += count - result.sent
            result.sent = count
            result.problem = (error as? TransportError)?.reason ?? "\(error)"
        }
        return result
    }

    private func matrix(_ session: ClientSession) async throws {
        let report = try await session.run { client in
            let reached = await client.fromNodes { client, node throws(ClientError) in
                try await client.reach(from: node, waitMs: 1_000)
            }
            return ReachReport(client.cluster, reached)
        }
        format.print(report, lines: report.lines)
        if !report.problems.isEmpty { throw ExitCode(CommandExit.failure) }
    }
}

/// How a node has answered.
struct PingResult: Encodable, Sendable {
    var name: String
    let address: String
    var handshakeMs: Double?
    var sent = 0
    var lost = 0
    var minMs: Double?
    var medianMs: Double?
    var p99Ms: Double?
    var maxMs: Double?
    var problem: String?

    init(name: String, address: String) {
        self.name = name
        self.address = address
    }

    static func ms(_ us: UInt64) -> Double { Double(us) / 1_000 }

    mutating func take(_ sorted: [UInt64]) {
        guard let first = sorted.first, let last = sorted.last else { return }
        minMs = Self.ms(first)
        medianMs = Self.ms(sorted[sorted.count / 2])
        p99Ms = Self.ms(sorted[min(sorted.count - 1, sorted.count * 99 / 100)])
        maxMs = Self.ms(last)
    }

    static func lines(_ results: [PingResult]) -> [String] {
        var table = TextTable([
            .init("NODE"), .init("ADDRESS"), .init("HANDSHAKE", right: true), .init("MIN", right: true),
            .init("MEDIAN", right: true), .init("P99", right: true), .init("MAX", right: true),
            .init("LOST", right: true),
        ])
        for result in results {
            let times = [result.handshakeMs, result.minMs, result.medianMs, result.p99Ms, result.maxMs]
            table.add(
                [result.name, result.address] + times.map { $0.map { Text.time(ms: $0) } ?? "-" } + [
                    "\(result.lost) of \(result.sent)"
                ])
        }
        let problems = results.compactMap { result in result.problem.map { "problem: \(result.name): \($0)" } }
        return table.lines + (problems.isEmpty ? [] : [""] + problems)
    }

}
