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

    /// All deliveries with ids from `from` on, oldest first, page by page.
    package func forEachDelivery(
        from: String = "", isPaced: Bool = false, _ body: (Versioned<Delivery>) -> Void
    ) async throws(FleetStoreError) {
        let after = from.isEmpty ? [] : Array((FleetNames.deliveryPrefix + from.dropLast()).utf8)
        try await forEach(Delivery.self, after: after, isPaced: isPaced) { delivery in
            if delivery.value.id >= from { body(delivery) }
            return true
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
        try await update(start) { delivery in
            guard let next = try change(delivery) else { return nil }
            return (next, next.storedBytes(), next.status.isClosed ? settings.closedDeliveryTtlMs : nil)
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
            do throws(ClientError) {
                // This topic comes first. A dispatcher that has read one of the others overwrites the marks with its next change.
                let events = delivery.value.marks.map { DeliveryEvent.record(of: $0, delivery.value) }
                try await cluster.publish(FleetNames.deliveryEvents, events)
                for mark in delivery.value.marks {
                    let event = FleetEvent.record(delivery, mark: mark, publisher: publisher, nowMs: nowMs())
                    try await cluster.publish(event.topic, [event.record])
                }
            } catch {
                throw FleetStoreError.cluster(error)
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
