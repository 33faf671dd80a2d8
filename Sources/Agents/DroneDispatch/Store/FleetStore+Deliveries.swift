import ApplicationKit
package import DroneDispatchRules
import StormoClient
import Wire
import WireTransport

/// The record that an order stores in its `IdempotencyClaim`: enough for any repetition to store the same delivery.
private struct OrderRecord: Codable {
    var id: String
    var timestampMs: Int64
    var origin: PositionDocument
    var destination: PositionDocument
    var weight: Double

    init(id: String, timestampMs: Int64, demand: DeliveryDemand) {
        self.id = id
        self.timestampMs = timestampMs
        origin = PositionDocument(demand.origin)
        destination = PositionDocument(demand.destination)
        weight = demand.weightKg
    }

    var demand: DeliveryDemand {
        DeliveryDemand(origin: origin.point, destination: destination.point, weightKg: weight)
    }

    /// Whether both are the same order, whoever made them.
    func isSameOrder(as other: OrderRecord) -> Bool {
        origin == other.origin && destination == other.destination && weight == other.weight
    }
}

/// A page of deliveries.
package struct DeliveryPage: Sendable {
    /// Newest first.
    package var deliveries: [Versioned<Delivery>]
    /// What to pass for the next page; nil at the end.
    package var nextCursor: String?
}

extension FleetStore {
    // MARK: Ordering

    /// Takes an order.
    ///
    /// With an idempotency key the first caller decides the id, and every later caller of the same order gets that
    /// delivery, through however many gateways and at the same moment.
    /// - Returns: the delivery and whether this call made it.
    /// - Throws: `invalid` with every bad field, `idempotencyKeyReused`, or what the cluster says.
    package func createDelivery(
        _ demand: DeliveryDemand, idempotencyKey: String? = nil
    ) async throws(FleetStoreError) -> (delivery: Versioned<Delivery>, isNew: Bool) {
        let city = try await recentZones()
        var problems = OrderEntrance(city: city, rules: rules).problems(of: demand)
        if let count = idempotencyKey?.utf8.count, !IdempotencyClaim.keyBytes.contains(count) {
            problems.append(
                .init("Idempotency-Key", "has \(count) bytes, expected 1 to \(IdempotencyClaim.keyBytes.upperBound)"))
        }
        guard problems.isEmpty else { throw .invalid(problems) }
        let id = makeDeliveryID()
        let timestampMs = DeliveryID.timeMs(of: id) ?? nowMs()
        guard let idempotencyKey else {
            return try await insert(delivery(id, timestampMs, demand, city), mayExist: false)
        }
        let order = OrderRecord(id: id, timestampMs: timestampMs, demand: demand)
        guard let first = try await claim(idempotencyKey, for: order) else {
            // A repetition may have stored the delivery already. It is still this call's, so that exactly one call reports it as new.
            return (try await insert(delivery(id, timestampMs, demand, city), mayExist: true).delivery, true)
        }
        guard first.isSameOrder(as: order) else { throw .idempotencyKeyReused(idempotencyKey) }
        if let found = try await delivery(first.id) { return (found, false) }
        // The first call has not stored the delivery yet, or died before it could.
        let again = delivery(first.id, first.timestampMs, first.demand, city)
        return (try await insert(again, mayExist: true).delivery, false)
    }

    /// Claims a key for an order. Returns the order that claimed it first, or nil if that is this one.
    private func claim(_ key: String, for order: OrderRecord) async throws(FleetStoreError) -> OrderRecord? {
        let register = FleetNames.idempotency(key)
        do {
            let claim = try await cluster.claim(
                register, for: StoredJSON.encode(order), attemptsMax: settings.unansweredMax)
            guard case .repeated(let stored) = claim else { return nil }
            guard let stored else { throw FleetStoreError.contended(register.description) }
            return try StoredJSON.decode(OrderRecord.self, from: stored.value, key: register.description)
        } catch {
            throw Self.storeError(error)
        }
    }

    /// Stores a delivery made with ``makeDeliveryID()`` and publishes its order; storing it again changes nothing. Throws
    /// `invalid` for one that the city does not take.
    package func insert(_ delivery: Delivery) async throws(FleetStoreError) -> Versioned<Delivery> {
        let entrance = OrderEntrance(city: try await recentZones(), rules: rules)
        let problems = entrance.problems(of: DeliveryDemand(delivery))
        guard problems.isEmpty else { throw .invalid(problems) }
        return try await insert(delivery, mayExist: true).delivery
    }

    private func insert(
        _ delivery: Delivery, mayExist: Bool
    ) async throws(FleetStoreError) -> (delivery: Versioned<Delivery>, isNew: Bool) {
        let outcome = try await replace(
            FleetNames.delivery(delivery.id), .absent, with: StoredJSON.encode(DeliveryDocument(delivery)),
            value: delivery, read: Self.readDelivery(delivery.id))
        switch outcome {
        case .applied(let stored): return (await publishMarks(of: stored), true)
        case .refused(.some(let found)) where mayExist: return (found, false)
        case .refused: throw .contended(FleetNames.delivery(delivery.id).description)
        }
    }

