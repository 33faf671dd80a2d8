public import Wire

/// The trace that the present task works for.
///
/// What a client asks within ``with(_:_:)`` belongs to the trace: the nodes record their part when it is sampled or slow.
/// Records that are published there carry it in a header, and the handler of a `GroupConsumer` runs in the trace of its record.
public enum Tracing {
    /// The header of records that has the trace, as in HTTP.
    public static let header = "traceparent"

    @TaskLocal static var current: TraceContext?

    /// The trace of the present task; nil when there is none.
    public static var context: TraceContext? { current }

    /// Runs `work` as a part of a trace.
    public static func with<Result, Failure: Error>(
        _ context: TraceContext?, _ work: () async throws(Failure) -> Result
    ) async throws(Failure) -> Result {
        guard let context else { return try await work() }
        let result: Swift.Result<Result, Failure> = await $current.withValue(context) {
            do throws(Failure) { return .success(try await work()) } catch { return .failure(error) }
        }
        return try result.get()
    }
}

extension Record {
    /// The trace in which it was published; nil when nobody records that.
    public var trace: TraceContext? {
        headers.first { $0.name == Tracing.header }.flatMap {
            TraceContext(traceparent: String(decoding: $0.value, as: UTF8.self))
        }
    }

    /// The same with a sampled trace, unless the record has one of its own or no room for it. Room for one more header remains,
    /// which a retry or a transaction may need.
    package func traced(_ context: TraceContext?) -> Record {
        guard let context, context.isSampled, headers.count + 1 < WireLimits.recordHeadersMax,
            encodedCount + Self.tracedBytesSpare <= WireLimits.recordBytesMax,
            !headers.contains(where: { $0.name == Tracing.header })
        else { return self }
        var record = self
        record.headers.append(.init(name: Tracing.header, value: Array(context.traceparent.utf8)))
        return record
    }

    /// Covers the trace's header and the further one.
    private static let tracedBytesSpare = 256
}

extension [PositionedRecord] {
    /// Parts in order: records without a trace together, each one with a trace alone.
    var byTrace: [(context: TraceContext?, records: [PositionedRecord])] {
        guard contains(where: { !$0.record.headers.isEmpty }) else { return [(nil, self)] }
        var parts: [(context: TraceContext?, records: [PositionedRecord])] = []
        for record in self {
            let context = record.record.trace
            if context == nil, let last = parts.indices.last, parts[last].context == nil {
                parts[last].records.append(record)
            } else {
                parts.append((context, [record]))
            }
        }
        return parts
    }
}
