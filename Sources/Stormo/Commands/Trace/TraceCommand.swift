import ArgumentParser
import CommandKit
import Settings
import StormoClient
import Wire
import WireProbe
import WireTransport

/// `stormo trace`: where the time of a request went.
struct TraceCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "trace", abstract: "Show where the time of a request went, or which requests were slow.",
        discussion: """
            Without an id it lists the slow requests of late, the slowest first (node.slow-request says what is slow). With one it shows every \
            part of the request as a line: gateway, nodes, replicas, disks, and the agents that went on with it.

            A request is recorded when it was slow, or when its `traceparent` header asks for it (its last two digits are 01). \
            Answers of gateways have a `traceparent` too.

              stormo trace
              stormo trace 4bf92f3577b34da6a3ce929d0e0e4736
            """)

    @Argument(help: "The trace's id, 32 hexadecimal digits, or a whole traceparent.") var id: String?
    @Option(help: "Slow requests that are listed.") var limit = 20
    @OptionGroup var flags: ClientFlags
    @OptionGroup var format: OutputOptions

    func validate() throws { guard limit > 0 else { throw ValidationError("--limit is at least 1") } }

    func run() async throws {
        let trace = try id.map { text in
            guard let trace = TraceID(text.lowercased()) ?? TraceContext(traceparent: text.lowercased())?.trace else {
                throw ValidationError("a trace's id has 32 hexadecimal digits, not all 0")
            }
            return trace
        }
        let session = try ClientSession(flags, name: "trace")
        let (spans, topics, silent) = try await session.run { client in
            let spans = SideTask {
                await client.fromNodes { client, node throws(ClientError) in
                    try await client.spans(of: trace ?? .none, at: node)
                }
            }
            let topics = SideTask { try? await client.topics() }
            let found = await spans.value
            let known = await topics.value ?? []
            let silent = client.cluster?.ringMembers.filter { found[$0.id] == nil }.map(\.name).sorted() ?? []
            return (found.values.flatMap(\.self), known, silent)
        }
        if !silent.isEmpty {
            Console.error(
                "note: \(silent.joined(separator: " and ")) \(silent.count == 1 ? "does" : "do") not answer: what only they have recorded is missing"
            )
        }
        let names = TopicNames(topics)
        let columns = Terminal.columns(of: 1)
        guard let trace else {
            let slow = SlowRequests(spans, names, limit: limit)
            return format.print(slow.requests, items: slow.requests, lines: slow.lines(columns: columns))
        }
        guard !spans.isEmpty else {
            throw MessageError(
                "no node has recorded trace \(trace): it was fast and not to be recorded, or it is too long ago")
        }
        let waterfall = Waterfall(spans, names)
        format.print(
            waterfall.rows, items: waterfall.rows,
            lines: waterfall.lines(columns: columns ?? 160))
    }
}

/// The slow requests of all nodes.
struct SlowRequests: Sendable {
    /// One request.
    struct Request: Encodable, Sendable {
        let time: String
        let tookMs: Double
        /// The process that measured it.
        let node: String
        /// The nodes that this process asked, as far as that was recorded.
        let asked: [String]
        let request: String
        let detail: String
        let trace: String
    }

    /// The slowest first.
    let requests: [Request]
    /// How many more there are.
    let more: Int

    /// One for each trace: what its replicas took is a part of it.
    init(_ spans: [Span], _ names: TopicNames, limit: Int) {
        let traces = Dictionary(grouping: spans, by: \.trace)
        let longest = traces.values.compactMap { spans in
            spans.max { ($0.durationUs, $1.startUs, $0.id) < ($1.durationUs, $0.startUs, $1.id) }
        }
        let sorted = longest.sorted { ($1.durationUs, $0.startUs, $0.id) < ($0.durationUs, $1.startUs, $1.id) }
        more = max(0, sorted.count - limit)
        requests = sorted.prefix(max(0, limit)).map { span in
            Request(
                time: Timestamp.rfc3339(milliseconds: span.startUs / 1_000), tookMs: PingResult.ms(span.durationUs),
                node: span.place, asked: Self.asked(by: span.place, in: traces[span.trace] ?? []), request: span.name,
                detail: names.resolved(span.detail), trace: "\(span.trace)")
        }
    }

    /// A span of a request to nodes is named `writeRequest → n1, n2`.
    private static func asked(by place: String, in spans: [Span]) -> [String] {
        let targets = spans.filter { $0.place == place }.flatMap { span in
            span.name.split(separator: " → ", maxSplits: 1).dropFirst().flatMap { $0.split(separator: ", ") }
        }
        return Set(targets.map(String.init)).sorted()
    }

    /// A line for each, in so many columns of a terminal as far as that is possible.
    func lines(columns: Int?) -> [String] {
        guard !requests.isEmpty else { return ["no request was slow of late"] }
        var table = TextTable([
            .init("TIME"), .init("TOOK", right: true), .init("REQUEST"), .init("TRACE"),
            .init("NODE", isOptional: true), .init("ABOUT", isOptional: true),
        ])
        for request in requests {
            table.add([
                // Nodes keep them for hours, not for days.
                String(request.time.dropFirst(11).prefix(8)), Text.time(ms: request.tookMs), request.request,
                request.trace,
                request.node + (request.asked.isEmpty ? "" : " → " + request.asked.joined(separator: ", ")),
                String(request.detail.prefix(80)),
            ])
        }
        return table.lines(within: columns) + (more > 0 ? ["", "\(more) more: --limit \(requests.count + more)"] : [])
    }
}
