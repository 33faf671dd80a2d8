import NIOCore
import Synchronization

/// One stream while it is outside its audience.
protocol StreamReader<Place>: SendableMetatype {
    associatedtype Place

    /// Sends the first words.
    mutating func open() async throws
    /// Returns true once the stream is in the audience, and false if it has ended.
    mutating func catchUp() async throws -> Bool
    /// Takes over from the audience, and returns when the client has read what it was sent.
    mutating func resume(at place: Place) async throws
}

/// Runs a stream's reader in a task of its own each time. A task keeps the memory of its deepest call until it ends, and the
/// stream's task lasts for hours.
final class OwnReader<Reader: StreamReader>: @unchecked Sendable where Reader.Place: Sendable {
    // Unchecked: the stream's task waits for each run.
    private var reader: Reader

    init(_ reader: Reader) { self.reader = reader }

    /// Opens the stream, or resumes it at a place, and catches up. Returns false if the stream has ended.
    fileprivate func run(from place: Reader.Place?) async throws -> Bool {
        try await withThrowingTaskGroup(of: Bool.self) { group in
            group.addTask { [self] in
                if let place { try await reader.resume(at: place) } else { try await reader.open() }
                return try await reader.catchUp()
            }
            return try await group.next() ?? false
        }
    }
}

/// The connections that follow one source, of any kind. It writes what the source's ``Audience`` decides, and hands each stream between
/// the audience and its own reader (docs/internals/gateway.md).
final class LiveStreams<Rules: Audience<StreamSink>>: Sendable {
    private struct State {
        var audience: Rules
        var streams: Set<StreamSink> = []
        var released: [StreamSink: Rules.Place] = [:]
        var isEnded = false
    }

    private let state: Mutex<State>
    /// Nil if the source counts its events itself.
    private let metrics: GatewayMetrics?

    init(_ audience: Rules, countingIn metrics: GatewayMetrics?) {
        state = Mutex(State(audience: audience))
        self.metrics = metrics
    }

    func withAudience<Result: Sendable>(_ body: (inout Rules) -> Result) -> Result {
        state.withLock { body(&$0.audience) }
    }

    /// Ends all streams, also those that come later.
    func end() {
        let streams = state.withLock { state in
            state.isEnded = true
            return state.streams
        }
        for sink in streams { sink.end() }
    }

    /// Runs one stream to its end. Its task sleeps while the stream is in the audience.
    func serve(_ sink: StreamSink, by reader: OwnReader<some StreamReader<Rules.Place>>) async throws {
        state.withLock { state in
            if state.isEnded { sink.end() } else { state.streams.insert(sink) }
        }
        defer {
            sink.end()
            state.withLock { state in
                state.streams.remove(sink)
                state.released[sink] = nil
                _ = state.audience.release(sink)
            }
        }
        try await withTaskCancellationHandler {
            var isMember = try await reader.run(from: nil)
            while isMember, let place = await waitForRelease(of: sink) { isMember = try await reader.run(from: place) }
        } onCancel: {
            sink.end()
        }
    }

    private func waitForRelease(of sink: StreamSink) async -> Rules.Place? {
        while !sink.isEnded {
            if let place = state.withLock({ $0.released.removeValue(forKey: sink) }) { return place }
            await sink.wait()
        }
        return nil
    }

    /// Like `deliver`, it must not run beside another delivery.
    func keepAlive() async { await deliver { AudienceOutputs(deliveries: $0.keepAlives) } }

    /// Advances the audience, and writes the result. The audience does not advance meanwhile, so a member that stops reading here
    /// stands at its place.
    func deliver(_ advance: (inout Rules) -> AudienceOutputs<StreamSink, Rules.Place>) async {
        let outputs = state.withLock { advance(&$0.audience) }
        guard !outputs.deliveries.isEmpty || !outputs.released.isEmpty else { return }
        let lost = await StreamAccess.findLost(among: Self.accesses(of: outputs.deliveries))
        var writes: [(sink: StreamSink, chunk: StreamChunk)] = []
        for (text, members) in outputs.deliveries {
            let chunk = StreamChunk(text.bytes)
            for sink in members {
                if !lost.isEmpty, let access = sink.writer.access, lost.contains(access) {
                    sink.writer.channel.close(promise: nil)
                    sink.end()
                } else {
                    writes.append((sink, chunk))
                }
            }
            metrics?.count(.streamEvents, by: UInt64(text.events * members.count))
        }
        let blocked = await StreamSink.write(writes)
        guard !blocked.isEmpty || !outputs.released.isEmpty else { return }
        let released = state.withLock { state in
            let released =
                outputs.released + blocked.compactMap { sink in state.audience.release(sink).map { (sink, $0) } }
            for (sink, place) in released where state.streams.contains(sink) { state.released[sink] = place }
            return released.map(\.0)
        }
        for sink in released { sink.wake() }
    }

    private static func accesses(of deliveries: [(text: StreamText, members: [StreamSink])]) -> [StreamAccess] {
        var accesses: Set<StreamAccess> = []
        var last: StreamAccess?
        for delivery in deliveries {
            for case let access? in delivery.members.lazy.map(\.writer.access) where access !== last {
                accesses.insert(access)
                last = access
            }
        }
        return Array(accesses)
    }
}
