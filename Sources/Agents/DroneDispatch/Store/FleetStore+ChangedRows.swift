import ApplicationKit
import DroneDispatchRules
import StormoClient
import Wire

/// Finds the rows of an order file that may correct an order which has been placed.
extension FleetStore {
    /// By line, the new rows whose reference has a delivery that no row of the file has placed, each with that delivery.
    ///
    /// A delivery counts while it is open, and if it was delivered for as long as an import remembers its rows.
    func deliveriesDuplicated(by orders: [OrderFile.Order]) async throws(FleetStoreError) -> [Int: Delivery] {
        let prefixes = orders.map { $0.terms.reference.map(ReferenceIndex.prefixes(alike:)) ?? [] }
        let sinceMs = nowMs() - Int64(IdempotencyClaim.lifetimeMs)
        var earlier: [String: [Delivery]] = [:]
        try await forEachDelivery(withIDs: deliveryIDs(under: Set(prefixes.joined()))) { _, found in
            guard let delivery = found?.value, let reference = delivery.terms.reference else { return true }
            if !delivery.status.isClosed || delivery.status == .delivered && delivery.timestampMs > sinceMs {
                for prefix in ReferenceIndex.prefixes(of: reference) { earlier[prefix, default: []].append(delivery) }
            }
            return true
        }
        let rows = zip(orders, prefixes).map { (order: $0, earlier: $1.flatMap { earlier[$0] ?? [] }) }
            .filter { !$0.earlier.isEmpty }
        let ids = try await pipelined(rows, inFlightMax: 64) { row throws(FleetStoreError) in
            try await self.deliveryID(placedUnder: row.order.idempotencyKey)
        }
        let placed = Set(ids.compactMap(\.self))
        var duplicated: [Int: Delivery] = [:]
        for (row, id) in zip(rows, ids) where id == nil {
            duplicated[row.order.line] = row.earlier.first { !placed.contains($0.id) }
        }
        return duplicated
    }

    /// Each page of the index begins at the next wanted prefix, so a few references and a million both take few scans.
    private func deliveryIDs(under prefixes: Set<String>) async throws(FleetStoreError) -> [String] {
        var (wanted, ids, after) = (prefixes.sorted()[...], [String](), "")
        while let first = wanted.first {
            var pages = KeyPages(
                cluster, prefix: ReferenceIndex.keyPrefix, after: Array(max(first, after).utf8), keysOnly: true)
            for key in try await next(of: &pages, limit: WireLimits.scanItemsMax)?.map(\.key.description) ?? []
            where prefixes.contains(String(key.prefix(first.count))) { ids.append(String(key.dropFirst(first.count))) }
            guard let last = pages.resumeAfter else { break }
            after = String(decoding: last, as: UTF8.self)
            wanted = wanted.drop { $0 < after.prefix(first.count) }
        }
        return ids
    }
}