    private func delivery(_ id: String, _ timestampMs: Int64, _ demand: DeliveryDemand, _ city: City) -> Delivery {
        Delivery(
            id: id, origin: PositionDocument(demand.origin).point,
            destination: PositionDocument(demand.destination).point, weightKg: demand.weightKg,
            timestampMs: timestampMs, zone: city.zone(at: demand.origin)?.id)
    }

    // MARK: Reading

    /// One delivery; nil when there is none of that id.
    package func delivery(_ id: String) async throws(FleetStoreError) -> Versioned<Delivery>? {
        guard let stored = try await get(FleetNames.delivery(id)) else { return nil }
        do {
            return Versioned(try Self.readDelivery(id)(stored), version: stored.version)
        } catch {
            throw .damaged(error)
        }
    }

    /// A page of deliveries, newest first: ids sort by time.
    /// - Parameters:
    ///   - cursor: `nextCursor` of the page before; any other text is `invalid`.
    ///   - limit: 1 to 1,000.
    ///   - statuses: nil for all.
    package func deliveries(
        cursor: String? = nil, limit: Int = 100, statuses: Set<DeliveryStatus>? = nil
    ) async throws(FleetStoreError) -> DeliveryPage {
        if let cursor, DeliveryID.timeMs(of: cursor) == nil {
            throw .invalid([.init("cursor", "expected the next_cursor of a page, found \"\(cursor.prefix(64))\"")])
        }
        let wanted = max(1, min(limit, WireLimits.scanItemsMax))
        let pageSize = statuses == nil ? wanted : WireLimits.scanItemsMax
        var found: [Versioned<Delivery>] = []
        var lookedAt = 0
        var after: [UInt8]? = cursor.map { FleetNames.delivery($0).bytes } ?? []
        while let from = after {
            let page = try await scan(
                prefix: FleetNames.deliveryPrefix, after: from, limit: pageSize, isDescending: true)
            for item in page.items {
                guard let delivery = readable(item), statuses?.contains(delivery.value.status) ?? true else { continue }
                // One more than wanted: there is another page.
                if found.count == wanted { return DeliveryPage(deliveries: found, nextCursor: found.last?.value.id) }
                found.append(delivery)
            }
            lookedAt += page.items.count
            after = page.resumeAfter
            if let after, lookedAt >= settings.deliveriesLookedAtMax {
                let id = Key(after).description.dropFirst(FleetNames.deliveryPrefix.count)
                return DeliveryPage(deliveries: found, nextCursor: String(id))
            }
        }
        return DeliveryPage(deliveries: found, nextCursor: nil)
    }

    /// All deliveries with ids from `from` on, oldest first, page by page.
    package func forEachDelivery(
        from: String = "", isPaced: Bool = false, _ body: (Versioned<Delivery>) -> Void
    ) async throws(FleetStoreError) {
        let after = from.isEmpty ? [] : Array((FleetNames.deliveryPrefix + from.dropLast()).utf8)
        try await forEachPage(prefix: FleetNames.deliveryPrefix, after: after, isPaced: isPaced) { items in
            for item in items {
                if let delivery = readable(item), delivery.value.id >= from { body(delivery) }
            }
            return true
        }
    }

    /// Hands over all documents behind a prefix, page by page, as long as `body` wants more.
    /// - Parameter isPaced: reads small pages with pauses between them: a large fleet read at once delays orders.
    func forEachPage(
        prefix: String, after: [UInt8] = [], isPaced: Bool, _ body: ([ScanItem]) -> Bool
    ) async throws(FleetStoreError) {
        var after = after
        while true {
            let begunMs = SystemClock.monotonicMs
            let page = try await scan(
                prefix: prefix, after: after, limit: isPaced ? settings.pacedScanItems : WireLimits.scanItemsMax)
            guard body(page.items), let next = page.resumeAfter else { return }
            after = next
            guard isPaced else { continue }
            let pauseMs = Double(SystemClock.monotonicMs - begunMs) * (1 / settings.scanShare - 1)
            do { try await Task.sleep(for: .milliseconds(pauseMs)) } catch { throw .cluster(.closed) }
        }
    }

    func scan(
        prefix: String, after: [UInt8], limit: Int = WireLimits.scanItemsMax, isDescending: Bool = false
    ) async throws(FleetStoreError) -> ScanAnswer {
        do {
            return try await cluster.scan(
                prefix: Array(prefix.utf8), after: after, limit: limit, keysOnly: false, isDescending: isDescending)
        } catch {
            throw .cluster(error)
        }
    }

