import ApplicationKit
package import DroneDispatchRules
import StormoClient
import Wire
import WireTransport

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
    ///   - reference: only deliveries with this one, regardless of case.
    package func deliveries(
        cursor: String? = nil, limit: Int = 100, statuses: Set<DeliveryStatus>? = nil, reference: String? = nil
    ) async throws(FleetStoreError) -> DeliveryPage {
        if let cursor, DeliveryID.timeMs(of: cursor) == nil {
            throw .invalid([.init("cursor", "expected the next_cursor of a page, found \"\(cursor.prefix(64))\"")])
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
                let stored =
                    reference == nil ? VersionedValue(item.cell) : try await get(FleetNames.delivery(id(item.key)))
                guard let delivery = readable(stored, id: id(item.key)),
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
        try await forEachPage(prefix: FleetNames.deliveryPrefix, after: after, isPaced: isPaced) { items in
            for item in items {
                let id = String(item.key.description.dropFirst(FleetNames.deliveryPrefix.count))
                if id >= from, let delivery = readable(VersionedValue(item.cell), id: id) { body(delivery) }
            }
            return true
        }
    }

    /// Hands over all documents behind a prefix, page by page, as long as `body` wants more.
    /// - Parameter isPaced: reads small pages with pauses between them: a large fleet read at once delays orders.
    func forEachPage(
        prefix: String, after: [UInt8] = [], isPaced: Bool, _ body: ([ScanItem]) -> Bool
    ) async throws(FleetStoreError) {
        var pages = KeyPages(cluster, prefix: prefix, after: after)
        while true {
            let begunMs = SystemClock.monotonicMs
            let items = try await next(of: &pages, limit: isPaced ? settings.pacedScanItems : WireLimits.scanItemsMax)
            guard let items, body(items), pages.resumeAfter != nil else { return }
            guard isPaced else { continue }
            let pauseMs = Double(SystemClock.monotonicMs - begunMs) * (1 / settings.scanShare - 1)
            do { try await Task.sleep(for: .milliseconds(pauseMs)) } catch { throw .cluster(.closed) }
        }
    }

    func next(of pages: inout KeyPages, limit: Int) async throws(FleetStoreError) -> [ScanItem]? {
        do { return try await pages.next(limit: limit) } catch { throw .cluster(error) }
    }

    /// A listed delivery; nil, with a warning, for a document that cannot be read.
    private func readable(_ stored: VersionedValue?, id: String) -> Versioned<Delivery>? {
        guard let stored else { return nil }
        do {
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
            try StoredJSON.requireFormat(of: stored.value, at: Key(key), upTo: DeliveryDocument.version)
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
            FleetNames.delivery(start.value.id), from: start, formatVersion: DeliveryDocument.version,
            read: Self.readDelivery(start.value.id)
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
