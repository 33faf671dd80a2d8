import CommandKit
import DroneDispatchRules
import Settings
import StormoClient

/// How long deliveries take: of those of the last minutes.
struct ServiceLevelReport: Encodable, Sendable {
    /// Durations in ms at three quantiles; nil where there were none.
    struct Durations: Encodable, Sendable {
        let p50: Int64?
        let p95: Int64?
        let p99: Int64?
        let count: Int

        init(_ quantiles: ServiceLevels.Quantiles) {
            (p50, p95, p99, count) = (quantiles.p50, quantiles.p95, quantiles.p99, quantiles.count)
        }

        /// One line for people.
        var text: String {
            guard let p50, let p95, let p99 else { return "none in the last 5 minutes" }
            let parts = [("p50", p50), ("p95", p95), ("p99", p99)].map { name, ms in
                "\(name) \(ms < 10_000 ? "\(ms) ms" : Text.duration(ms: UInt64(max(0, ms))))"
            }
            return parts.joined(separator: LiveLine.separator) + "\(LiveLine.separator)\(count) deliveries"
        }
    }

    let byStatus: [String: Int]
    let deliveriesPerMinute: Double
    let assignmentMs: Durations
    let deliveryMs: Durations

    /// Deliveries that are looked at, at most.
    private static let deliveriesMax = 500_000

    /// Reads what is open and what was closed lately.
    init(_ fleet: FleetStore<StormoClient>) async throws {
        var levels = try await fleet.serviceLevels(spanMs: ServiceLevels.windowMs, deliveriesMax: Self.deliveriesMax)
        let summary = levels.summary(nowMs: fleet.nowMs())
        byStatus = Dictionary(summary.byStatus.map { ($0.status.rawValue, $0.count) }) { first, _ in first }
        deliveriesPerMinute = summary.deliveriesPerMinute
        assignmentMs = Durations(summary.assignment)
        deliveryMs = Durations(summary.delivery)
    }

    /// The report for people.
    var lines: [String] {
        let open = [DeliveryStatus.pending, .assigned, .inFlight].map {
            "\(byStatus[$0.rawValue] ?? 0) \($0.rawValue)"
        }
        return [
            "deliveries  \(open.joined(separator: ", ")), \(Text.fixed(deliveriesPerMinute, digits: 1)) delivered a minute",
            "assigned    \(assignmentMs.text)",
            "delivered   \(deliveryMs.text)",
        ]
    }
}
