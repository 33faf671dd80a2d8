/// What a drone is doing.
package enum DroneStatus: String, Sendable, Hashable, CaseIterable {
    /// Out of service; nothing moves or assigns it until it is woken.
    case inactive
    /// Ready for a delivery.
    case idle
    /// Carrying out its mission.
    case busy
    /// On the way to a charge point, or charging there.
    case charging
    /// On the way to a charge point to be put out of service.
    case retiring
}

/// Why a drone is out of service though nobody ordered it.
package enum DroneFault: String, Sendable, Hashable, CaseIterable {
    /// It stands away from all charge points with an empty battery: somebody has to fetch it.
    case batteryEmpty = "battery_empty"
    /// Its battery takes it to no charge point any more, so it does not take off: somebody has to fetch it.
    case outOfReach = "out_of_reach"
    /// It stands where nobody flies by now, so it does not take off: somebody has to fetch it.
    case inNoFlyArea = "no_fly"
    /// It should report and does not.
    case silent
    /// Somebody has taken it out of service, until somebody puts it back.
    case grounded
    /// One of its open alerts keeps it out of service.
    case suspended
}

/// How far a mission has come.
package enum MissionStage: String, Sendable, Hashable, CaseIterable {
    /// Flying empty to the pick-up.
    case toOrigin = "to_origin"
    /// Flying loaded to the drop-off.
    case toDestination = "to_destination"
    /// Landed at the drop-off.
    case arrived
}

/// The delivery a drone flies, copied into the drone so that flying it needs no other document.
package struct Mission: Sendable, Hashable {
    /// The delivery's id.
    package var deliveryID: String
    /// Where the parcel is picked up.
    package var origin: GeoPoint
    /// Where it is dropped off.
    package var destination: GeoPoint
    /// The parcel's weight in kilograms.
    package var weightKg: Double
    /// How far it has come.
    package var stage: MissionStage
    /// When the drone got it, milliseconds since 1970.
    package var givenAtMs: Int64
    /// Whether the drone takes it; simulated ones always do.
    package var isAccepted: Bool
    /// The parcel is not picked up before this time, in milliseconds since 1970.
    package var earliestMs: Int64?

    /// Makes a mission from its parts; it begins on the way to the origin.
    package init(
        deliveryID: String, origin: GeoPoint, destination: GeoPoint, weightKg: Double, stage: MissionStage = .toOrigin,
        givenAtMs: Int64 = 0, isAccepted: Bool = true
    ) {
        self.deliveryID = deliveryID
        self.origin = origin
        self.destination = destination
        self.weightKg = weightKg
        self.stage = stage
        self.givenAtMs = givenAtMs
        self.isAccepted = isAccepted
    }
}

