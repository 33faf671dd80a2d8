import ApplicationKit
package import DroneDispatchRules
import JSON
import StormoClient
import Wire
import WireTransport

/// The record that an order stores in its `IdempotencyClaim`: one object with the delivery's id and the order's content.
private struct OrderRecord: Codable {
    private enum Field: CodingKey {
        case id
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
    }
}

/// What an invalid order stores in place of its `OrderRecord`. Another order may replace it, so that a form can be corrected.
private struct OrderRefusal: Codable {
    struct Fault: Codable {
        let field: String
        let detail: String
    }

    static let formatVersion = 2

    var version = formatVersion
    /// A digest of the order's content.
    let refused: String
    let faults: [Fault]

    init(_ content: OrderContent, _ problems: [FieldError]) {
        refused = Self.digest(of: content)
        faults = problems.map { Fault(field: $0.field, detail: $0.detail) }
    }

    init?(_ stored: VersionedValue, at key: Key) {
        guard let refusal = try? StoredJSON.decode(Self.self, from: stored.value, key: key.description) else {
            return nil
        }
        self = refusal
    }

    /// Throws the stored refusal if it is that of this order.
    func replay(for content: OrderContent) throws(FleetStoreError) {
        guard refused == Self.digest(of: content) else { return }
        throw .refusedEarlier(faults.map { FieldError(field: $0.field, detail: $0.detail) })
    }

