package import DroneDispatchRules

/// What the gateway knows of the fleet's deliveries: those that are open, and how long those took that were assigned or
/// closed within the last minutes. A value that takes deliveries in any order, any number of times.
package struct ServiceLevels: Sendable {
    /// What is known of one delivery.
    private struct Entry: Sendable {
        var revision: Int
        var status: DeliveryStatus
        /// Waiting counts from here, so an order that is scheduled ahead does not look slow.
        var readyMs: Int64
        var latestMs: Int64?
        var assignedAtMs: Int64?
        var deliveredAtMs: Int64?
        var etaMs: Int64?
        var droneID: String?
        var reason: String?
        var reference: String?
        /// When it was last heard of.
        var heardMs: Int64
    }

    /// A delivery that somebody should look at.
    package struct Alert: Sendable, Hashable {
        /// What is wrong.
        package enum Kind: String, Sendable, Hashable {
            /// It should have been delivered.
            case late
            /// It has no drone.
            case waiting
            /// Its latest time has passed.
            case windowMissed = "window_missed"
            /// It has failed with its parcel on board, within the last hour.
            case parcelFailed = "parcel_failed"
        }

        package var kind: Kind
        /// The delivery.
        package var deliveryID: String
        /// Its drone, if it has one.
        package var droneID: String?
        /// Since when, milliseconds since 1970.
        package var sinceMs: Int64
        /// Why it waits or has failed, as far as that is known.
        package var reason: String?
        /// The business's own name for the order.
        package var reference: String?
    }

    /// What happened in a minute.
    package struct Minute: Sendable {
        /// When it began, milliseconds since 1970.
        package let startMs: Int64
        /// Deliveries that were placed, assigned and delivered.
        package fileprivate(set) var placed = 0
        package fileprivate(set) var assigned = 0
        package fileprivate(set) var delivered = 0
        fileprivate var assignments: [Int64] = []
        fileprivate var deliveries: [Int64] = []

        /// From order to assignment.
        package var assignment: Quantiles { Quantiles(assignments) }
        /// From order to drop-off.
        package var delivery: Quantiles { Quantiles(deliveries) }

        fileprivate static let durationsMax = 2_000
    }

    /// Durations at three quantiles, in ms; nil when there were none.
    package struct Quantiles: Sendable, Hashable {
        /// Half of them were not longer.
        package var p50: Int64?
        /// 95 of 100 were not.
        package var p95: Int64?
        /// 99 of 100 were not.
        package var p99: Int64?
        /// How many durations.
        package var count = 0

        /// By nearest rank: the smallest duration that the share does not exceed.
        package init(_ durations: [Int64]) {
            let sorted = durations.sorted()
            count = sorted.count
            func at(_ percent: Int) -> Int64? {
                sorted.isEmpty ? nil : sorted[max(0, (sorted.count * percent + 99) / 100 - 1)]
            }
            p50 = at(50)
            p95 = at(95)
            p99 = at(99)
        }
    }

    /// The statistics of a moment.
    package struct Summary: Sendable {
        /// Open deliveries by status, and those closed within the window, in the order of the statuses.
        package var byStatus: [(status: DeliveryStatus, count: Int)]
        /// From order to assignment, for those assigned within the window.
        package var assignment: Quantiles
        /// From order to drop-off, for those delivered within the window.
        package var delivery: Quantiles
        /// Drop-offs within the window, by the minute. A younger fleet counts from its first order, and at least a minute.
        package var deliveriesPerMinute: Double
    }

    /// Minutes that count as the present.
    package static let windowMs: Int64 = 300_000

    /// How far the minutes go back.
    static let minutesMs: Int64 = 3_600_000
    /// How late a delivery is, and how long it waits, in ms, before somebody should look at it.
    private static let lateMs: Int64 = 60_000
    private static let waitingMs: Int64 = 120_000

    /// Most deliveries that are remembered; beyond it the oldest closed ones go, then the oldest at all.
    private let deliveriesMax: Int
    private var entries: [String: Entry] = [:]
    /// By delivery. They outlast their entries.
    private var failures: [String: Alert] = [:]
    private var minutes: [Int64: Minute] = [:]
    private var activeSinceMs = Int64.max

    package init(deliveriesMax: Int) { self.deliveriesMax = deliveriesMax }

    /// How many deliveries are remembered.
    package var count: Int { entries.count }

    /// Records that the fleet had orders at a time.
    mutating func recordActivity(atMs: Int64) { activeSinceMs = min(activeSinceMs, atMs) }

    /// Takes in a delivery as somebody saw it; an older state than the one that is known changes nothing.
    /// - Parameter changedMs: the time of an event that is replayed.
    package mutating func handle(_ delivery: Delivery, changedMs: Int64? = nil, nowMs: Int64) {
        recordActivity(atMs: delivery.timestampMs)
        let known = entries[delivery.id]
        if let known, known.revision >= delivery.revision { return }
        entries[delivery.id] = Entry(
            revision: delivery.revision, status: delivery.status, readyMs: delivery.readyMs,
            latestMs: delivery.terms.latestMs,
            assignedAtMs: delivery.assignedAtMs, deliveredAtMs: delivery.deliveredAtMs, etaMs: delivery.etaMs,
            droneID: delivery.droneID, reason: delivery.reason, reference: delivery.terms.reference,
            heardMs: changedMs ?? nowMs)
        if delivery.status == .failed, delivery.pickedUpAtMs != nil {
            recordFailure(of: delivery, atMs: changedMs ?? nowMs)
        }
        if known == nil { count(at: delivery.timestampMs, nowMs) { $0.placed += 1 } }
        if let atMs = delivery.assignedAtMs, known?.assignedAtMs == nil {
            count(at: atMs, nowMs) {
                $0.assigned += 1
                if $0.assignments.count < Minute.durationsMax { $0.assignments.append(max(0, atMs - delivery.readyMs)) }
            }
        }
        if delivery.status == .delivered, let atMs = delivery.deliveredAtMs, known?.deliveredAtMs == nil {
            count(at: atMs, nowMs) {
                $0.delivered += 1
                if $0.deliveries.count < Minute.durationsMax { $0.deliveries.append(atMs - delivery.readyMs) }
            }
        }
        if entries.count > deliveriesMax { forget(nowMs) }
    }

    /// Open deliveries of which nothing was heard since a moment, the longest quiet first.
    package func quiet(sinceMs: Int64, most: Int) -> [String] {
        let quiet = entries.filter { !$0.value.status.isClosed && $0.value.heardMs < sinceMs }
        return quiet.sorted { ($0.value.heardMs, $0.key) < ($1.value.heardMs, $1.key) }.prefix(most).map(\.key)
    }

    /// Takes in a delivery as it is stored now; nil for one that is there no more.
    package mutating func refresh(_ id: String, _ delivery: Delivery?, nowMs: Int64) {
        guard let delivery else {
            entries[id] = nil
            return
        }
        handle(delivery, nowMs: nowMs)
        entries[id]?.heardMs = nowMs
    }

    private mutating func recordFailure(of delivery: Delivery, atMs: Int64) {
        if failures.count >= deliveriesMax { failures = failures.filter { $0.value.sinceMs > atMs - Self.minutesMs } }
        guard failures.count < deliveriesMax, failures[delivery.id] == nil else { return }
        failures[delivery.id] = Alert(
            kind: .parcelFailed, deliveryID: delivery.id, droneID: delivery.droneID, sinceMs: atMs,
            reason: delivery.reason, reference: delivery.terms.reference)
    }

    private mutating func count(at atMs: Int64, _ nowMs: Int64, _ change: (inout Minute) -> Void) {
        guard atMs > nowMs - Self.minutesMs, atMs <= nowMs + 60_000 else { return }
        let start = atMs - atMs % 60_000
        if minutes[start] == nil { minutes = minutes.filter { $0.key > nowMs - Self.minutesMs } }
        change(&minutes[start, default: Minute(startMs: start)])
    }

    /// The minutes of the last hour in which something happened, oldest first.
    package var lastHour: [Minute] { minutes.values.sorted { $0.startMs < $1.startMs } }

    /// Deliveries that somebody should look at: the failed parcels, newest first, and then the open ones, longest first.
    package func alerts(nowMs: Int64) -> [Alert] {
        let failed = failures.values.filter { $0.sinceMs > nowMs - Self.minutesMs }
        return failed.sorted { ($1.sinceMs, $0.deliveryID) < ($0.sinceMs, $1.deliveryID) } + openAlerts(nowMs: nowMs)
    }

    private func openAlerts(nowMs: Int64) -> [Alert] {
        entries.compactMap { id, entry -> Alert? in
            if !entry.status.isClosed, let latestMs = entry.latestMs, nowMs > latestMs {
                return Alert(
                    kind: .windowMissed, deliveryID: id, droneID: entry.droneID, sinceMs: latestMs,
                    reason: entry.reason, reference: entry.reference
                )
            }
            return switch entry.status {
            case .pending where nowMs - entry.readyMs > Self.waitingMs:
                Alert(
                    kind: .waiting, deliveryID: id, droneID: nil, sinceMs: entry.readyMs, reason: entry.reason,
                    reference: entry.reference)
            case .assigned, .inFlight:
                entry.etaMs.flatMap { eta in
                    nowMs - eta > Self.lateMs
                        ? Alert(
                            kind: .late, deliveryID: id, droneID: entry.droneID, sinceMs: eta, reason: nil,
                            reference: entry.reference) : nil
                }
            default: nil
            }
        }.sorted { ($0.sinceMs, $0.deliveryID) < ($1.sinceMs, $1.deliveryID) }
    }

    /// The statistics of a moment; forgets what will count in none any more.
    package mutating func summary(nowMs: Int64) -> Summary {
        let since = nowMs - Self.windowMs
        entries = entries.filter {
            !$0.value.status.isClosed || $0.value.heardMs >= since || ($0.value.deliveredAtMs ?? 0) >= since
        }
        failures = failures.filter { $0.value.sinceMs > nowMs - Self.minutesMs }
        var counts: [DeliveryStatus: Int] = [:]
        var assignments: [Int64] = []
        var deliveries: [Int64] = []
        for entry in entries.values {
            counts[entry.status, default: 0] += 1
            if let at = entry.assignedAtMs, at >= since { assignments.append(max(0, at - entry.readyMs)) }
            if entry.status == .delivered, let at = entry.deliveredAtMs, at >= since {
                deliveries.append(at - entry.readyMs)
            }
        }
        return Summary(
            byStatus: DeliveryStatus.allCases.map { ($0, counts[$0] ?? 0) }, assignment: Quantiles(assignments),
            delivery: Quantiles(deliveries),
            deliveriesPerMinute: Double(deliveries.count) * 60_000
                / Double(max(60_000, nowMs - max(since, activeSinceMs))))
    }

    private mutating func forget(_ nowMs: Int64) {
        let oldestFirst = entries.sorted {
            ($0.value.status.isClosed ? 0 : 1, $0.value.readyMs, $0.key)
                < ($1.value.status.isClosed ? 0 : 1, $1.value.readyMs, $1.key)
        }
        // A tenth at once, so that sorting is rare.
        for entry in oldestFirst.prefix(max(1, deliveriesMax / 10)) { entries[entry.key] = nil }
    }
}
