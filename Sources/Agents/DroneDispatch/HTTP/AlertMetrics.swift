import ApplicationKit
import DroneDispatchRules
import Logging
import StormoClient
import Synchronization
import Telemetry
import Wire

/// Counts the alerts about drones for `/metrics`. It reads the fleet again after each event of an alert.
final class AlertMetrics: Sendable {
    /// The least time between two readings of the fleet, in ms.
    private static let pauseMs: UInt64 = 1_000
    /// The most time between two readings, in ms: it bounds how long a lost event is missed.
    private static let ageMaxMs: Int64 = 60_000

    private struct Counts {
        /// Nil before the first reading.
        var open: [DroneAlert.Kind]?
        var raised: [DroneAlert.Kind: Int] = [:]
        var dueMs: Int64 = 0
    }

    private let fleet: FleetStore<StormoClient>
    private let counts = Mutex(Counts())

    init(_ fleet: FleetStore<StormoClient>) { self.fleet = fleet }

    func write(to text: inout PrometheusText) {
        let (open, raised) = counts.withLock { ($0.open, $0.raised) }
        let (gauge, counter) = ("stormo_fleet_alerts", "stormo_fleet_alerts_raised_total")
        text.begin(counter, .counter, "Alerts about drones that the whole fleet has raised since this gateway started.")
        for kind in DroneAlert.Kind.allCases { text.sample(counter, [("kind", kind.rawValue)], raised[kind] ?? 0) }
        guard let open else { return }
        text.begin(gauge, .gauge, "Open alerts about drones.")
        for kind in DroneAlert.Kind.allCases {
            text.sample(gauge, [("kind", kind.rawValue)], open.count { $0 == kind })
        }
    }

    /// Counts raised alerts until the task is cancelled.
    func followEvents() async {
        await fleet.follow(FleetNames.fleetAlerts, pausesMs: 500...10_000) { record in
            guard let event = try? AlertDocument(storedBytes: record.value) else { return }
            self.counts.withLock {
                $0.dueMs = 0
                if event.clearedAtMs == nil { $0.raised[event.alert.kind, default: 0] += 1 }
            }
        }
    }

    /// Counts open alerts until the task is cancelled.
    func countOpenAlerts() async {
        await every(ms: Self.pauseMs) {
            let now = fleet.nowMs()
            guard counts.withLock({ $0.dueMs <= now }) else { return }
            counts.withLock { $0.dueMs = now + Self.ageMaxMs }
            let open = try? await fleet.openAlerts(isPaced: true).map(\.alert.kind)
            counts.withLock { if let open { $0.open = open } else { $0.dueMs = 0 } }
        }
    }
}
