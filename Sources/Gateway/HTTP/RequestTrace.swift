import HTTPTypes
import StormoClient
import Wire
import WireTransport

/// The part of one HTTP request in a trace. Every request has one, so that a slow one can be looked up by the `traceparent` of
/// its answer; it is recorded when the caller asks for it, or when it was slow.
struct RequestTrace: Sendable {
    /// The trace, with this request as its span.
    let context: TraceContext
    /// Whether the request has brought a trace.
    let isGiven: Bool
    private let parent: UInt64
    private let startUs = SystemClock.wallUs
    private let startNs = SystemClock.monotonicNs

    /// Goes on with the trace of a `traceparent` header, or begins one when that is missing or none.
    init(_ header: String?) {
        let given = header.flatMap { TraceContext(traceparent: $0) }
        isGiven = given != nil
        parent = given?.span ?? 0
        let span = TraceNumbers.next()
        context =
            given?.passed(by: span)
            ?? TraceContext(
                trace: TraceID(high: TraceNumbers.next(), low: TraceNumbers.next()), span: span,
                isSampled: false)
    }

    /// Reports the request once the head of its response is there, and returns its whole duration in microseconds.
    ///
    /// The span leaves out the time that the client chose to wait, because nodes list every long span as slow.
    func end(
        _ record: RequestRecord, _ status: HTTPResponse.Status, waitedUs: UInt64, place: String, _ client: StormoClient
    ) -> UInt64 {
        let durationUs = (SystemClock.monotonicNs - startNs) / 1_000
        let waitedUs = min(durationUs, max(waitedUs, Self.waitUs(in: record.query)))
        client.report(
            Span(
                trace: context.trace, id: context.span, parent: parent, startUs: startUs + waitedUs,
                durationUs: durationUs - waitedUs, place: place, name: "\(record.method) \(record.path)",
                detail: waitedUs < 1_000 ? "\(status.code)" : "\(status.code) after waiting \(waitedUs / 1_000) ms"),
            durationUs: durationUs - waitedUs, isSampled: context.isSampled)
        return durationUs
    }

    /// The wait that a query asks for, for the handlers that do not measure theirs.
    private static func waitUs(in query: Substring) -> UInt64 {
        guard !query.isEmpty, query.contains("wait_ms="), let text = (try? Query(query))?["wait_ms"] else { return 0 }
        return UInt32(text).map { UInt64($0) * 1_000 } ?? 0
    }
}