    private static func digest(of content: OrderContent) -> String {
        Hex.text(Digests.sha256(StoredJSON.encode(content)).prefix(16))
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
    /// - Parameter storesRefusal: whether the key keeps a refusal too. A caller that derives its keys could then not try again.
    /// - Throws: `invalid` with every bad field, `refusedEarlier`, `idempotencyKeyReused`, or the cluster's error.
    package func createDelivery(
        _ demand: DeliveryDemand, terms: DeliveryTerms = DeliveryTerms(), idempotencyKey: String? = nil,
        storesRefusal: Bool = false, in known: City? = nil
    ) async throws(FleetStoreError) -> Placement {
        let (city, problems) = try await check(demand, terms: terms, in: known)
        if let count = idempotencyKey?.utf8.count, !IdempotencyClaim.keyBytes.contains(count) {
            let problem = "has \(count) bytes, expected 1 to \(IdempotencyClaim.keyBytes.upperBound)"
            throw .invalid(problems + [FieldError(field: "Idempotency-Key", detail: problem)])
        }
        let order = OrderRecord(id: makeDeliveryID(), content: OrderContent(demand, terms))
        let claim = idempotencyKey.map(FleetNames.idempotency)
        if storesRefusal, !problems.isEmpty, let claim { try await refuse(order.content, for: problems, at: claim) }
        // A valid order is most likely new, so its first attempt reads nothing.
        let absent = problems.isEmpty ? [FleetNames.delivery(order.id), claim].compactMap(\.self) : []
        let stored = try await insert(assumingAbsent: absent) { attempt in
            if let idempotencyKey, let claim, let first = try await Self.order(at: claim, for: order.content, &attempt)
            {
                // A retry gets its delivery even though the window has passed since the first request.
                if first.content == order.content { return makeDelivery(first.id, first.content, in: city) }
                if problems.isEmpty { throw FleetStoreError.idempotencyKeyReused(idempotencyKey) }
            }
            guard problems.isEmpty else { throw FleetStoreError.invalid(problems) }
            if let claim { try Self.set(order, at: claim, &attempt) }
            return makeDelivery(order.id, order.content, in: city)
        }
        return (stored, stored.value.id == order.id)
    }

    /// Checks an order against the recent city, and before refusing it against the stored one.
    private func check(_ demand: DeliveryDemand, terms: DeliveryTerms, in known: City?) async throws(FleetStoreError)
        -> (city: City, problems: [FieldError])
    {
        let city = if let known { known } else { try await recentZones() }
        let problems = OrderEntrance(city: city, rules: rules, nowMs: nowMs()).problems(of: demand, terms: terms)
        return problems.isEmpty || known != nil ? (city, problems) : try await check(demand, terms: terms, in: zones())
    }

    /// Stores a refusal and throws it, so that an attempt which is still on its way cannot act once the city has changed. Returns if an
    /// order was placed under the key.
    private func refuse(_ content: OrderContent, for problems: [FieldError], at claim: Key)
        async throws(FleetStoreError)
    {
        let (isStored, _) = try await transact(assuming: []) { attempt in
            guard try await Self.order(at: claim, for: content, &attempt) == nil else { return false }
            try Self.set(OrderRefusal(content, problems), at: claim, &attempt)
            return true
        }
        if isStored { throw .invalid(problems) }
    }

    /// The id of the delivery that was placed under an idempotency key; nil if there is none.
    func deliveryID(placedUnder idempotencyKey: String) async throws(FleetStoreError) -> String? {
        try await get(FleetNames.idempotency(idempotencyKey)).flatMap {
            try? StoredJSON.decode(OrderRecord.self, from: $0.value, key: idempotencyKey).id
        }
    }

    /// The order that was placed under an idempotency key. Throws if `content` was refused under it.
    private static func order(at claim: Key, for content: OrderContent, _ attempt: inout DocumentChange) async throws
        -> OrderRecord?
    {
        guard let found = try await attempt.value(at: claim) else { return nil }
        guard let refusal = OrderRefusal(found, at: claim) else {
            return try StoredJSON.decode(OrderRecord.self, from: found.value, key: claim.description)
        }
        try refusal.replay(for: content)
        return nil
    }

    private static func set(_ record: some Encodable, at claim: Key, _ attempt: inout DocumentChange) throws {
        try attempt.set(
            StoredJSON.encode(record), formatVersion: OrderRefusal.formatVersion, at: claim,
            ttlMs: IdempotencyClaim.lifetimeMs)
    }

    /// Stores a delivery made with ``makeDeliveryID()`` and publishes its order; storing it again changes nothing. Throws
    /// `invalid` for one that the city does not take.
    package func insert(_ delivery: Delivery) async throws(FleetStoreError) -> Versioned<Delivery> {
        let problems = try await check(DeliveryDemand(delivery), terms: delivery.terms, in: nil).problems
        guard problems.isEmpty else { throw .invalid(problems) }
        return try await insert(assumingAbsent: [delivery.key]) { _ in delivery }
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

    /// Stores the delivery that `make` returns, with its index entry and its events. If it exists, returns the stored one.
    private func insert(
        assumingAbsent keys: [Key], _ make: (inout DocumentChange) async throws -> Delivery
    ) async throws(FleetStoreError) -> Versioned<Delivery> {
        let (stored, written) = try await transact(assuming: keys.map { ($0, nil) }) { attempt -> Versioned<Delivery> in
            var delivery = try await make(&attempt)
            if let found = try await attempt.value(at: delivery.key) { return try Versioned(found, at: delivery.key) }
            try stage(&delivery, in: &attempt)
            for prefix in delivery.terms.reference.map(ReferenceIndex.prefixes(of:)) ?? [] {
                try attempt.set(
                    Array("1".utf8), formatVersion: 1, at: Key(prefix + delivery.id),
                    if: Condition.none, ttlMs: ReferenceIndex.lifetimeMs)
            }
            return Versioned(delivery, version: .zero)
        }
        return Versioned(stored.value, version: written[stored.value.key] ?? stored.version)
    }
}

/// The keys `delivery_reference:DIGEST:ID`, by which deliveries are found from their reference, regardless of case. The value is
/// the format's version.
enum ReferenceIndex {
    /// Longer than an order can be scheduled ahead and a closed delivery is kept, together.
    static let lifetimeMs: UInt64 = 60 * 86_400_000

    static let keyPrefix = "delivery_reference:"

    /// The start of the keys of a reference, up to the delivery's id.
    static func prefix(of reference: String) -> String {
        "\(keyPrefix)\(Hex.text(Digests.sha256(Array(reference.lowercased().utf8)).prefix(16))):"
    }

    /// The prefixes under which a delivery is listed. A spreadsheet saves `00123` as `123`, so such a number gets a second entry.
    static func prefixes(of reference: String) -> [String] {
        let number = withoutLeadingZeros(reference)
        return [prefix(of: reference)] + (number == reference ? [] : [paddedPrefix(of: number)])
    }

    /// The prefixes of all references that differ from this one only in case or in leading zeros.
    static func prefixes(alike reference: String) -> [String] {
        let number = withoutLeadingZeros(reference)
        return [prefix(of: reference)] + (isNumber(reference) ? [paddedPrefix(of: number)] : [])
            + (number == reference ? [] : [prefix(of: number)])
    }

    /// No reference has a line break, so these entries are apart from all others.
    private static func paddedPrefix(of number: String) -> String { prefix(of: "\n" + number) }

    private static func isNumber(_ text: String) -> Bool { text.utf8.allSatisfy { (0x30...0x39).contains($0) } }

    private static func withoutLeadingZeros(_ reference: String) -> String {
        isNumber(reference) ? String(reference.drop { $0 == "0" }) : reference
    }
}
