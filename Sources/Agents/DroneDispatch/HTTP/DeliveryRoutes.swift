import ApplicationKit
import DroneDispatchRules
import Gateway
import HTTPTypes
import JSON
import StormoClient
import Wire

/// Calls of deliveries: `/deliveries`.
struct DeliveryRoutes {
    let gateway: GatewayContext
    let fleet: FleetStore<StormoClient>

    var routes: [Route] {
        [
            Route(.post, "/deliveries", .client, Operation.placeOrder(fleet.rules).quick, touches: .closed, order),
            Route(
                .get, "/deliveries", .client, .listDeliveries(gateway.configuration.limits), touches: .everything,
                deliveries),
            Route(.get, "/deliveries/{id}", .client, Operation.readDelivery.quick, touches: .everything, delivery),
            Route(.post, "/deliveries/{id}/cancel", .client, .cancelDelivery, touches: .closed, cancel),
        ]
    }

    private func order(_ call: Call) async throws -> Response {
        var fields = try FieldReader(call)
        let origin = fields.position("origin")
        let destination = fields.position("destination")
        let weight = fields.number("weight")
        let entrance = OrderEntrance(city: try await fleet.zones(), rules: fleet.rules)
        for problem in entrance.problems(origin: origin, destination: destination, weightKg: weight) {
            fields.add(problem.name, problem.problem)
        }
        try fields.check()
        guard let origin, let destination, let weight else {
            preconditionFailure("fields without errors are all there")
        }
        let (delivery, isNew) = try await fleet.createDelivery(
            DeliveryDemand(origin: origin, destination: destination, weightKg: weight),
            idempotencyKey: call.header(.idempotencyKey))
        var headers: HTTPFields = [.location: "/deliveries/\(PercentCoding.encoded(delivery.value.id))"]
        if !isNew { headers[.idempotencyReplayed] = "true" }
        return .json(Self.document(delivery.value), status: isNew ? .created : .ok, headers: headers)
    }

    private func deliveries(_ call: Call) async throws -> Response {
        let limits = gateway.configuration.limits
        let limit = try call.query.integer("limit", in: 1...limits.pageMax) ?? limits.pageDefault
        let status = try call.query.word("status", DeliveryStatus.self)
        let cursor = try PageCursor.place(.deliveries, in: call.query).map { String(decoding: $0, as: UTF8.self) }
        let page = try await fleet.deliveries(cursor: cursor, limit: limit, statuses: status.map { [$0] })
        return Response.object(capacity: 256 + page.deliveries.count * 512) {
            $0.member("count", page.deliveries.count)
            $0.name("items")
            $0.array { for delivery in page.deliveries { $0.raw(Self.document(delivery.value)) } }
            $0.member("next_cursor", page.nextCursor.map { PageCursor.text(.deliveries, Array($0.utf8)) })
        }
    }

    private func delivery(_ call: Call) async throws -> Response {
        let id = call.parameter("id")
        _ = try KeyName.key(FleetNames.deliveryPrefix + id, field: "id")
        guard let delivery = try await fleet.delivery(id) else {
            throw Problem.notFound("delivery", "there is no delivery \(id)")
        }
        return .json(Self.document(delivery.value))
    }

    private func cancel(_ call: Call) async throws -> Response {
        let id = call.parameter("id")
        _ = try KeyName.key(FleetNames.deliveryPrefix + id, field: "id")
        return .json(Self.document(try await fleet.cancelDelivery(id).value))
    }

    private static func document(_ delivery: Delivery) -> [UInt8] {
        StoredJSON.encode(DeliveryDocument.shown(delivery))
    }
}

extension PageCursor.List {
    fileprivate static let deliveries = PageCursor.List("deliveries")
}
