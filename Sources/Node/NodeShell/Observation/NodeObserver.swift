import Certificates
import Logging
import NodeCore
import NodeStorage
import Wire
import WireTransport

/// Watches a node at work, for those who operate it: latencies, slow requests and traces, events, the last hour, and the
/// frames themselves. It changes nothing of what the node does. Confined to the event loop.
final class NodeObserver {
    /// Those who look at frames.
    let taps: TapHub
    private let name: String
    private let about: About
    private let credentials: Credentials
    private let logger: Logger
    private var requests: RequestTracker
    private var spans: SpanStore
    private var events: EventLog
    private var history: StatisticsHistory
    private var delays = RecentDelays()
    private var directory: DataDirectoryWatch
    private var audits = PendingAudits()
    /// The administrative request that has just arrived, until the core or the driver takes it.
    private var arrived: PendingAudits.Entry?
    private var pings = PeerPings()
    private var acknowledgements = AppendAcknowledgements()
    private var appends = TracedAppends()
    /// The request that the core works for at the moment.
    private var current: RequestTracker.Key?
    /// The requests that the present batch may write for. Its entries share a sync.
    private var writers: [RequestTracker.Key] = []
    /// When the core's step began, and when it ended, in nanoseconds.
    private var beganNs: UInt64 = 0
    private var outputsNs: UInt64 = 0

    init(of node: NodeConfiguration, logger: Logger, seed: UInt64) {
        let configuration = node.observation
        name = node.name
        credentials = node.credentials
        directory = DataDirectoryWatch(directory: node.storage.directory)
        self.logger = logger
        about = About(
            version: configuration.version, startedMs: SystemClock.wallMs,
            settings: configuration.settings.map { .init(name: $0.name, value: $0.value) })
        taps = TapHub(percent: configuration.tapPercent)
        requests = RequestTracker(
            slowMs: configuration.slowRequestMs, tracesPerSecond: configuration.tracesPerSecond, seed: seed)
        spans = SpanStore(max: configuration.spansMax)
        events = EventLog(max: configuration.eventsMax)
        history = StatisticsHistory(nowMs: SystemClock.monotonicMs)
    }

    // MARK: The log

    /// Writes a line into the log, and keeps it as an event; `event` is what may be read of it over the network.
    func note(_ level: Events.Level, _ text: String, event: String? = nil) {
        events.add(level, event ?? text, atMs: SystemClock.wallMs)
        switch level {
        case .info: logger.info("\(text)")
        case .warning: logger.warning("\(text)")
        case .error: logger.error("\(text)")
        case .audit: logger.notice("audit: \(text)")
        }
    }

    /// Starts the audit of a client's request, if it is administrative. The audit line follows with the response; the process's log
    /// has the request at once, in case the node is killed before that.
    func audit(_ message: Message, from connection: Connection, _ name: (NodeID) -> String) {
        arrived = AdministrativeRequest.of(message, by: connection.peer.role, name).flatMap {
            let entry = PendingAudits.Entry(client: connection.auditName, request: $0)
            return audits.isNews(entry) ? entry : nil
        }
        if let arrived { logger.info("\(arrived.announcement)") }
    }

    /// Completes the audit of a request that the driver answers without the core, and returns the response.
    func audited(_ response: Message) -> Message {
        if let entry = arrived.take() { note(.audit, entry.line(for: response)) }
        return response
    }

    // MARK: What goes in and out of the core

    /// The core is about to handle a request.
    func begin(_ channel: ChannelID, _ peer: NodeID, _ frame: Frame) {
        let nowNs = SystemClock.monotonicNs
        beganNs = nowNs
        let key = RequestTracker.Key(channel: channel, request: frame.header.requestID)
        current = key
        if let entry = arrived.take(), let line = audits.add(entry, as: key) { note(.audit, line) }
        requests.begin(key, frame.header, frame.message, atNs: nowNs)
        switch frame.message {
        case .append(let append):
            if let context = frame.header.trace {
                appends.begin(append.partition, from: peer, context, atNs: nowNs)
            }
        case .appended(let appended): acknowledgements.add(appended, from: peer, atNs: nowNs)
        default: break
        }
    }

    /// The core is about to handle an answer to a question that it has asked for `client`.
    func begin(
        answerOf node: NodeID, _ request: RequestID, for client: (channel: ChannelID, request: RequestID)?
    ) {
        guard let client else { return }
        let key = RequestTracker.Key(channel: client.channel, request: client.request)
        current = key
        beganNs = SystemClock.monotonicNs
        requests.answered(by: node, request, for: key, atNs: beganNs)
    }

