import ApplicationKit
import CSV
package import DroneDispatchRules

/// Deliveries as CSV. The columns of an order have the names under which ``OrderFile`` reads them.
private enum DeliveryExport {
    private typealias Cell = @Sendable (Delivery) -> String?

    private static let columns: [(name: String, cell: Cell)] = [
        ("id", { text($0.id) }), ("reference", { text($0.terms.reference) }), ("status", { $0.status.rawValue }),
        ("priority", { $0.terms.priority.rawValue }), ("time", { time($0.timestampMs) }),
        ("earliest", { time($0.terms.earliestMs) }), ("latest", { time($0.terms.latestMs) }),
        ("origin_lat", { "\($0.origin.latitude)" }), ("origin_lon", { "\($0.origin.longitude)" }),
        ("destination_lat", { "\($0.destination.latitude)" }), ("destination_lon", { "\($0.destination.longitude)" }),
        ("weight_kg", { "\($0.weightKg)" }), ("zone", { text($0.zone) }), ("drone_id", { text($0.droneID) }),
        ("assigned_at", { time($0.assignedAtMs) }), ("picked_up_at", { time($0.pickedUpAtMs) }),
        ("delivered_at", { time($0.deliveredAtMs) }), ("late", { "\($0.isLate)" }), ("reason", { text($0.reason) }),
    ]

    /// Begins with a byte order mark, without which Excel does not read the text as UTF-8.
    static let header = "\u{FEFF}" + columns.map(\.name).joined(separator: ",") + "\r\n"

    static func line(_ delivery: Delivery) -> String {
        columns.map { $0.cell(delivery) ?? "" }.joined(separator: ",") + "\r\n"
    }

    private static func text(_ text: String?) -> String? { text.map(CSVCell.escaped) }
    private static func time(_ ms: Int64?) -> String? { ms.map { Moment($0).text } }
}

extension FleetStore {
    /// Passes the deliveries as CSV to `write`, newest first and one page at a time.
    package func exportDeliveries(
        status: DeliveryStatus? = nil, reference: String? = nil, to write: ([UInt8]) async throws -> Void
    ) async throws {
        var header = DeliveryExport.header
        try await forEachDeliveryPage(status: status, reference: reference) { page in
            try await write(Array((header + page.map(DeliveryExport.line).joined()).utf8))
            header = ""
        }
    }

    /// Passes the deliveries to `body`, newest first. There is at least one page, which may be empty.
    func forEachDeliveryPage(
        status: DeliveryStatus?, reference: String?, _ body: ([Delivery]) async throws -> Void
    ) async throws {
        var cursor: String?
        repeat {
            let page = try await deliveries(
                cursor: cursor, limit: 1_000, statuses: status.map { [$0] }, reference: reference)
            try await body(page.deliveries.map(\.value))
            cursor = page.nextCursor
        } while cursor != nil
    }
}
