import Claims
import JSON
import StormoClient
import Wire

/// Appends records to a topic. All attempts have one producer id, so a partition takes their batch once.
struct RecordAppend: RetriableWrite {
    /// With the header of a trace, more records than this might not fit into one batch.
    private static let tracedRecordsMax = 10_000

    let records: [Record]
    let topic: String
    private let call: Call
    private let services: GatewayServices

    init(_ given: [Record], to topic: String, _ call: Call, _ services: GatewayServices) {
        let trace = call.record.trace.context
        let traced = trace.isSampled && given.count <= Self.tracedRecordsMax ? given.map { $0.traced(trace) } : given
        records = services.recordKeys[topic].map { traced.map($0) } ?? traced
        (self.topic, self.call, self.services) = (topic, call, services)
    }

    var client: StormoClient { services.client }

    var needsNamedID: Bool { false }

    func perform(number: UInt64?) async -> PublishOutcome {
        guard let number else { return await client.publishEach(toExisting: topic, records) }
        return await client.publishOnce(topic, records, producerID: number)
    }

    func resume(_ resumption: Resumption, number: UInt64?) async -> PublishOutcome {
        guard let number else { preconditionFailure("only a request with a key is resumed") }
        return await client.publishAgain(
            topic, records, producerID: number, firstSentMs: resumption.since.time.milliseconds)
    }

    func performFirst(_ id: WriteID, name: UInt64) async -> PublishOutcome {
        await client.publish(topic, records, producerID: name, within: id.window)
    }

    func retry(_ id: WriteID, name: UInt64, _ resumption: Resumption?) async throws -> PublishOutcome {
        guard id.rank == nil || records.count == 1 else {
            throw Problem.invalidBody([
                FieldError(field: "records", detail: "the write id is that of one record, found \(records.count)")
            ])
        }
        let memory = try await services.context.memory.reservePage(for: call)
        defer { memory.release() }
        return try await client.retryPublish(topic, records, producerID: name, rank: id.rank, after: id.window)
    }

    var entries: [AttemptEntry] {
        let topicHash = XXH64.hash(Array(topic.utf8))
        return records.map { AttemptEntry($0, topicHash: topicHash) }
    }

    func results(of outcome: PublishOutcome) -> [AttemptResult] { outcome.fates.map { AttemptResult($0) } }

    func outcome(recalling results: [AttemptResult]) -> PublishOutcome? {
        var places: [RecordPosition] = []
        for case .appended(let position) in results { places.append(position) }
        return places.count == results.count ? PublishOutcome(places: places) : nil
    }
}