    /// The core is about to handle a batch of requests.
    func begin(requests frames: [Frame], on channel: ChannelID, from connection: Connection) {
        beganNs = SystemClock.monotonicNs
        for frame in frames {
            let key = RequestTracker.Key(channel: channel, request: frame.header.requestID)
            if connection.purpose == .client, case .key(let subject) = RequestSubject(frame.message), subject.isSystem {
                audit(frame.message, from: connection, \.description)
                if let entry = arrived.take(), let line = audits.add(entry, as: key) { note(.audit, line) }
            }
            requests.begin(key, frame.header, frame.message, atNs: beganNs)
            if frame.header.type != .readRequest, frame.header.type != .replicaRead { writers.append(key) }
        }
    }

    /// The core is about to handle a batch of answers.
    func begin(answers frames: [Frame], of node: NodeID, _ core: inout Node) {
        beganNs = SystemClock.monotonicNs
        for index in frames.indices {
            let header = frames[index].header
            guard let client = core.client(of: header.requestID) else { continue }
            let key = RequestTracker.Key(channel: client.channel, request: client.request)
            requests.answered(by: node, header.requestID, for: key, atNs: beganNs)
            if header.type == .promise || frames.count == 1 { writers.append(key) }
        }
    }

    /// The core has handled it, and has written entries up to this one.
    func wrote(upTo entry: JournalSequence) {
        if let current { requests.wrote(current, upTo: entry, atNs: beganNs) }
        for writer in writers { requests.wrote(writer, upTo: entry, atNs: beganNs) }
    }

    /// The calls of `sending` and `replying` that follow are of this moment.
    func beginOutputs() { outputsNs = SystemClock.monotonicNs }

    /// Nothing more follows from it.
    func end() {
        current = nil
        writers.removeAll(keepingCapacity: true)
    }

    /// The core asks another node; `client` is the request for which. Returns the trace that the frame belongs to.
    func sending(
        _ message: Message, to node: NodeID, _ request: RequestID,
        for client: (channel: ChannelID, request: RequestID)?
    ) -> TraceContext? {
        if let client {
            let key = RequestTracker.Key(channel: client.channel, request: client.request)
            return requests.ask(node, request, message.type, for: key, atNs: outputsNs)
        }
        switch message {
        case .append: return current.flatMap { requests.sampledContext(of: $0) }
        case .appended(let appended):
            if let append = appends.end(appended.partition, to: node) { record(append, appended) }
            return nil
        default: return nil
        }
    }

    /// The core answers a request.
    func replying(_ message: Message, to channel: ChannelID, _ request: RequestID, names: (NodeID) -> String) {
        let key = RequestTracker.Key(channel: channel, request: request)
        if let line = audits.finish(key, with: message) { note(.audit, line) }
        guard let record = requests.end(key, atNs: outputsNs) else { return }
        let maker = SpanMaker(place: name)
        var found = maker.spans(of: record, answer: message, names: names)
        if case .partition(let partition) = record.subject, case .produced(let produced) = message {
            let end = produced.baseOffset + UInt64(record.records)
            let followers = acknowledgements.nodes(for: partition, upTo: end, sinceNs: record.startNs)
            found += maker.spans(of: record, followers: followers, names: names)
        }
        spans.add(found, isSlow: record.isSlow)
    }

    private func record(_ append: TracedAppends.Entry, _ appended: Appended) {
        guard append.context.isSampled else { return }
        let nowNs = SystemClock.monotonicNs
        let span = SpanMaker(place: name).span(
            append.context.trace, id: append.context.span ^ appended.partition.topic.rawValue ^ nowNs,
            parent: append.context.span, append.startNs...max(append.startNs, nowNs), "append",
            "partition \(appended.partition.index), on its disk up to offset \(appended.end)")
        spans.add([span], isSlow: false)
    }

    /// The journal has everything up to an entry.
    func durable(_ entry: JournalSequence) { requests.durable(entry, atNs: SystemClock.monotonicNs) }

    /// A connection has ended.
    func forget(_ channel: ChannelID) {
        requests.forget(channel)
        for line in audits.abandon(channel) { note(.audit, line) }
    }

    // MARK: Questions

