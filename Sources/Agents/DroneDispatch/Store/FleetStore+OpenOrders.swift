import ApplicationKit
import DroneDispatchRules
import Logging
import StormoClient
import Wire
import WireTransport

/// The document `deliveries_open`, by which open deliveries are found without reading the closed ones.
///
/// Invariant: each open delivery that was ordered before `mark` is in `ids`. A closed delivery never opens again, so an old
/// checkpoint stays valid, whichever dispatcher wrote it.
struct OrderCheckpoint: StoredDocument, Codable, Equatable {
    /// More orders than this after the mark are found sooner by a scan.
    static let laterOrdersMax: UInt64 = 500_000

    private var version = formatVersion
    /// A position in `delivery_requests`, where every release publishes its orders.
    let mark: TopicMark
    /// Sorted. Some may be closed by now.
    let ids: [String]

    init(mark: TopicMark, ids: Set<String>) { (self.mark, self.ids) = (mark, ids.sorted()) }
}

extension FleetStore {
    private static var readsInFlightMax: Int { 32 }

    /// Returns the stored checkpoint; nil if it is absent or unreadable.
    func storedCheckpoint() async throws(FleetStoreError) -> OrderCheckpoint? {
        try await get(FleetNames.openDeliveries).flatMap {
            try? OrderCheckpoint.decode($0.value, at: FleetNames.openDeliveries)
        }
    }

    /// Returns false for a checkpoint that is too large for a value. The stored one then remains valid.
    func save(_ checkpoint: OrderCheckpoint) async throws(FleetStoreError) -> Bool {
        guard let bytes = documents.bytes(of: checkpoint), bytes.count <= WireLimits.valueBytesMax else { return false }
        do {
            try await documents.replace(
                FleetNames.openDeliveries, with: bytes, formatVersion: OrderCheckpoint.formatVersion)
        } catch { throw .cluster(error) }
        return true
    }

    func endOfOrders() async throws(FleetStoreError) -> TopicMark {
        do { return try await cluster.mark(of: FleetNames.deliveryRequests, atMs: nil) } catch { throw .cluster(error) }
    }

    /// Adds the orders that were placed after a checkpoint. Returns nil if the topic no longer has all of them.
    func caughtUp(_ checkpoint: OrderCheckpoint?) async throws(FleetStoreError) -> OrderCheckpoint? {
        guard let checkpoint else { return nil }
        let end = try await endOfOrders()
        guard let ranges = checkpoint.mark.ranges(to: end),
            ranges.reduce(0, { $0 + UInt64($1.count) }) <= OrderCheckpoint.laterOrdersMax
        else { return nil }
        var ids = Set(checkpoint.ids)
        do throws(ClientError) {
            try await cluster.read(FleetNames.deliveryRequests, in: ranges) { record in
                // Any client can publish to the topic.
                let id = String(decoding: record.key ?? [], as: UTF8.self)
                if DeliveryID.timeMs(of: id) != nil { ids.insert(id) }
            }
        } catch {
            guard case .refused(.offsetOutOfRange, _) = error else { throw .cluster(error) }
            return nil
        }
        return OrderCheckpoint(mark: end, ids: ids)
    }

    /// Returns sorted ids among which are all open deliveries; nil if only a scan can find them now.
    func openCandidates() async throws(FleetStoreError) -> [String]? {
        let stored = try await storedCheckpoint()
        return try? await caughtUp(stored)?.ids
    }

    /// Passes every open delivery to `body`, oldest first.
    func forEachOpenDelivery(_ body: (Versioned<Delivery>) -> Void) async throws(FleetStoreError) {
        guard let ids = try await openCandidates() else {
            return try await forEachDelivery { if !$0.value.status.isClosed { body($0) } }
        }
        try await forEachDelivery(withIDs: ids) { _, found in
            if let found, !found.value.status.isClosed { body(found) }
            return true
        }
    }

    /// Passes each id to `body` until it returns false, with its delivery unless that is absent or unreadable.
    /// - Parameter ids: sorted, in either direction.
    func forEachDelivery(
        withIDs ids: [String], isPaced: Bool = false, _ body: (String, Versioned<Delivery>?) -> Bool
    ) async throws(FleetStoreError) {
        var rest = ids[...]
        while !rest.isEmpty {
            let begunMs = SystemClock.monotonicMs
            let batch = rest.prefix(settings.pacedScanItems)
            rest = rest.dropFirst(batch.count)
            let keys = batch.map(FleetNames.delivery)
            let values = try await deliveryValues(at: keys)
            for (id, key) in zip(batch, keys) where !body(id, readable(values[key], at: key)) { return }
            if isPaced, !rest.isEmpty { try await pause(afterPageBegunAtMs: begunMs) }
        }
    }

    private func deliveryValues(at keys: [Key]) async throws(FleetStoreError) -> [Key: VersionedValue] {
        var values: [Key: VersionedValue] = [:]
        // The keys of a backlog are mostly neighbours, which one page holds.
        if keys.count > Self.readsInFlightMax, let first = keys.min() {
            var pages = KeyPages(cluster, prefix: FleetNames.deliveryPrefix, after: first.bytes)
            for item in try await next(of: &pages, limit: keys.count) ?? [] {
                values[item.key] = VersionedValue(item.cell)
            }
        }
        let missing = keys.filter { values[$0] == nil }
        let found = try await pipelined(missing, inFlightMax: Self.readsInFlightMax) { key throws(FleetStoreError) in
            try await self.get(key)
        }
        for (key, value) in zip(missing, found) { values[key] = value }
        return values
    }

    /// Reads the next page of a scan of deliveries, and skips unreadable ones. Returns nil after the last page.
    func nextDeliveries(of pages: inout KeyPages) async throws(FleetStoreError) -> [Versioned<Delivery>]? {
        try await next(of: &pages, limit: WireLimits.scanItemsMax)?.compactMap {
            readable(VersionedValue($0.cell), at: $0.key)
        }
    }

    /// Builds statistics from the open deliveries and the events of the last `spanMs`, each dated by its record.
    func serviceLevels(spanMs: Int64, deliveriesMax: Int) async throws(FleetStoreError) -> ServiceLevels {
        let (topic, now) = (FleetNames.deliveryStatus, nowMs())
        var levels = ServiceLevels(deliveriesMax: deliveriesMax)
        do throws(ClientError) {
            let start = try await cluster.mark(of: topic, atMs: UInt64(max(0, now - spanMs)))
            if start.offsets.contains(where: { $0 > 0 }) { levels.recordActivity(atMs: now - spanMs) }
            let ranges = start.ranges(to: try await cluster.mark(of: topic, atMs: nil))
            try await cluster.read(topic, in: ranges ?? []) { record in
                // The open ones are read below, where a deleted one is missing.
                guard case .delivery(let delivery, _)? = try? FleetEvent(record, topic: topic), delivery.status.isClosed
                else { return }
                levels.handle(delivery, changedMs: Int64(clamping: record.timestampMs), nowMs: now)
            }
        } catch { throw .cluster(error) }
        try await forEachOpenDelivery { levels.handle($0.value, nowMs: now) }
        return levels
    }
}
