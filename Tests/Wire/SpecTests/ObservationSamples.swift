import Wire

/// The values of the vectors of the group *Observation*, put together a second time.
enum ObservationSamples {
    static let trace = TraceID(high: 0x0AF7_6519_16CD_43DD, low: 0x8448_EB21_1C80_319C)

    static let messages: [(name: String, message: Message)] = [
        ("ping", .ping), ("pong", .pong), ("reachRequest", .reachRequest(ReachRequest(waitMs: 1_000))),
        (
            "reach",
            .reach(
                Reach(peers: [
                    .init(node: Samples.two, roundTripUs: 210, failure: nil),
                    .init(node: Samples.three, roundTripUs: nil, failure: "connection refused"),
                ]))
        ),
        ("aboutRequest", .aboutRequest),
        (
            "about",
            .about(
                About(
                    version: "0.2.0", startedMs: Samples.milliseconds,
                    settings: [.init(name: "node.zone", value: "a")]))
        ),
        ("eventsRequest", .eventsRequest(EventsRequest(after: 7))),
        (
            "events",
            .events(
                Events(events: [
                    .init(number: 8, timeMs: Samples.milliseconds + 123, level: .warning, text: "n3 is dead"),
                    .init(number: 9, timeMs: Samples.milliseconds + 124, level: .audit, text: "laptop taps this node"),
                ]))
        ),
        ("historyRequest", .historyRequest(HistoryRequest(afterMs: Samples.milliseconds))),
        (
            "history",
            .history(
                History(
                    intervalMs: 10_000, series: ["reads", "writes"],
                    samples: [.init(timeMs: Samples.milliseconds + 10_000, values: [120, 7])]))
        ),
        (
            "tapRequest",
            .tapRequest(
                TapRequest(
                    filter: TapFilter(
                        types: [34, 35], peer: "gateway-1", key: Array("drone:*".utf8),
                        topic: TopicID(0x00C0_FFEE_00C0_FFEE), topicName: "drone.telemetry", bytesMin: 100,
                        slowerUs: 50_000, snapBytes: 256), waitMs: 1_000))
        ),
        ("tapRequest further on", .tapRequest(TapRequest(filter: nil, waitMs: 60_000))),
        (
            "tapped",
            .tapped(
                Tapped(
                    frames: [
                        frame(0, .received, latencyUs: nil, byteCount: 32, [0, 255]),
                        frame(50_000, .sent, latencyUs: 50_000, byteCount: 33, []),
                    ], skipped: 3, dropped: 4))
        ),
        ("countRequest", .countRequest(CountRequest(entries: 10))),
        (
            "counts",
            .counts(
                Counts(
                    elapsedMs: 1_000, skipped: 2,
                    counts: [
                        .init(kind: .type, name: Array("34".utf8), frames: 70, bytes: 7_000, error: 0),
                        .init(kind: .key, name: Array("drone/7".utf8), frames: 60, bytes: 6_000, error: 5),
                    ]))
        ),
        ("traceRequest", .traceRequest(TraceRequest(trace: trace))),
        (
            "spans",
            .spans(
                Spans(spans: [
                    Span(
                        trace: trace, id: 2, parent: 1, startUs: Samples.milliseconds * 1_000 + 123_456,
                        durationUs: 950, place: "n1", name: "writeRequest", detail: "drone/7")
                ]))
        ),
        (
            "writeRequest of a trace",
            .writeRequest(
                WriteRequest(key: Key("drone/7"), consistency: .quorum, change: .delete(condition: .none)))
        ),
    ]

    private static func frame(
        _ afterUs: UInt64, _ direction: Tapped.Direction, latencyUs: UInt32?, byteCount: UInt32, _ bytes: [UInt8]
    ) -> Tapped.Frame {
        Tapped.Frame(
            timeUs: Samples.milliseconds * 1_000 + 123_456 + afterUs, direction: direction, connection: 5,
            peer: "gateway-1", address: "10.0.0.9:51000", latencyUs: latencyUs, byteCount: byteCount, bytes: bytes)
    }
}
