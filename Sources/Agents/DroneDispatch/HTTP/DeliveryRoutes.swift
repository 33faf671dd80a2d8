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
            Route(
                .post, "/deliveries", .client, Operation.placeOrder(fleet.rules).quick.checkedByHandler,
                touches: .closed, order),
            Route(
                .get, "/deliveries", .client, .listDeliveries(gateway.configuration.limits), touches: .everything,
                deliveries),
            Route(.get, "/deliveries.csv", .client, .exportDeliveries, touches: .everything, export),
            Route(.get, "/deliveries/{id}", .client, Operation.readDelivery.quick, touches: .everything, delivery),
            Route(.post, "/deliveries/{id}/cancel", .client, .cancelDelivery, touches: .closed, cancel),
            Route(.patch, "/deliveries/{id}", .client, .correctDelivery, touches: .closed, correct),
            Route(.post, "/deliveries/{id}/return", .client, .returnDelivery, touches: .closed, sendBack),
            Route(.get, "/tracking/{token}", .open, Operation.trackDelivery.quick, track),
        ]
    }

    private func order(_ call: Call) async throws -> Response {
        var review = call.reviewBody()
        let valid = review.valid
        let terms = DeliveryTerms(
            reference: valid.given("reference")?.text,
            priority: valid.given("priority")?.word(DeliveryPriority.self) ?? .normal,
            earliestMs: valid.given("earliest")?.timeMs, latestMs: valid.given("latest")?.timeMs)
        let city = try await fleet.zones()
        if !review.errors.isEmpty {
            // The response names the other invalid fields too.
            let problems = OrderEntrance(city: city, rules: fleet.rules, nowMs: fleet.nowMs()).problems(
                origin: valid.given("origin")?.position, destination: valid.given("destination")?.position,
                weightKg: valid.given("weight")?.number, terms)
            for problem in problems { review.add(problem.field, problem.detail) }
        }
        let body = try review.accept()
        let demand = DeliveryDemand(
            origin: body["origin"].position, destination: body["destination"].position, weightKg: body["weight"].number)
        let (delivery, isNew) = try await fleet.createDelivery(
            demand, terms: terms, idempotencyKey: call.header(.idempotencyKey), storesRefusal: true, in: city)
        var headers: HTTPFields = [.location: "/deliveries/\(PercentCoding.encoded(delivery.value.id))"]
        if !isNew { headers[.idempotencyReplayed] = "true" }
        return .json(document(delivery.value), status: isNew ? .created : .ok, headers: headers)
    }

    private func deliveries(_ call: Call) async throws -> Response {
        let limits = gateway.configuration.limits
        let limit = try call.query.integer("limit", in: 1...limits.pageMax) ?? limits.pageDefault
        let status = try call.query.deliveryStatus()
        let cursor = try PageCursor.place(.deliveries, in: call.query).map { String(decoding: $0, as: UTF8.self) }
        let page = try await fleet.deliveries(
            cursor: cursor, limit: limit, statuses: status.map { [$0] }, reference: call.query["reference"])
        return Response.object(capacity: 256 + page.deliveries.count * 512) {
            $0.member("count", page.deliveries.count)
            $0.name("items")
            $0.array { for delivery in page.deliveries { $0.raw(document(delivery.value)) } }
            $0.member("next_cursor", page.nextCursor.map { PageCursor.text(.deliveries, Array($0.utf8)) })
            fleet.documents.unreadable.write(to: &$0, prefix: FleetNames.deliveryPrefix)
        }
    }

    private func export(_ call: Call) async throws -> Response {
        let (status, reference) = (try call.query.deliveryStatus(), call.query["reference"])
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
        let id = try Self.id(call)
        guard let delivery = try await fleet.delivery(id) else {
            throw Problem.notFound("delivery", "there is no delivery \(id)")
        }
        return .json(document(delivery.value))
    }

    private func cancel(_ call: Call) async throws -> Response {
        .json(document(try await fleet.cancelDelivery(Self.id(call)).value))
    }

    private func correct(_ call: Call) async throws -> Response {
        let body = try call.fields()
        var correction = DeliveryCorrection()
        correction.origin = body.given("origin")?.position
        correction.destination = body.given("destination")?.position
        correction.priority = body.given("priority")?.word(DeliveryPriority.self)
        correction.earliestMs = call.json["earliest"].map { _ -> Int64? in body.given("earliest")?.timeMs }
        correction.latestMs = call.json["latest"].map { _ -> Int64? in body.given("latest")?.timeMs }
        return .json(document(try await fleet.correctDelivery(Self.id(call), correction).value))
    }

    private func sendBack(_ call: Call) async throws -> Response {
        .json(document(try await fleet.returnDelivery(Self.id(call)).value))
    }

    private static func id(_ call: Call) throws -> String {
        let id = call.parameter("id")
        _ = try KeyName.key(FleetNames.deliveryPrefix + id, field: "id")
        return id
    }

    private func document(_ delivery: Delivery) -> [UInt8] { OriginalFleet.shown(delivery, in: fleet.lastCity) }
}

extension PageCursor.List {
    fileprivate static let deliveries = PageCursor.List("deliveries")
}
