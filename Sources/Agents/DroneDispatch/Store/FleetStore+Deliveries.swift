import ApplicationKit
package import DroneDispatchRules
import JSON
import StormoClient
import Wire

/// A page of deliveries.
package struct DeliveryPage: Sendable {
    /// Newest first.
    package var deliveries: [Versioned<Delivery>]
    /// What to pass for the next page; nil at the end.
    package var nextCursor: String?
}

extension FleetStore {
    // MARK: Reading

    /// One delivery; nil when there is none of that id.
    package func delivery(_ id: String) async throws(FleetStoreError) -> Versioned<Delivery>? {
        try await read(FleetNames.delivery(id))
    }

    /// A page of deliveries, newest first: ids sort by time.
    /// - Parameters:
    ///   - cursor: `nextCursor` of the page before; any other text is `invalid`.
    ///   - limit: 1 to 1,000.
    ///   - statuses: nil for all.
    ///   - reference: only deliveries with this one, regardless of case.
    package func deliveries(
        cursor: String? = nil, limit: Int = 100, statuses: Set<DeliveryStatus>? = nil, reference: String? = nil
    ) async throws(FleetStoreError) -> DeliveryPage {
        if let cursor, DeliveryID.timeMs(of: cursor) == nil {
            throw .invalid([
                FieldError(
                    field: "cursor", detail: "expected the next_cursor of a page, found \"\(cursor.prefix(64))\"")
            ])
        }
        let wanted = max(1, min(limit, WireLimits.scanItemsMax))
        if reference == nil, let statuses, !statuses.contains(where: \.isClosed), let ids = try await openCandidates() {
            let older = ids.reversed().filter { id in cursor.map { id < $0 } ?? true }
            return try await page(among: older, limit: wanted, statuses: statuses)
        }
        let pageSize = statuses == nil ? wanted : WireLimits.scanItemsMax
        var found: [Versioned<Delivery>] = []
        var lookedAt = 0
        let prefix = reference.map(ReferenceIndex.prefix(of:)) ?? FleetNames.deliveryPrefix
        func id(_ key: Key) -> String { String(key.description.dropFirst(prefix.count)) }
        var pages = KeyPages(
            cluster, prefix: prefix, after: cursor.map { Array((prefix + $0).utf8) } ?? [], isDescending: true)
        while let items = try await next(of: &pages, limit: pageSize) {
            for item in items {
                let key = FleetNames.delivery(id(item.key))
                let stored = reference == nil ? VersionedValue(item.cell) : try await get(key)
                guard let delivery: Versioned<Delivery> = readable(stored, at: key),
                    statuses?.contains(delivery.value.status) ?? true
                else { continue }
                // One more than wanted: there is another page.
                if found.count == wanted { return DeliveryPage(deliveries: found, nextCursor: found.last?.value.id) }
                found.append(delivery)
            }
            lookedAt += items.count
            if let after = pages.resumeAfter, lookedAt >= settings.deliveriesLookedAtMax {
                return DeliveryPage(deliveries: found, nextCursor: id(Key(after)))
            }
        }
        return DeliveryPage(deliveries: found, nextCursor: nil)
    }

    private func page(among ids: [String], limit: Int, statuses: Set<DeliveryStatus>) async throws(FleetStoreError)
        -> DeliveryPage
    {
        let read = Array(ids.prefix(settings.deliveriesLookedAtMax))
        var page = DeliveryPage(deliveries: [], nextCursor: read.count < ids.count ? read.last : nil)
        try await forEachDelivery(withIDs: read) { _, found in
            guard let found, statuses.contains(found.value.status) else { return true }
            guard page.deliveries.count < limit else {
                page.nextCursor = page.deliveries.last?.value.id
                return false
            }
            page.deliveries.append(found)
            return true
        }
        return page
    }

    /// Returns the newest deliveries that match, however many pages lie before them.
    func newestDeliveries(limit: Int, status: DeliveryStatus?, reference: String?) async throws(FleetStoreError)
        -> [Delivery]
    {
        var (found, cursor) = ([Delivery](), String?.none)
        repeat {
            let page = try await deliveries(
                cursor: cursor, limit: limit - found.count, statuses: status.map { [$0] }, reference: reference)
            found += page.deliveries.map(\.value)
            cursor = page.nextCursor
        } while cursor != nil && found.count < limit
        return found
    }

