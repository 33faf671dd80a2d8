import Logging
import StormoClient
import Wire

extension StreamFeed {
    /// How long a browser waits before it connects again, in ms.
    private static let retryMs = 2_000

    /// Answers a request with this feed's events.
    package func response(to call: Call) async throws(Problem) -> Response {
        let slot = try slots.acquire(for: call)
        let reader = call.identity.grants?.readsEverything == false ? call.identity : nil
        let membership: Membership
        do {
            membership = try await join(
                lastEventID: call.lastEventID, channel: call.channel, filteredFor: reader,
                createsTopics: call.identity.grants == nil)
        } catch {
            slot.release()
            throw error
        }
        return .events { [self] writer in
            defer {
                leave(membership.number)
                slot.release()
            }
            do {
                try await withTaskCancellationHandler {
                    try await stream(membership, to: writer)
                } onCancel: {
                    membership.client.end()
                }
            } catch {
                let reason = error is CancellationError ? "cancelled" : "\(error)"
                call.logger.debug("a stream's client has gone", metadata: ["stream": "\(name)", "error": "\(reason)"])
                throw error
            }
        }
    }

    private func stream(_ membership: Membership, to writer: ResponseWriter) async throws {
        var position = membership.position
        var opening = ServerSentEvent.opening(id: position.text, retryMs: Self.retryMs)
        if membership.isReset {
            ServerSentEvent.append(id: position.text, name: "reset", json: Array("{}".utf8), to: &opening)
        }
        try await writer.send(opening)
        let reader = membership.reader
        var isLevel = membership.missedUntil == nil
        if let until = membership.missedUntil {
            try await streamMissed(from: &position, until: until, for: reader, to: writer)
        }
        while true {
            if !isLevel, reader == nil { isLevel = level(membership.number, at: position) }
            switch await membership.client.next() {
            case .end: return
            case .text(let buffers): try await writer.send(buffers)
            case .batches(let batches):
                var text: [UInt8] = []
                for batch in batches { append(batch, from: &position, for: reader, to: &text) }
                try await writer.send(text)
            }
        }
    }

    /// Reads and sends the records between two positions.
    private func streamMissed(
        from position: inout StreamPosition, until: StreamPosition, for reader: Identity?, to writer: ResponseWriter
    ) async throws {
        for (topic, source) in sources.enumerated() {
            for partition in 0..<UInt32(until.offsets[topic].count) {
                let end = until[topic, partition]
                while position[topic, partition] < end {
                    let fetched: FetchedRecords
                    do throws(ClientError) {
                        fetched = try await client.fetch(
                            source.topic, partition: partition, offset: position[topic, partition])
                    } catch {
                        guard case .refused(.offsetOutOfRange, _) = error else { throw error }
                        try await streamReset(&position, until, to: writer)
                        return
                    }
                    // Nothing more below the end: records that are gone by compaction.
                    guard fetched.nextOffset > position[topic, partition] else {
                        position[topic, partition] = end
                        break
                    }
                    let records = fetched.records.filter { $0.position.offset < end }.compactMap {
                        source.event(
                            of: .init(
                                offset: $0.position.offset, value: $0.record.value, trace: $0.record.trace),
                            findsResource: reader != nil)
                    }
                    let batch = StreamBatch(
                        topic: topic, partition: partition, records: records, next: min(end, fetched.nextOffset))
                    var text: [UInt8] = []
                    append(batch, from: &position, for: reader, to: &text)
                    try await writer.send(text)
                }
            }
        }
    }

    /// Says that what was missed is no longer there: the client has to read the present state again.
    private func streamReset(
        _ position: inout StreamPosition, _ until: StreamPosition, to writer: ResponseWriter
    ) async throws {
        position = until
        metrics.count(.streamResets)
        var text: [UInt8] = []
        ServerSentEvent.append(id: position.text, name: "reset", json: Array("{}".utf8), to: &text)
        try await writer.send(text)
    }

    /// Sends the records of a batch that lie behind a client's own position.
    private func append(
        _ batch: StreamBatch, from position: inout StreamPosition, for reader: Identity?, to text: inout [UInt8]
    ) {
        for record in batch.records where record.offset >= position[batch.topic, batch.partition] {
            position[batch.topic, batch.partition] = record.offset + 1
            if let reader, !sources[batch.topic].shows(record, to: reader) { continue }
            ServerSentEvent.append(
                id: position.text, name: record.name, json: record.json, trace: record.trace, to: &text)
        }
        position[batch.topic, batch.partition] = max(batch.next, position[batch.topic, batch.partition])
    }
}
