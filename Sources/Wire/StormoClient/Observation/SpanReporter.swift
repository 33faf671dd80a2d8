import Synchronization
import Wire
import WireTransport

/// Keeps this process's own parts of traces until a node takes them: nodes can be asked for a trace, clients cannot.
final class SpanReporter: Sendable {
    /// Spans that wait for a node; further ones are dropped.
    private static let waitingMax = 2_000
    /// What took longer is reported although nobody wants the trace recorded, in microseconds.
    static let slowUs: UInt64 = 200_000

    /// Operations a second whose parts are recorded, when everybody asks for that.
    private static let recordedPerSecond = 100

    private let waiting = Mutex<[Span]>([])
    private let wake = Mutex<(@Sendable () -> Void)?>(nil)
    private let budget = Mutex((bucket: TokenBucket(perSecond: recordedPerSecond), skipped: UInt64(0)))

    /// Operations that should have been recorded, and were too many.
    var skipped: UInt64 { budget.withLock { $0.skipped } }

    /// Whether one more operation may be recorded.
    fileprivate func admits() -> Bool {
        budget.withLock { budget in
            let isAdmitted = budget.bucket.take(nowMs: Int64(SystemClock.monotonicMs)) == nil
            if !isAdmitted { budget.skipped += 1 }
            return isAdmitted
        }
    }

    /// Keeps a span when it is sampled or slow. Most are neither, and are not even put together: that costs more than the
    /// rest of the trace.
    func add(_ span: @autoclosure () -> Span, durationUs: UInt64, isSampled: Bool) {
        guard isSampled || durationUs >= Self.slowUs else { return }
        let span = span()
        let isFirst = waiting.withLock { waiting in
            if waiting.count < Self.waitingMax { waiting.append(span) }
            return waiting.count == 1
        }
        if isFirst { wake.withLock(\.self)?() }
    }

    /// Calls `wake`, on any thread, when something waits where nothing did.
    func whenWaiting(_ wake: @escaping @Sendable () -> Void) { self.wake.withLock { $0 = wake } }

    /// Hands over what waits.
    func take() -> [Span] {
        waiting.withLock { waiting in
            defer { waiting = [] }
            return waiting
        }
    }
}

/// An operation of a traced task, from its beginning.
struct TracedOperation: Sendable {
    /// What the frame to the node carries.
    let context: TraceContext
    private let parent: UInt64
    private let startNs = SystemClock.monotonicNs
    private let reporter: SpanReporter
    private let place: String
    // Nearly all operations ask one node, and allocate no array.
    private var firstAsked: String?
    private var othersAsked: [String] = []

    /// A part of the present task's trace, or of the one given; nil without any.
    init?(_ reporter: SpanReporter, place: String, in context: TraceContext? = Tracing.current) {
        guard let context else { return nil }
        self.reporter = reporter
        self.place = place
        parent = context.span
        self.context = TraceContext(
            trace: context.trace, span: TraceNumbers.next(), isSampled: context.isSampled && reporter.admits())
    }

    /// Records that the request was sent to a node. A node that stands still records nothing, so this span must name it.
    mutating func addAsked(_ node: String) {
        if firstAsked == nil {
            firstAsked = node
        } else if firstAsked != node, !othersAsked.contains(node) {
            othersAsked.append(node)
        }
    }

    private var asked: String { firstAsked.map { " → " + ([$0] + othersAsked).joined(separator: ", ") } ?? "" }

    /// It has ended.
    func end(_ message: Message, _ result: Result<Message, ClientError>) {
        let durationUs = (SystemClock.monotonicNs - startNs) / 1_000
        func detail() -> String { if case .failure(let error) = result { "\(error)" } else { "" } }
        reporter.add(
            Span(
                trace: context.trace, id: context.span, parent: parent, startUs: SystemClock.wallUs - durationUs,
                durationUs: durationUs, place: place, name: "\(message.type)\(asked)", detail: detail()),
            durationUs: durationUs, isSampled: context.isSampled)
    }
}
