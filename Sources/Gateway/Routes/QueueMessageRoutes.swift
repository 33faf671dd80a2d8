import HTTPTypes
import JSON
import StormoClient
import Wire

/// The requests of a queue's workers: receive, ack, nack, extend, release and reject.
struct QueueMessageRoutes {
    /// The longest `wait_ms`: below the 75 s after which the shipped HAProxy configuration gives up.
    static let waitMsMax = 60_000
    /// The longest `reason`, in bytes. A dead letter keeps the first 1,024, so a worker need not shorten a stack trace.
    static let reasonBytesMax = 64 << 10

    let services: GatewayServices

    var routes: [Route] {
        let queue = Resources.path(.consume, .queue, "name")
        return [
            Route(.post, "/queues/{name}/receive", .client, .receiveMessages, touches: queue, receive),
            Route(.post, "/queues/{name}/ack", .client, Operation.ackMessages.quick, touches: queue, ack),
            Route(.post, "/queues/{name}/nack", .client, Operation.nackMessages.quick, touches: queue, nack),
            Route(.post, "/queues/{name}/extend", .client, Operation.extendMessages.quick, touches: queue, extend),
            Route(.post, "/queues/{name}/release", .client, Operation.releaseMessages.quick, touches: queue, release),
            Route(.post, "/queues/{name}/reject", .client, Operation.rejectMessages.quick, touches: queue, reject),
        ]
    }

    // MARK: Receiving

    private func receive(_ call: Call) async throws -> Response {
        let (queue, client) = (try QueueRoutes.name(call), services.client)
        let body = try call.fields()
        let (count, waitMs) = (body.given("max")?.whole ?? 1, body.given("wait_ms")?.whole ?? 0)
        let ackWaitMs = body.given("ack_wait_sec")?.durationMs
        guard waitMs > 0 else {
            return Self.response(try await client.receive(from: queue, max: count, ackWaitMs: ackWaitMs))
        }
        let wait = LongWait()
        let messages = try await wait.run(for: call, in: services.context) { () -> [QueueMessage] in
            do {
                return try await client.receive(from: queue, max: count, waitMs: UInt64(waitMs), ackWaitMs: ackWaitMs)
            } catch QueueError.cancelled { return [] }
        }
        guard wait.hasClientLeft, !messages.isEmpty else { return Self.response(messages) }
        // If this fails, the messages come back at their deadline.
        _ = try? await client.release(messages.map(\.receipt), in: queue)
        return Self.response([])
    }

    private static func response(_ messages: [QueueMessage]) -> Response {
        var times = RecordDocument.Timestamps()
        return Response.object(capacity: messages.reduce(32) { $0 + $1.record.value.count + 256 }) {
            $0.name("messages")
            $0.array { writer in
                for message in messages {
                    writer.object {
                        $0.member("receipt", message.receipt.description)
                        $0.member("attempt", message.attempt)
                        RecordDocument.writeMembers(of: message.record, at: message.position, &times, to: &$0)
                    }
                }
            }
        }
    }

    // MARK: Settling

    private func ack(_ call: Call) async throws -> Response {
        let (queue, receipts, _) = try Self.settlement(call)
        return Self.response(stale: try await services.client.ack(receipts, in: queue))
    }

    private func nack(_ call: Call) async throws -> Response {
        let (queue, receipts, body) = try Self.settlement(call)
        let (delayMs, reason) = (body.given("delay_sec")?.durationMs, body.given("reason")?.text)
        return Self.response(
            stale: try await services.client.nack(receipts, in: queue, delayMs: delayMs, reason: reason))
    }

    private func extend(_ call: Call) async throws -> Response {
        let (queue, receipts, body) = try Self.settlement(call)
        let ackWaitMs = body.given("ack_wait_sec")?.durationMs
        return Self.response(stale: try await services.client.extend(receipts, in: queue, ackWaitMs: ackWaitMs))
    }

    private func release(_ call: Call) async throws -> Response {
        let (queue, receipts, _) = try Self.settlement(call)
        return Self.response(stale: try await services.client.release(receipts, in: queue))
    }

    private func reject(_ call: Call) async throws -> Response {
        let (queue, receipts, body) = try Self.settlement(call)
        return Self.response(stale: try await services.client.reject(receipts, in: queue, reason: body["reason"].text))
    }

    private static func settlement(_ call: Call) throws -> (queue: String, receipts: [QueueReceipt], body: BodyValue) {
        let (queue, body) = (try QueueRoutes.name(call), try call.fields())
        let receipts = try body["receipts"].elements.enumerated().map { index, element in
            guard let receipt = QueueReceipt(element.text) else {
                throw QueueError.invalidReceipt(queue: queue, index: index).problem
            }
            return receipt
        }
        return (queue, receipts, body)
    }

    private static func response(stale: [QueueReceipt]) -> Response {
        Response.object { $0.strings("stale", stale.map(\.description)) }
    }
}
