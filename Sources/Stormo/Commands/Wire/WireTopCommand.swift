import ArgumentParser
import CommandKit
import Settings
import StormoClient
import Wire
import WireProbe
import WireTransport

/// `stormo wire top`: what a cluster is busy with.
struct WireTopCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "top", abstract: "Show the busiest keys, topics, messages and peers, live.",
        discussion: """
            Counts the frames of the nodes named, or of all; a frame between two nodes counts where it arrives. Runs until an interrupt; where there is no terminal, or with \
            --output, it prints one interval and ends.
            """)

    @Argument(help: "Names, ids or addresses of nodes.") var nodes: [String] = []
    @Option(help: "How often to renew the numbers.") var interval = "2s"
    @Option(help: "Lines of each table; by default as many as fit, at most 8.") var lines: Int?
    @OptionGroup var flags: ClientFlags
    @OptionGroup var format: OutputOptions

    func run() async throws {
        guard let pauseMs = Quantity.durationMs(interval, unit: "s"), (200...60_000).contains(pauseMs) else {
            throw ValidationError("--interval is a time from 200ms to 60s, as in 2s")
        }
        guard (1...100).contains(lines ?? 1) else { throw ValidationError("--lines is 1 to 100") }
        // Four tables, each with a heading and an empty line behind it.
        let fitting = Terminal.rows(of: 1).map { min(8, max(1, ($0 - 9) / 4)) } ?? 8
        let lines = lines ?? fitting
        let session = try ClientSession(flags, name: "wire")
        let targets = ProbeTargets(session)
        var probes: [RenewingProbe] = []
        for target in try await targets.find(nodes) {
            do { probes.append(try await targets.follow(target)) } catch {
                Console.error("note: \(target.name) is left out: \(error)")
            }
        }
        guard !probes.isEmpty else { throw MessageError("no node can be asked") }
        // Frames name topics by their ids.
        let names = TopicNames((try? await session.run { try await $0.topics() }) ?? [])
        _ = await Self.ask(&probes, lines)
        guard !probes.isEmpty else { throw MessageError("no node counts its frames") }
        let isLive = format.output == .table && Terminal.columns(of: 1) != nil
        repeat {
            try await Task.sleep(for: .milliseconds(pauseMs))
            let report = TopReport(await Self.ask(&probes, lines), names, lines: lines)
            guard !probes.isEmpty else { throw MessageError("no node answers any more") }
            if isLive {
                let text = report.lines(columns: Terminal.columns(of: 1) ?? Terminal.columnsUsual)
                guard Console.output.replaceScreen(with: Array((text.joined(separator: "\n") + "\n").utf8)) else {
                    return
                }
            } else {
                format.print(report, lines: report.lines(columns: 120))
            }
        } while isLive
    }

    /// Asks all nodes at the same time. One that fails is not asked again.
    private static func ask(_ probes: inout [RenewingProbe], _ lines: Int) async -> [Counts] {
        // Of each kind more than are shown: the nodes' lists are put together.
        let message = Message.countRequest(CountRequest(entries: UInt32(lines * 10)))
        let answers = await withTaskGroup(of: (Int, Counts?).self) { group in
            for (index, probe) in probes.enumerated() {
                group.addTask {
                    let answer = try? await probe.ask(message, waitMs: 3_000)
                    if case .error(let error)? = answer?.message {
                        Console.error("note: \(probe.peer.name) is left out: \(error.detail)")
                    }
                    guard case .counts(let counts)? = answer?.message else { return (index, nil) }
                    return (index, counts)
                }
            }
            var answers = [Counts?](repeating: nil, count: probes.count)
            for await (index, counts) in group { answers[index] = counts }
            return answers
        }
        probes = zip(probes, answers).filter { $1 != nil }.map(\.0)
        return answers.compactMap(\.self)
    }
}

/// The counts of all nodes together.
struct TopReport: Encodable, Sendable {
    /// Frames that have something in common.
    struct Entry: Encodable, Sendable {
        let name: String
        let framesPerSecond: Double
        let bytesPerSecond: Double
        /// By how much the rate may be too high.
        let errorPerSecond: Double
    }

    let keys: [Entry]
    let topics: [Entry]
    let messages: [Entry]
    let peers: [Entry]
    /// Part of its frames that a node has looked at, in percent: that of the busiest one.
    let seenPercent: Double

    init(_ counts: [Counts], _ topicNames: TopicNames, lines: Int) {
        func entries(_ kind: Counts.Kind, _ name: (String) -> String) -> [Entry] {
            var sums: [[UInt8]: (frames: Double, bytes: Double, error: Double)] = [:]
            for node in counts {
                // Where not all were looked at, the others are taken to be like them.
                let seconds = max(0.001, Double(node.elapsedMs) / 1_000) * Self.seen(node)
                for count in node.counts where count.kind == kind {
                    let sum = sums[count.name, default: (0, 0, 0)]
                    sums[count.name] = (
                        sum.frames + Double(count.frames) / seconds, sum.bytes + Double(count.bytes) / seconds,
                        sum.error + Double(count.error) / seconds
                    )
                }
            }
            return sums.sorted { ($1.value.frames, Key($0.key)) < ($0.value.frames, Key($1.key)) }.prefix(lines).map {
                Entry(
                    name: name(PrintedBytes.line($0.key)), framesPerSecond: $0.value.frames,
                    bytesPerSecond: $0.value.bytes, errorPerSecond: $0.value.error)
            }
        }
        keys = entries(.key) { $0 }
        topics = entries(.topic, topicNames.resolved)
        messages = entries(.type) { UInt16($0).flatMap { MessageType(rawValue: $0) }.map { "\($0)" } ?? $0 }
        peers = entries(.peer) { $0 }
        seenPercent = ((counts.map(Self.seen).min() ?? 1) * 1_000).rounded() / 10
    }

    /// The part of its frames that a node has looked at.
    private static func seen(_ node: Counts) -> Double {
        let frames = node.counts.filter { $0.kind == .type }.reduce(0) { $0 + $1.frames }
        return frames == 0 ? 1 : Double(frames) / Double(frames + node.skipped)
    }

    func lines(columns: Int) -> [String] {
        func table(_ title: String, _ entries: [Entry], _ what: String) -> [String] {
            guard !entries.isEmpty else { return [title + ": none", ""] }
            let nameMax = max(8, columns - 30)
            var table = TextTable([.init(title), .init(what, right: true), .init("BYTES/S", right: true)])
            for entry in entries {
                let name = entry.name.count > nameMax ? entry.name.prefix(nameMax - 1) + "…" : entry.name
                table.add([
                    name,
                    (entry.errorPerSecond > entry.framesPerSecond / 10 ? "≤ " : "")
                        + Text.grouped(entry.framesPerSecond),
                    Text.size(bytes: UInt64(entry.bytesPerSecond)),
                ])
            }
            return table.lines + [""]
        }
        var lines = table("KEY", keys, "REQUESTS/S") + table("TOPIC", topics, "REQUESTS/S")
        lines += table("MESSAGE", messages, "FRAMES/S") + table("PEER", peers, "FRAMES/S")
        if seenPercent < 99.95 {
            lines.append(
                "To spare themselves the nodes have looked at a part of their frames, at the least \(Text.fixed(seenPercent, digits: 1)) %: the rates are estimates."
            )
        } else {
            lines.removeLast()
        }
        return lines
    }
}