    /// Passes all deliveries to `body`, oldest first.
    package func forEachDelivery(_ body: (Versioned<Delivery>) -> Void) async throws(FleetStoreError) {
        try await forEach(Delivery.self, isPaced: false) { delivery in
            body(delivery)
            return true
        }
    }

    // MARK: Changing

    /// Cancels a delivery that has not been picked up; one that is cancelled already is answered as it is.
    /// - Throws: `notFound`, or `refused` when it is past cancelling.
    package func cancelDelivery(_ id: String) async throws(FleetStoreError) -> Versioned<Delivery> {
        guard let start = try await delivery(id) else { throw .notFound(FleetNames.delivery(id).description) }
        let now = nowMs()
        return try await updateDelivery(start) { delivery throws(DeliveryRefusal) in
            if delivery.status == .cancelled { return nil }
            return try delivery.applying(.cancel(reason: "cancelled_by_client"), nowMs: now)
        }
    }

    /// Brings a delivery on as far as its drone has come, and says whether it is that drone's: the parcel at the pick-up belongs to the
    /// drone that the delivery names.
    ///
    /// The caller may not know yet that the delivery has gone to another drone. From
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
        return try await updateDelivery(delivery) { delivery throws(DeliveryRefusal) in
            delivery.advanced(by: drone, nowMs: now, token: token)
        }
    }

    /// Changes a delivery and publishes its events; when somebody else was first, `change` is asked again about what is
    /// there.
    /// - Parameters:
    ///   - start: the delivery as last seen.
    ///   - change: the next state, or nil to leave it.
    /// - Returns: the delivery as it is afterwards.
    package func updateDelivery(
        _ start: Versioned<Delivery>, _ change: (Delivery) throws(DeliveryRefusal) -> Delivery?
    ) async throws(FleetStoreError) -> Versioned<Delivery> {
        try await update(start, with: []) { delivery, _ in delivery = try change(delivery) ?? delivery }.delivery
    }

    /// Changes a delivery and drones in one transaction, which also publishes the delivery's events. After a conflict `change`
    /// gets the present documents. Returns them as they are afterwards.
    func update(
        _ start: Versioned<Delivery>, with drones: [Versioned<Drone>],
        _ change: (inout Delivery, inout [Drone]) throws -> Void
    ) async throws(FleetStoreError) -> (delivery: Versioned<Delivery>, drones: [Versioned<Drone>]) {
        var (delivery, drones, next) = (start, drones, [Drone]())
        let written = try await transact(assuming: [start.assumed] + drones.map(\.assumed)) { attempt in
            delivery = try await start.current(in: &attempt)
            for index in drones.indices { drones[index] = try await drones[index].current(in: &attempt) }
            next = drones.map(\.value)
            let etaMs = delivery.value.etaMs
            try change(&delivery.value, &next)
            if !delivery.value.events.isEmpty || delivery.value.etaMs != etaMs {
                try stage(&delivery.value, in: &attempt)
            }
            for index in next.indices where next[index] != drones[index].value {
                try stage(&next[index], over: drones[index].value, in: &attempt)
            }
        }.written
        delivery.version = written[start.value.key] ?? delivery.version
        for (index, drone) in next.enumerated() {
            guard let version = written[drone.key] else { continue }
            await publishAlerts(of: drone.id, from: drones[index].value.alerts, to: drone.alerts)
            drones[index] = Versioned(drone, version: version)
            await publishDrone(drones[index], document: drone.storedBytes())
        }
        return (delivery, drones)
    }

    /// Adds a delivery's write to an attempt, and moves its events there.
    func stage(_ delivery: inout Delivery, in attempt: inout DocumentChange) throws {
        let ttlMs = delivery.status.isClosed ? settings.closedDeliveryTtlMs : nil
        try attempt.set(delivery.storedBytes(), formatVersion: Delivery.formatVersion, at: delivery.key, ttlMs: ttlMs)
        attempt.records += FleetEvent.records(of: delivery, publisher: publisher, nowMs: nowMs())
        if delivery.events.isEmpty {
            attempt.records.append(FleetEvent.etaRecord(of: delivery, publisher: publisher, nowMs: nowMs()))
        }
        delivery.events = []
    }
}
