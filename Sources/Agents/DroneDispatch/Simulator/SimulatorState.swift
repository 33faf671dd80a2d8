package import DroneDispatchRules

/// The drones a simulator process flies, as a value: it learns what the cluster holds and says which writes are due.
package struct SimulatorState: Sendable {
    /// A write that is due: the drone as it was read and as it flies on.
    package struct Move: Sendable, Hashable {
        /// The drone as it is in the cluster.
        package var old: Versioned<Drone>
        /// The drone now.
        package var new: Drone
        /// Milliseconds of flight that `new` is ahead of `old`, in simulated time.
        package var milliseconds: Int64
        /// What happened meanwhile.
        package var events: [DroneEvent]
        /// Whether there was a place for it at its charge point.
        package var mayCharge: Bool
        /// The plan by which `new` flies on.
        package var plan: FlightPlan?

        /// Whether a ``FleetEvent/Movement`` says all that the dispatcher needs. To separate a drone it also needs height and speed.
        var isOnlyMovement: Bool {
            events.isEmpty && new.timeScale == old.value.timeScale
                && (!new.needsClearance
                    || (new.altitudeM == old.value.altitudeM && abs(new.speed - old.value.speed) < 0.1))
        }

        /// The drone as it picks its parcel up, if it does.
        package var pickingUp: Drone? {
            guard events.contains(.reachedOrigin) else { return nil }
            var drone = new
            drone.mission?.stage = .toDestination
            return drone
        }
    }

    /// What a drone gains at a charge point, in percent, before that is written: half of a large fleet may charge, and nobody decides
    /// by less.
    private static let chargedStepPercent = 2.0

    private struct Entry {
        var stored: Versioned<Drone>
        /// Up to when it has been flown, by the monotonic clock, ms.
        var flownToMs: Int64
        /// Whether the version is known to be stale: it is read again before the next move.
        var isStale = false
        /// The plan of `stored`, if this process wrote it under the present city.
        var plan: FlightPlan?
        /// When this process last wrote it, by the monotonic clock, ms.
        var writtenAtMs: Int64?
    }

    private let settings: FleetSettings
    private var city: City
    private var motion: DroneMotion
    private let speedFactor: Double
    private let slotCount: Int
    private var ownedSlots: [Bool]
    private var entries: [Entry] = []
    private var places: [String: Int] = [:]
    /// Drones of the whole fleet, and those that others fly and that stand at a charge point.
    private var fleetCount = 0
    private var othersCharging: [Drone] = []
    /// Who may charge, as of the beginning of this tick.
    private var queues: ChargeQueues?
    /// The time of this tick in milliseconds since 1970, which clearances are given in.
    private var wallMs: Int64 = 0

    /// Flies nothing yet.
    /// - Parameters:
    ///   - speedFactor: simulated milliseconds in one real one.
    ///   - slots: into how many shares the fleet is divided, the same for all processes.
    package init(settings: FleetSettings, city: City, speedFactor: Double, slots: Int) {
        var settings = settings
        settings.flightSpeed = speedFactor
        self.settings = settings
        self.city = city
        motion = DroneMotion(settings: settings, city: city)
        self.speedFactor = speedFactor
        slotCount = max(1, slots)
        ownedSlots = Array(repeating: false, count: slotCount)
    }

    /// Drones being flown.
    package var count: Int { entries.count }

    /// The drone as last seen; nil for one that is not flown here.
    package func drone(_ id: String) -> Drone? { places[id].map { entries[$0].stored.value } }

    /// Whether a drone falls to this process.
    package func owns(_ droneID: String) -> Bool {
        ownedSlots[FleetShare.slot(of: droneID, slots: slotCount)]
    }

    /// Whether this process flies the drones of a slot.
    func owns(slot: Int) -> Bool { ownedSlots[slot] }

    /// Takes in the present city. If it has changed, every flight is planned again.
    package mutating func change(city: City) {
        guard city != self.city else { return }
        self.city = city
        motion = DroneMotion(settings: settings, city: city)
        for place in entries.indices { entries[place].plan = nil }
    }

    /// Takes in the whole fleet as a scan has found it, for the queues at the charge points.
    package mutating func seeFleet(_ drones: [Drone]) {
        fleetCount = drones.count
        othersCharging = drones.filter { Self.usesCharger($0) && (!owns($0.id) || $0.isVehicle) }
    }

    /// Takes a slot; its drones come by ``see(_:nowMs:)``.
    package mutating func own(slot: Int) {
        ownedSlots[slot] = true
    }

    /// Gives a slot up, and its drones.
    package mutating func disown(slot: Int) {
        ownedSlots[slot] = false
        entries.removeAll { FleetShare.slot(of: $0.stored.value.id, slots: slotCount) == slot }
        rebuildPlaces()
    }

    /// Takes in a drone as it is in the cluster; older versions and others' drones are skipped.
    ///
    /// Time counts for a drone from the moment it is first seen, and while it flies; one that stood still begins its
    /// flight when its new state is seen.
    package mutating func see(_ drone: Versioned<Drone>, nowMs: Int64) {
        guard owns(drone.value.id) else { return }
        // A real vehicle reports for itself.
        guard !drone.value.isVehicle else { return gone(drone.value.id) }
        guard let place = places[drone.value.id] else {
            places[drone.value.id] = entries.count
            entries.append(Entry(stored: drone, flownToMs: nowMs))
            return
        }
        guard drone.version > entries[place].stored.version || entries[place].isStale else { return }
        if !Self.hasToMove(entries[place].stored.value) { entries[place].flownToMs = nowMs }
        entries[place].stored = drone
        entries[place].plan = nil
        entries[place].isStale = false
    }

    /// A drone that a scan did not find.
    package mutating func gone(_ droneID: String) {
        guard let place = places[droneID] else { return }
        entries.remove(at: place)
        rebuildPlaces()
    }

    /// The writes that are due now, in the order the drones were first seen.
    /// - Parameters:
    ///   - part: which of the `parts` of the fleet it is the turn of, from 0 on.
    package mutating func moves(nowMs: Int64, wallMs: Int64 = 0, part: Int = 0, of parts: Int = 1) -> [Move] {
        self.wallMs = wallMs
        let queues =
            (part == 0 ? nil : self.queues)
            ?? ChargeQueues(
                entries.lazy.map(\.stored.value).filter(Self.usesCharger) + othersCharging, city: city,
                settings: settings, fleet: max(fleetCount, entries.count))
        self.queues = queues
        var moves: [Move] = []
        for place in stride(from: part, to: entries.count, by: parts)
        where !entries[place].isStale
            && (Self.hasToMove(entries[place].stored.value) || isAtPointThatIsGone(entries[place].stored.value))
        {
            if let move = dueMove(at: place, queues: queues, nowMs: nowMs) { moves.append(move) }
        }
        return moves
    }

    private mutating func dueMove(at place: Int, queues: ChargeQueues, nowMs: Int64) -> Move? {
        let entry = entries[place]
        let drone = entry.stored.value
        let mayCharge = queues.mayCharge(drone)
        // Who queues gains nothing by the time that passes.
        let milliseconds = drone.isQueued && !mayCharge ? 0 : simulated(nowMs - entry.flownToMs)
        let move = move(entry.stored, milliseconds: milliseconds, mayCharge: mayCharge, plan: entry.plan)
        // A drone that waits on the ground must not fly that time later.
        if move == nil, milliseconds > 0 || drone.isQueued { entries[place].flownToMs = nowMs }
        // The dispatcher gives up a mission whose drone is silent, so one that waits for an area to open keeps reporting.
        let isReportDue =
            drone.status == .busy && entry.writtenAtMs.map { nowMs - $0 >= settings.silentAfterMs / 4 } ?? true
        if let move { return isReportDue || Self.isWorthWriting(move) ? move : nil }
        guard isReportDue, milliseconds > 0 else { return nil }
        return Move(old: entry.stored, new: drone, milliseconds: milliseconds, events: [], mayCharge: mayCharge)
    }

    private static func isWorthWriting(_ move: Move) -> Bool {
        let (old, new) = (move.old.value, move.new)
        guard move.events.isEmpty, old.isAtCharge, new.isAtCharge, old.status == new.status,
            old.isQueued == new.isQueued, old.timeScale == new.timeScale
        else { return true }
        return new.battery - old.battery >= chargedStepPercent
    }

    /// The same flight from another starting state: what to write when somebody else wrote first. Nil when that state
    /// does not fly.
    package func move(
        _ stored: Versioned<Drone>, milliseconds: Int64, mayCharge: Bool = true, mayPickUp: Bool = true,
        plan: FlightPlan? = nil
    ) -> Move? {
        guard milliseconds > 0, !stored.value.isVehicle else { return nil }
        var start = stored.value
        start.setTimeScale(speedFactor)
        if start.fault == .silent {
            // It reports again.
            start.fault = nil
            start.status = .idle
        }
        if isAtPointThatIsGone(start) { start = start.awayFromCharge() }
        var plan = plan
        var (new, events) = motion.step(
            start, following: &plan, milliseconds: milliseconds, mayCharge: mayCharge, mayPickUp: mayPickUp,
            endMs: wallMs)
        // One that ran empty on its way to a charge point is out of service like any other.
        new = events.contains(.outOfReach) ? new.stopped(by: .outOfReach) : new.checked()
        guard new != stored.value else { return nil }
        return Move(old: stored, new: new, milliseconds: milliseconds, events: events, mayCharge: mayCharge, plan: plan)
    }

    /// The same flight without the parcel, which the drone does not get, or not yet: it waits at the pick-up. Nil when it stands there
    /// already; the time that passes there does not take it further later.
    package mutating func withoutPickUp(_ move: Move, at nowMs: Int64) -> Move? {
        if let place = places[move.new.id] { entries[place].flownToMs = nowMs }
        return self.move(move.old, milliseconds: move.milliseconds, mayCharge: move.mayCharge, mayPickUp: false)
    }

    /// A move was written.
    package mutating func written(_ drone: Versioned<Drone>, at nowMs: Int64, plan: FlightPlan? = nil) {
        guard let place = places[drone.value.id] else { return }
        (entries[place].plan, entries[place].writtenAtMs) = (plan, nowMs)
        entries[place].stored = drone
        entries[place].flownToMs = nowMs
        entries[place].isStale = false
    }

    /// A move's outcome is not known: the drone is left alone until it has been read again.
    ///
    /// Its time is taken as flown: a drone that pauses is better than one that flies the same second twice.
    package mutating func unknown(_ droneID: String, at nowMs: Int64) {
        guard let place = places[droneID] else { return }
        entries[place].isStale = true
        entries[place].flownToMs = nowMs
    }

    /// The drones that must be read again before they move.
    package var staleIDs: [String] { entries.filter(\.isStale).map(\.stored.value.id) }

    /// The ids of all drones flown here.
    package var droneIDs: [String] { entries.map(\.stored.value.id) }

    /// Whether a drone has something to fly, to charge or to say; the others need no write.
    private static func hasToMove(_ drone: Drone) -> Bool {
        drone.isUnderWay || drone.isQueued || drone.fault == .silent
    }

    /// Whether a drone stands at a charge point that the city has no more.
    private func isAtPointThatIsGone(_ drone: Drone) -> Bool {
        guard drone.isAtCharge, let id = drone.chargePointID else { return false }
        return !city.chargePoints.contains { $0.id == id }
    }

    private static func usesCharger(_ drone: Drone) -> Bool {
        drone.isAtCharge && (drone.status == .charging || drone.status == .retiring)
    }

    private func simulated(_ realMs: Int64) -> Int64 {
        Int64((Double(max(0, realMs)) * speedFactor).rounded())
    }

    private mutating func rebuildPlaces() {
        places.removeAll(keepingCapacity: true)
        for (place, entry) in entries.enumerated() { places[entry.stored.value.id] = place }
    }
}
