/// Vehicles that can fail, flown second by second under the fleet's real rules, and audited.
package struct VehicleWorld {
    /// An event from outside the fleet. Numbers are the indices of vehicles.
    package enum Event: Sendable {
        case join(ModelVehicle)
        /// Without a vehicle, the dispatcher chooses one.
        case order(from: GeoPoint, to: GeoPoint, vehicle: Int?)
        case silence(Int, ModelVehicle.Reflex)
        case failsafe(Int, ModelVehicle.Reflex)
        /// An operator grounds the vehicle as soon as it stands.
        case ground(Int)
        /// The three failures above end.
        case recover(Int)
        /// An operator removes the vehicle if it is silent, and a new one joins at a place.
        case replace(Int, at: GeoPoint)
        case loseCharge(Int, toPercent: Double)
        /// The vehicle loses an order that it has not picked up.
        case withdraw(Int)
        case close(GeoPoint, radiusM: Double, seconds: Int64)
        case restartDispatcher(seconds: Int64)
    }

    private struct Link {
        var isSilent = false
        var isToBeGrounded = false
        var reportDueMs: Int64 = 0
        var isOnCharger = false
    }

    /// Most reports that would bring no news are lost, in the air and on the ground. That also makes a flight hour cheap.
    private static let (airReportMs, groundReportMs): (Int64, Int64) = (3_000, 10_000)
    /// How often an operator unloads parcels and changes the batteries of stranded vehicles.
    private static let serviceMs: Int64 = 120_000

    package private(set) var vehicles: [ModelVehicle] = []
    package private(set) var audit = VehicleAudit()
    private var links: [Link] = []
    private var fleet: ModelFleet

    /// A city without vehicles.
    package init(city: City, mutation: TrafficMutation? = nil) { fleet = ModelFleet(city: city, mutation: mutation) }

    /// The seconds since the start.
    package var second: Int { Int(fleet.nowMs / 1_000) }
    /// The vehicles as the fleet knows them.
    package var drones: [Drone] { fleet.drones }
    /// From order to drop-off, for each delivered order.
    package var durationsMs: [Int64] { fleet.durationsMs }
    /// The orders that are not delivered yet.
    package var openOrders: Int { fleet.open.count }

    /// Lets an event happen now. A vehicle that has failed does not fail in another way.
    package mutating func apply(_ event: Event) {
        switch event {
        case .join(let vehicle):
            vehicles.append(vehicle)
            links.append(Link())
            fleet.register(vehicle)
        case .order(let origin, let destination, let index): fleet.place(from: origin, to: destination, for: index)
        case .silence(let index, let reflex), .failsafe(let index, let reflex):
            guard vehicles[index].reflex == nil else { return }
            vehicles[index].setReflex(reflex)
            links[index].reportDueMs = 0
            if case .silence = event { links[index].isSilent = true }
        case .ground(let index): links[index].isToBeGrounded = true
        case .recover(let index):
            vehicles[index].setReflex(nil)
            links[index] = Link()
            if drones[index].isGrounded { fleet.command(.resume, to: index) }
        case .replace(let index, let place):
            guard links[index].isSilent, !vehicles.contains(where: { $0.isAt(place) }) else { return }
            (vehicles[index], links[index]) = (ModelVehicle(at: place), Link())
            fleet.register(vehicles[index], replacing: index)
        case .loseCharge(let index, let percent): vehicles[index].battery = min(vehicles[index].battery, percent)
        case .withdraw(let index): fleet.withdrawPickUp(from: index)
        case .close(let center, let radiusM, let seconds):
            let area = NoFlyArea(
                id: "\(second)", name: "closure", shapes: [.circle(center: center, radiusM: radiusM)],
                validity: Validity(periods: [.init(startMs: fleet.nowMs, endMs: fleet.nowMs + seconds * 1_000)]),
                isClosure: true)
            fleet.change(areas: fleet.city.areas + [area])
        case .restartDispatcher(let seconds): fleet.restart(afterMs: seconds * 1_000)
        }
    }

    /// Lets one second pass.
    package mutating func step() {
        fleet.step()
        for index in vehicles.indices {
            let wasUp = vehicles[index].heightM > 0
            vehicles[index].step()
            let stands = vehicles[index].heightM == 0
            if stands { service(index) }
            guard !links[index].isSilent,
                fleet.hasNews[index] || fleet.nowMs >= links[index].reportDueMs || stands == wasUp
            else { continue }
            report(index)
        }
        audit.add(vehicles, chargePoints: fleet.city.chargePoints)
    }

    /// Records a violation if an order is still open.
    package mutating func expectAllDelivered() {
        guard let order = fleet.open.first else { return }
        audit.record(.delivery, "\(openOrders) orders are open, the oldest with \(order.droneID ?? "no vehicle")")
    }

    private mutating func service(_ index: Int) {
        if links[index].isOnCharger { vehicles[index].charge() }
        if links[index].isToBeGrounded, !links[index].isSilent, !drones[index].isAirborne {
            links[index].isToBeGrounded = false
            fleet.command(.ground, to: index)
        }
        guard fleet.nowMs % Self.serviceMs == 0, !links[index].isSilent else { return }
        if drones[index].has(.parcelOnBoard) { fleet.command(.acknowledge, to: index) }
        if drones[index].fault == .outOfReach || drones[index].fault == .batteryEmpty { vehicles[index].battery = 100 }
    }

    private mutating func report(_ index: Int) {
        let vehicle = vehicles[index]
        let itinerary = fleet.report(vehicle.report, at: index)
        let (stands, route) = (vehicle.heightM == 0, itinerary.firstLeg())
        links[index].isOnCharger =
            stands && fleet.city.chargePoints.contains { $0.position.distance(to: vehicle.position) <= 50 }
        links[index].reportDueMs = fleet.nowMs + (stands && route.isEmpty ? Self.groundReportMs : Self.airReportMs)
        if let departureMs = itinerary.clearance?.departureMs.lowerBound, departureMs > fleet.nowMs {
            links[index].reportDueMs = min(links[index].reportDueMs, departureMs)
        }
        guard vehicle.reflex == nil else { return }
        if drones[index].mission?.isAccepted == false { return fleet.advance(index, to: .toOrigin) }
        vehicles[index].follow(route, atM: itinerary.altitudeM)
        guard stands, let stop = itinerary.stops.first, stop.action == .pickUp || stop.action == .dropOff,
            vehicle.isAt(stop.position)
        else { return }
        vehicles[index].handleParcel()
        fleet.advance(index, to: stop.action == .pickUp ? .toDestination : .arrived)
    }
}