    /// Answers a question about the node. False when it is none.
    func answer(_ frame: Frame, on connection: Connection, _ statistics: () -> NodeStatistics) -> Bool {
        let request = frame.header.requestID
        let answer: Message
        switch frame.message {
        case .statsRequest: answer = .stats(statistics())
        case .ping: answer = .pong
        case .aboutRequest:
            var about = about
            if let serialNumber = credentials.current.tls?.certificate.serialNumber {
                about.settings.append(.init(name: CertificateList.serialSetting, value: serialNumber))
            }
            answer = .about(about)
        case .eventsRequest(let wanted): answer = .events(events.after(wanted.after))
        case .historyRequest(let wanted): answer = .history(history.after(wanted.afterMs))
        case .traceRequest(let wanted): answer = .spans(spans.spans(of: wanted.trace))
        case .spans(let given):
            spans.add(ofClients: given.spans, slowUs: requests.slowUs)
            return true
        case .tapRequest, .countRequest:
            let notice = taps.receive(frame.message, request, on: connection, nowMs: SystemClock.monotonicMs)
            if let notice {
                let client = "\(connection.auditName) "
                note(.audit, client + notice.text, event: client + notice.textWithoutKey)
            }
            return true
        default: return false
        }
        connection.send(answer, requestID: request, answer: true)
        return true
    }

    /// Pings the nodes behind `connections` for a client; `unreached` are the others.
    func ping(
        _ connections: [NodeID: Connection], unreached: [Reach.Peer], waitMs: UInt32,
        _ answer: @escaping (Reach) -> Void
    ) {
        let id = pings.begin(
            unreached: unreached, asked: Array(connections.keys), waitMs: waitMs, nowMs: SystemClock.monotonicMs,
            nowNs: SystemClock.monotonicNs, answer)
        for connection in connections.values {
            connection.send(.ping, requestID: Node.foreignRequest(id), answer: false)
            connection.flush()
        }
    }

    /// A node has answered a ping.
    func ponged(_ node: NodeID, _ request: RequestID) {
        pings.answered(by: node, Node.number(ofForeign: request), nowNs: SystemClock.monotonicNs)
    }

    /// Whether a client waits for something that a tick delivers, or pauses are being measured.
    var needsTicks: Bool { taps.hasViewers || pings.isWaiting || delays.isAlert }

    /// The event loop sleeps on purpose until its next tick.
    func expectTick(atMs: UInt64) { delays.expectTick(atMs: atMs) }

    /// Time has passed. Returns the connections that were written to.
    func tick(_ statistics: () -> NodeStatistics, _ counters: () -> CounterTable<CoreCounter>) -> [Connection] {
        let nowMs = SystemClock.monotonicMs
        if delays.tick(nowMs: nowMs) {
            sampleDelays(statistics, counters(), nowMs: nowMs)
            checkDirectory()
        }
        pings.tick(nowMs: nowMs)
        if history.isDue(nowMs: nowMs) {
            history.sample(requests.latencies, statistics(), nowMs: nowMs, wallMs: SystemClock.wallMs)
        }
        return taps.tick(nowMs: nowMs)
    }

    private func sampleDelays(_ statistics: () -> NodeStatistics, _ counters: CounterTable<CoreCounter>, nowMs: UInt64)
    {
        // `statistics` reads `delays`, which therefore must not be in the middle of a change.
        var sampled = delays
        sampled.sample(
            requests.latencies, inSyncChanges: counters[.inSyncChanges], noQuorum: counters[.noQuorum], nowMs: nowMs
        ) { statistics()[.partitionsLed] ?? 0 }
        delays = sampled
    }

    private func checkDirectory() {
        guard directory.check() else { return }
        let subject = "the data directory of \(name), \(directory.directory),"
        guard directory.isLost else { return note(.info, "\(subject) is in place again") }
        note(.error, "\(subject) was deleted, moved or replaced: a restart would not find what the node stores")
    }

    /// What it has counted itself.
    var statistics: [NodeStatistics.Item] {
        var items: [NodeStatistics.Item] = []
        for (kind, histogram) in zip(RequestKind.allCases, requests.latencies) {
            items += histogram.items(Statistic.requestDurationUs.name, label: "operation=\"\(kind.rawValue)\"")
        }
        items.append(Statistic.slowRequests.item(requests.slowRequests))
        items.append(Statistic.tracesSkipped.item(requests.tracesSkipped))
        items.append(Statistic.spansRecorded.item(spans.recorded))
        items.append(Statistic.dataDirectoryLost.item(directory.isLost ? 1 : 0))
        return items + delays.items(nowMs: SystemClock.monotonicMs)
    }
}
