import ApplicationKit
package import DroneDispatchRules
import JSON
import StormoClient
import Wire
import WireTransport

/// The record that an order stores in its `IdempotencyClaim`: one object with the delivery's id and the order's content.
private struct OrderRecord: Codable {
    private enum Field: CodingKey {
        case id, timestampMs
    }

    let id: String
    let content: OrderContent

    init(id: String, content: OrderContent) { (self.id, self.content) = (id, content) }

    init(from decoder: any Decoder) throws {
        id = try decoder.container(keyedBy: Field.self).decode(String.self, forKey: .id)
        content = try OrderContent(from: decoder)
    }

    func encode(to encoder: any Encoder) throws {
        try content.encode(to: encoder)
        var container = encoder.container(keyedBy: Field.self)
        try container.encode(id, forKey: .id)
        // Release 0.1.0 requires it.
        try container.encode(DeliveryID.timeMs(of: id) ?? 0, forKey: .timestampMs)
    }
}

/// Placing orders.
extension FleetStore {
    /// An order's delivery, and whether this request created it.
    package typealias Placement = (delivery: Versioned<Delivery>, isNew: Bool)

    /// Checks and stores an order.
    ///
    /// With an idempotency key the first request decides the id, and every later one with the same order gets that
    /// delivery, through any gateway and even at the same moment.
    /// - Parameter known: the city, if the caller has just read it.
    /// - Throws: `invalid` with every bad field, `idempotencyKeyReused`, or the cluster's error.
    package func createDelivery(
        _ demand: DeliveryDemand, terms: DeliveryTerms = DeliveryTerms(), idempotencyKey: String? = nil,
        in known: City? = nil
    ) async throws(FleetStoreError) -> Placement {
        let city = if let known { known } else { try await recentZones() }
        let problems = OrderEntrance(city: city, rules: rules, nowMs: nowMs()).problems(of: demand, terms: terms)
        if let count = idempotencyKey?.utf8.count, !IdempotencyClaim.keyBytes.contains(count) {
            let problem = "has \(count) bytes, expected 1 to \(IdempotencyClaim.keyBytes.upperBound)"
            throw .invalid(problems + [FieldError(field: "Idempotency-Key", detail: problem)])
        }
        let order = OrderRecord(id: makeDeliveryID(), content: OrderContent(demand, terms))
        guard problems.isEmpty else {
            // A retry gets its delivery even though the window has passed since the first request.
            guard let idempotencyKey, let first = try await record(of: idempotencyKey), first.content == order.content
            else { throw .invalid(problems) }
            return try await repeated(first, in: city)
        }
        if terms != DeliveryTerms() { try await require(.orderTerms) }
        guard let idempotencyKey else {
            return try await insert(makeDelivery(order.id, order.content, in: city), mayExist: false)
        }
        guard let first = try await claim(idempotencyKey, for: order) else {
            // A repetition may have stored the delivery already. It is still this call's, so that exactly one call reports it as new.
            return (try await insert(makeDelivery(order.id, order.content, in: city), mayExist: true).delivery, true)
        }
        guard first.content == order.content else { throw .idempotencyKeyReused(idempotencyKey) }
        return try await repeated(first, in: city)
    }

    /// Stores a delivery made with ``makeDeliveryID()`` and publishes its order; storing it again changes nothing. Throws
    /// `invalid` for one that the city does not take.
    package func insert(_ delivery: Delivery) async throws(FleetStoreError) -> Versioned<Delivery> {
        let entrance = OrderEntrance(city: try await recentZones(), rules: rules, nowMs: nowMs())
        let problems = entrance.problems(of: DeliveryDemand(delivery), terms: delivery.terms)
        guard problems.isEmpty else { throw .invalid(problems) }
        if delivery.terms != DeliveryTerms() { try await require(.orderTerms) }
        return try await insert(delivery, mayExist: true).delivery
    }

    /// A new delivery with a tracking link.
    func makeDelivery(_ id: String, _ order: OrderContent, in city: City) -> Delivery {
        let demand = order.demand
        var delivery = Delivery(
            id: id, origin: demand.origin, destination: demand.destination, weightKg: demand.weightKg,
            timestampMs: DeliveryID.timeMs(of: id) ?? nowMs(), zone: city.zone(at: demand.origin)?.id,
            terms: order.terms)
        delivery.trackingPath = TrackingLink.makePath(deliveryID: id)
        return delivery
    }

    /// The delivery of an earlier request, which is stored now if that request has not got so far.
    private func repeated(_ first: OrderRecord, in city: City) async throws(FleetStoreError) -> Placement {
        if let found = try await delivery(first.id) { return (found, false) }
        return (try await insert(makeDelivery(first.id, first.content, in: city), mayExist: true).delivery, false)
    }

    private func record(of key: String) async throws(FleetStoreError) -> OrderRecord? {
        try await get(FleetNames.idempotency(key)).flatMap {
            try? StoredJSON.decode(OrderRecord.self, from: $0.value, key: key)
        }
    }

    /// Claims a key for an order. Returns the order that claimed it first, or nil if that is this one.
    private func claim(_ key: String, for order: OrderRecord) async throws(FleetStoreError) -> OrderRecord? {
        let register = FleetNames.idempotency(key)
        do {
            let claim = try await cluster.claim(
                register, for: StoredJSON.encode(order), attemptsMax: settings.changes.unansweredMax)
            guard case .repeated(let stored) = claim else { return nil }
            guard let stored else { throw FleetStoreError.contended(register.description) }
            return try StoredJSON.decode(OrderRecord.self, from: stored.value, key: register.description)
        } catch {
            throw Self.storeError(error)
        }
    }

    private func insert(_ delivery: Delivery, mayExist: Bool) async throws(FleetStoreError) -> Placement {
        // The index comes first: an entry without a delivery is skipped, while a delivery without one could not be found.
        if let reference = delivery.terms.reference {
            let key = Key(ReferenceIndex.prefix(of: reference) + delivery.id)
            do {
                try await cluster.put(key, Array("1".utf8), ttlMs: ReferenceIndex.lifetimeMs, consistency: .quorum)
            } catch { throw .cluster(error) }
        }
        switch try await write(delivery, as: delivery.storedBytes(), if: .absent) {
        case .applied(let stored): return (await publishMarks(of: stored), true)
        case .refused(.some(let found)) where mayExist: return (found, false)
        case .refused: throw .contended(FleetNames.delivery(delivery.id).description)
        }
    }
}

/// The keys `delivery_reference:DIGEST:ID`, by which deliveries are found from their reference, regardless of case. The value is
/// the format's version.
enum ReferenceIndex {
    /// Longer than an order can be scheduled ahead and a closed delivery is kept, together.
    static let lifetimeMs: UInt64 = 60 * 86_400_000

    /// The start of the keys of a reference, up to the delivery's id.
    static func prefix(of reference: String) -> String {
        "delivery_reference:\(Hex.text(Digests.sha256(Array(reference.lowercased().utf8)).prefix(16))):"
    }
}
