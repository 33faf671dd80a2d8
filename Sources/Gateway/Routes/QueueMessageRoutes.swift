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
        let names = Resources.bodyNames(.consume, .queue) { body in
            guard case .array(let names)? = body["queues"] else { return [] }
            return names.compactMap { if case .string(let name) = $0 { name } else { nil } }
        }
        return [
            route("/queues/{name}/receive", .receiveMessages, receive),
            route("/receive", .receiveByPriority, touches: names, receiveByPriority),
            route("/queues/{name}/ack", Operation.ackMessages.quick, ack),
            route("/queues/{name}/nack", Operation.nackMessages.quick, nack),
            route("/queues/{name}/extend", Operation.extendMessages.quick, extend),
            route("/queues/{name}/release", Operation.releaseMessages.quick, release),
            route("/queues/{name}/reject", Operation.rejectMessages.quick, reject),
        ]
    }

    private func route(
        _ path: String, _ operation: Operation, touches: Resources = .path(.consume, .queue, "name"),
        _ handler: @escaping @Sendable (Call) async throws -> Response
    ) -> Route {
        Route(.post, path, .client, operation, touches: touches, handler)
    }

    // MARK: Receiving

    /// The messages of one queue, and the stale receipts if the request had acks.
    private struct Received: Sendable {
        var queue = ""
        var messages: [QueueMessage] = []
        var stale: [QueueReceipt]?
    }

    private func receive(_ call: Call) async throws -> Response {
        let (queue, client) = (try QueueRoutes.name(call), services.client)
        let acks = try call.fields().given("ack").map { try Self.receipts($0, of: queue) }
        if let acks { services.context.attendance.release(acks, in: queue) }
        return try await respond(to: call, from: [queue]) { demand in
            do {
                let found = try await client.receive(from: queue, demand, acknowledging: acks ?? [])
                return Received(queue: queue, messages: found.messages, stale: acks == nil ? nil : found.stale)
            } catch QueueError.cancelled {
                // The response reports the acks as done, so they are repeated outside the cancelled task.
                guard let acks else { return Received() }
                return Received(stale: try await Task { try await client.ack(acks, in: queue) }.value)
            }
        }
    }

    private func receiveByPriority(_ call: Call) async throws -> Response {
        let (queues, client) = (try call.fields()["queues"].elements.map(\.text), services.client)
        return try await respond(to: call, from: queues) { demand in
            do {
                return try await client.receive(fromFirstOf: queues, demand).map { Received(queue: $0, messages: $1) }
                    ?? Received()
            } catch QueueError.cancelled { return Received() }
        }
    }

    private func respond(
        to call: Call, from queues: [String], receiving: @escaping @Sendable (QueueDemand) async throws -> Received
    ) async throws -> Response {
        let body = try call.fields()
        var demand = try QueueDemand(
            max: body.given("max")?.whole ?? 1, waitMs: UInt64(body.given("wait_ms")?.whole ?? 0),
            ackWaitMs: body.given("ack_wait_sec")?.durationMs)
        demand.perKeyMax = body.given("max_per_key")?.whole ?? 1
        let visit = services.context.attendance.begin(call, at: queues.map { .queue($0) })
        var received = Received()
        defer { visit.end(holding: received.messages, of: received.queue) }
        guard demand.waitMs > 0 else {
            received = try await receiving(demand)
            return Self.response(received)
        }
        let wait = LongWait()
        received = try await wait.run(
            for: call, in: services.context, { [demand] in try await receiving(demand) }, release: release)
        if wait.hasClientLeft {
            await release(received)
            received.messages = []
        }
        return Self.response(received)
    }

    /// If this fails, the messages come back at their deadline.
    private func release(_ received: Received) async {
        guard !received.messages.isEmpty else { return }
        _ = try? await services.client.release(received.messages.map(\.receipt), in: received.queue)
    }

    private static func response(_ received: Received) -> Response {
        var times = RecordDocument.Timestamps()
        return Response.object(capacity: received.messages.reduce(32) { $0 + $1.record.value.count + 288 }) {
            $0.name("messages")
            $0.array { writer in
                for message in received.messages {
                    writer.object {
                        $0.member("receipt", message.receipt.description)
                        $0.member("attempt", message.attempt)
                        RecordDocument.writeMembers(of: message.record, at: message.position, &times, to: &$0)
                        $0.member("id", message.id)
                        $0.member("queue", received.queue)
                        if message.isAlone { $0.member("alone", true) }
                        if let ms = message.runMsMax { $0.member("max_run_sec", Double(ms) / 1_000) }
                    }
                }
            }
            if let stale = received.stale { $0.strings("stale", stale.map(\.description)) }
        }
    }

    // MARK: Settling

    private func ack(_ call: Call) async throws -> Response {
        let (queue, receipts, _) = try Self.settlement(call)
        services.context.attendance.release(receipts, in: queue)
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
        return (queue, try receipts(body["receipts"], of: queue), body)
    }

    private static func receipts(_ list: BodyValue, of queue: String) throws -> [QueueReceipt] {
        try list.elements.enumerated().map { index, element in
            guard let receipt = QueueReceipt(element.text) else {
                throw QueueError.invalidReceipt(queue: queue, index: index).problem
            }
            return receipt
        }
    }

    private static func response(stale: [QueueReceipt]) -> Response {
        Response.object { $0.strings("stale", stale.map(\.description)) }
    }
}
