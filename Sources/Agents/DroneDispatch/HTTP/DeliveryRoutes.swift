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
            Route(.get, "/deliveries.csv", .client, .exportDeliveries, touches: .everything, export),
            Route(.get, "/deliveries/{id}", .client, Operation.readDelivery.quick, touches: .everything, delivery),
            Route(.post, "/deliveries/{id}/cancel", .client, .cancelDelivery, touches: .closed, cancel),
            Route(.get, "/tracking/{token}", .open, Operation.trackDelivery.quick, track),
        ]
    }

    private func order(_ call: Call) async throws -> Response {
        var fields = try FieldReader(call)
        let origin = fields.position("origin")
        let destination = fields.position("destination")
        let weight = fields.number("weight")
        let terms = fields.terms()
        let city = try await fleet.zones()
        guard let origin, let destination, let weight, fields.errors.isEmpty else {
            // The response names the other invalid fields too.
            let entrance = OrderEntrance(city: city, rules: fleet.rules, nowMs: fleet.nowMs())
            for problem in entrance.problems(origin: origin, destination: destination, weightKg: weight, terms) {
                fields.add(problem.field, problem.detail)
            }
            throw Problem.invalidBody(fields.errors)
        }
        let (delivery, isNew) = try await fleet.createDelivery(
            DeliveryDemand(origin: origin, destination: destination, weightKg: weight), terms: terms,
            idempotencyKey: call.header(.idempotencyKey), in: city)
        var headers: HTTPFields = [.location: "/deliveries/\(PercentCoding.encoded(delivery.value.id))"]
        if !isNew { headers[.idempotencyReplayed] = "true" }
        return .json(Self.document(delivery.value), status: isNew ? .created : .ok, headers: headers)
    }

    private func deliveries(_ call: Call) async throws -> Response {
        let limits = gateway.configuration.limits
        let limit = try call.query.integer("limit", in: 1...limits.pageMax) ?? limits.pageDefault
        let status = try call.query.word("status", DeliveryStatus.self)
        let cursor = try PageCursor.place(.deliveries, in: call.query).map { String(decoding: $0, as: UTF8.self) }
        let page = try await fleet.deliveries(
            cursor: cursor, limit: limit, statuses: status.map { [$0] }, reference: call.query["reference"])
        return Response.object(capacity: 256 + page.deliveries.count * 512) {
            $0.member("count", page.deliveries.count)
            $0.name("items")
            $0.array { for delivery in page.deliveries { $0.raw(Self.document(delivery.value)) } }
            $0.member("next_cursor", page.nextCursor.map { PageCursor.text(.deliveries, Array($0.utf8)) })
        }
    }

    private func export(_ call: Call) async throws -> Response {
        let (status, reference) = (try call.query.word("status", DeliveryStatus.self), call.query["reference"])
        return .download(named: "deliveries.csv", type: "text/csv; charset=utf-8") { [fleet] send in
            try await fleet.exportDeliveries(status: status, reference: reference, to: send)
        }
    }

    private func track(_ call: Call) async throws -> Response {
        guard let document = try await fleet.tracking(token: call.parameter("token")) else {
            throw Problem.notFound("delivery", "no delivery has this tracking link")
        }
        return .json(document)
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

extension FieldReader {
    fileprivate mutating func terms() -> DeliveryTerms {
        // A number gets the list of words too, since other systems count priorities.
        let words = "one of " + DeliveryPriority.allCases.map(\.rawValue).joined(separator: ", ")
        let isWord = has("priority") && member("priority", words) { if case .string = $0 { true } else { nil } } == true
        return DeliveryTerms(
            reference: has("reference") ? string("reference") : nil,
            priority: isWord ? word("priority", DeliveryPriority.self) ?? .normal : .normal,
            earliestMs: has("earliest") ? time("earliest").map { Int64($0) } : nil,
            latestMs: has("latest") ? time("latest").map { Int64($0) } : nil)
    }
}

extension PageCursor.List {
    fileprivate static let deliveries = PageCursor.List("deliveries")
}