    /// A listed delivery; nil, with a warning, for a document that cannot be read.
    private func readable(_ item: ScanItem) -> Versioned<Delivery>? {
        guard let stored = VersionedValue(item.cell) else { return nil }
        do {
            let id = String(item.key.description.dropFirst(FleetNames.deliveryPrefix.count))
            return Versioned(try Self.readDelivery(id)(stored), version: stored.version)
        } catch {
            warn(error)
            return nil
        }
    }

    /// Reads the document of a delivery, which must be stored under its own id.
    static func readDelivery(_ id: String) -> @Sendable (VersionedValue) throws(DocumentError) -> Delivery {
        { stored throws(DocumentError) in
            let key = FleetNames.deliveryPrefix + id
            let delivery = try StoredJSON.decode(DeliveryDocument.self, from: stored.value, key: key).delivery
            guard delivery.id == id else { throw DocumentError(key: key, problem: "its id is \(delivery.id)") }
            return delivery
        }
    }

    // MARK: Changing

    /// Cancels a delivery that has not been picked up; one that is cancelled already is answered as it is.
    /// - Throws: `notFound`, or `refused` when it is past cancelling.
    package func cancelDelivery(_ id: String) async throws(FleetStoreError) -> Versioned<Delivery> {
        guard let start = try await delivery(id) else { throw .notFound(FleetNames.delivery(id).description) }
        let now = nowMs()
        let changed = try await updateDelivery(start) { delivery throws(DeliveryRefusal) in
            if delivery.status == .cancelled { return nil }
            return try delivery.applying(.cancel(reason: "cancelled_by_client"), nowMs: now)
        }
        return await publishMarks(of: changed)
    }

    /// Brings a delivery on as far as its drone has come, and says whether it is that drone's: the parcel at the pick-up belongs to the
    /// drone that the delivery names.
    ///
    /// A drone may have been given its mission by a dispatcher that was away while another one gave the delivery to somebody else. From
    /// the pick-up on nobody takes it from its drone. Asking again changes nothing.
    package func advanceDelivery(_ id: String, by drone: Drone) async throws(FleetStoreError) -> Bool {
        guard let found = try await delivery(id) else { return false }
        return try await advance(found, by: drone, token: nil).value.isCarried(by: drone.id)
    }

    /// Brings a delivery on as far as its drone has come, and publishes that.
    /// - Parameter token: of the dispatcher that does it; nil for a drone itself.
    /// - Returns: the delivery as it is afterwards.
    func advance(
        _ delivery: Versioned<Delivery>, by drone: Drone, token: String?
    ) async throws(FleetStoreError) -> Versioned<Delivery> {
        let now = nowMs()
        let changed = try await updateDelivery(delivery) { delivery throws(DeliveryRefusal) in
            delivery.advanced(by: drone, nowMs: now, token: token)
        }
        return changed.version == delivery.version ? changed : await publishMarks(of: changed)
    }

    /// Changes a delivery by compare-and-set; when somebody else was first, `change` is asked again about what is
    /// there.
    /// - Parameters:
    ///   - start: the delivery as last seen.
    ///   - change: the next state, or nil to leave it.
    /// - Returns: the delivery as it is afterwards.
    package func updateDelivery(
        _ start: Versioned<Delivery>, _ change: (Delivery) throws(DeliveryRefusal) -> Delivery?
    ) async throws(FleetStoreError) -> Versioned<Delivery> {
        try await update(
            FleetNames.delivery(start.value.id), from: start, read: Self.readDelivery(start.value.id)
        ) { delivery throws(FleetStoreError) in
            let next: Delivery
            do throws(DeliveryRefusal) {
                guard let changed = try change(delivery) else { return nil }
                next = changed
            } catch { throw .refused(error) }
            return (
                next, StoredJSON.encode(DeliveryDocument(next)),
                next.status.isClosed ? settings.closedDeliveryTtlMs : nil
            )
        }
    }

    /// Publishes what the delivery's marks say is unpublished, then takes the marks away.
    ///
    /// A failure is no error to the caller: the mark stays, and the dispatcher finds it later.
    /// - Returns: the delivery as it is afterwards.
    @discardableResult
    package func publishMarks(of delivery: Versioned<Delivery>) async -> Versioned<Delivery> {
        guard let last = delivery.value.marks.last else { return delivery }
        do throws(FleetStoreError) {
            for mark in delivery.value.marks {
                let event = FleetEvent.record(delivery, mark: mark, publisher: publisher, nowMs: nowMs())
                do {
                    try await cluster.publish(event.topic, [event.record])
                } catch {
                    throw FleetStoreError.cluster(error)
                }
            }
            return try await updateDelivery(delivery) { delivery throws(DeliveryRefusal) in
                delivery.withoutMarks(through: last.revision)
            }
        } catch {
            warnUnpublished(delivery.value, error)
            return delivery
        }
    }
}