/// One drone of the fleet.
package struct Drone: Sendable, Hashable {
    /// Unique in the fleet, never changes.
    package var id: String
    /// Its size, never changes.
    package var type: DroneClass
    /// What it is doing.
    package var status: DroneStatus
    /// Energy left, percent of the class's battery, 0…100. An estimate while ``isBatteryUnknown``; 0 if it was never known.
    package var battery: Double
    /// Since when a vehicle's reports have had no battery level, in milliseconds since 1970.
    package var batteryUnknownSinceMs: Int64?
    /// Where it is.
    package var position: GeoPoint
    /// Metres above ground; 0 when landed.
    package var altitudeM: Double
    /// Degrees clockwise from north of the last horizontal movement.
    package var heading: Double
    /// Ground speed, metres per second; 0 while it climbs, descends or stands.
    package var speed: Double
    /// Whether it stands at a charge point.
    package var isAtCharge: Bool
    /// At which one.
    package var chargePointID: String?
    /// The charge point that it was sent to; nil for the nearest one.
    package var sentToID: String?
    /// Since when, milliseconds since 1970.
    package var atChargeSinceMs: Int64?
    /// Whether it waits there for a place.
    package var isQueued = false
    /// Why it is out of service though nobody ordered it.
    package var fault: DroneFault?
    /// Whether an operator keeps it out of service. This outlasts any other fault that comes and goes.
    package var isGrounded = false
    /// Its open alerts, oldest first.
    package var alerts: [DroneAlert] = []
    /// The route that a vehicle was given for its present leg, beginning at its position at that time.
    package var route: [GeoPoint] = []
    /// The flight that a vehicle has on board; nil while it stands without a route.
    package var leg: VehicleLeg?
    /// Whether it takes off only with a clearance. The dispatcher sets this, so no drone waits for a dispatcher that gives none.
    package var needsClearance = false
    /// How much faster than real time its simulator flies it; nil for a vehicle, and until a simulator has said so.
    package var timeScale: Double?
    /// The permission for its present or next flight.
    package var clearance: Clearance?
    /// The place at which an operator has told it to land at once, until it is down.
    package var landingSite: GeoPoint?
    /// What a vehicle's reports have shown of its flight.
    package var log = FlightLog()
    /// A pick-up or drop-off that the vehicle's next report has to confirm.
    package var doubtfulStop: DoubtfulStop?
    /// The offers in a row that a vehicle has neither accepted nor refused in time.
    package var ignoredOffers = 0
    /// Whether it is a real vehicle, which reports for itself; simulators leave it alone.
    package var isVehicle = false
    /// The time that its last report gives, by the vehicle's own clock, milliseconds since 1970.
    package var reportedMs: Int64?
    /// Since when all its reports have been older than ``reportedMs``, in milliseconds since 1970.
    package var behindSinceMs: Int64?
    /// What it carries at most, in kilograms, where that is not what its class does.
    package var payloadLimitKg: Double?
    /// Its cruise speed in metres per second, where that is not its class's.
    package var cruiseSpeedMps: Double?
    /// Its rates of climb and descent, if it has registered any.
    package var rates: VerticalRates?
    /// What it flies; only a busy drone has one.
    package var mission: Mission?
    /// The fencing token of the dispatcher that gave the mission.
    package var token: String?
    /// When this state was written, milliseconds since 1970.
    package var updatedAtMs: Int64

    /// The delivery it carries out, if any.
    package var deliveryID: String? { mission?.deliveryID }
    /// Whether a vehicle's last report had no battery level.
    package var isBatteryUnknown: Bool { batteryUnknownSinceMs != nil }
    /// Whether it is on its way to a charge point or charges there.
    package var isSentToCharge: Bool { status == .charging || status == .retiring }
    /// Whether it is in the air. The sensors of a vehicle that stands are noisy, and not every vehicle reports its height.
    package var isAirborne: Bool { isVehicle ? !isAtCharge && (altitudeM >= 3 || speed >= 2) : altitudeM > 0 }

    /// Makes a drone standing on the ground.
    package init(
        id: String, type: DroneClass, status: DroneStatus, battery: Double, position: GeoPoint,
        altitudeM: Double = 0, heading: Double = 0, speed: Double = 0, isAtCharge: Bool = false,
        mission: Mission? = nil, token: String? = nil, updatedAtMs: Int64 = 0
    ) {
        self.id = id
        self.type = type
        self.status = status
        self.battery = battery
        self.position = position
        self.altitudeM = altitudeM
        self.heading = heading
        self.speed = speed
        self.isAtCharge = isAtCharge
        self.mission = mission
        self.token = token
        self.updatedAtMs = updatedAtMs
    }

    /// The drone with a mission begun.
    package func assigned(_ mission: Mission, token: String?) -> Drone {
        var drone = self
        drone.status = .busy
        drone.mission = mission
        drone.token = token
        (drone.sentToID, drone.route) = (nil, [])
        if !isAirborne { drone.clearance = nil }
        return drone
    }

    /// The drone without its mission: a busy one becomes idle, any other keeps its status.
    package func freed() -> Drone {
        var drone = self
        if isVehicle, mission?.stage == .toDestination {
            drone.raise(
                .parcelOnBoard, "The delivery has ended with its parcel on board. Unload it.", atMs: updatedAtMs)
        }
        if drone.status == .busy {
            // A vehicle that loses its mission in the air is sent to a charge point; simulated drones go there by themselves.
            // Not all of them report how high they are.
            let isOnItsWay = isVehicle && (altitudeM > 0 || speed > 0) && mission.map { $0.stage != .arrived } ?? false
            drone.status = isOnItsWay || isGrounded ? .charging : .idle
        }
        drone.mission = nil
        drone.token = nil
        if mission != nil { drone.route = [] }
        return drone.checked()
    }

    /// The drone taken out of service for a reason. One that is grounded in the air first comes down at a charge point.
    package func stopped(by fault: DroneFault) -> Drone {
        var drone = freed()
        drone.status = fault == .grounded && isAirborne ? .retiring : .inactive
        drone.fault = fault
        drone.sentToID = nil
        if fault == .grounded { drone.isGrounded = true }
        return drone
    }

    /// Removes the fault. A flying vehicle without a mission goes to a charge point.
    mutating func returnToService() {
        fault = nil
        if mission == nil { status = isVehicle && isAirborne ? .charging : .idle }
    }

    /// Sets a known battery level.
    package mutating func setBattery(_ percent: Double) {
        (battery, batteryUnknownSinceMs) = (percent, nil)
        clear(.batteryUnknown)
    }

    /// The drone as it is to be once a no-fly area has come, or gone, where it stands.
    package func standing(inNoFlyArea isForbidden: Bool) -> Drone {
        if isForbidden { return stopped(by: .inNoFlyArea) }
        guard fault == .inNoFlyArea else { return self }
        var drone = self
        drone.returnToService()
        return drone.checked()
    }

    /// The drone once there is no charge point any more where it stands.
    package func awayFromCharge() -> Drone {
        var drone = self
        (drone.isAtCharge, drone.isQueued) = (false, false)
        (drone.chargePointID, drone.atChargeSinceMs) = (nil, nil)
        return drone
    }

    /// Whether it stands where it cannot get away from.
    package var isStranded: Bool { battery <= 0 && !isBatteryUnknown && altitudeM <= 0 && !isAtCharge }

    /// The drone with the status that its battery permits: who is stranded is out of service until somebody has charged it or
    /// has taken it to a charge point. A grounded or suspended drone is out of service too.
    package func checked() -> Drone {
        var drone = self
        if drone.isStranded, drone.mission == nil {
            drone.status = .inactive
            drone.fault = .batteryEmpty
        } else if drone.fault == .batteryEmpty || (drone.fault == .outOfReach && drone.isAtCharge) {
            drone.fault = nil
        }
        if landingSite != nil, !isAirborne { (drone.landingSite, drone.status) = (nil, .inactive) }
        drone.enforceWithdrawal()
        return drone
    }

    /// Keeps a drone out of service while it is grounded or an alert suspends it, and ends a suspension after its last alert.
    private mutating func enforceWithdrawal() {
        let isSuspended = mission == nil && alerts.contains { $0.kind.suspends }
        guard isGrounded || isSuspended else {
            if fault == .suspended { returnToService() }
            return
        }
        guard fault == nil || fault == .suspended || fault == .grounded else { return }
        fault = isGrounded ? .grounded : .suspended
        if mission == nil { status = isSentToCharge || isAirborne ? .retiring : .inactive }
    }

    /// Whether it flies or charges and so has something to report all the time.
    package var isUnderWay: Bool {
        if altitudeM > 0 { return true }
        switch status {
        case .inactive, .idle: return false
        case .busy: return mission.map { $0.stage != .arrived } ?? false
        case .charging, .retiring: return !isQueued
        }
    }
}
