/// The fleet's documents under the rules of the gateway and the dispatcher, without a cluster between them.
struct ModelFleet {
    private static let housekeepingMs: Int64 = 5_000

    private let settings = FleetSettings()
    private let mutation: TrafficMutation?
    private(set) var city: City
    private var watch: VehicleWatch
    private var policy: DispatchPolicy
    private var control: TrafficControl
    /// No dispatcher leads before this time.
    private var leadsFromMs: Int64 = 0
    private var orderCount = 0

    private(set) var nowMs: Int64 = 0
    private(set) var drones: [Drone] = []
    /// Whether a vehicle's mission may have changed since its last report.
    private(set) var hasNews: [Bool] = []
    /// The orders that are not delivered. One whose parcel is lost is placed again.
    private(set) var open: [Delivery] = []
    private(set) var durationsMs: [Int64] = []

    init(city: City, mutation: TrafficMutation?) {
        (self.city, self.mutation) = (city, mutation)
        watch = VehicleWatch(settings: settings, city: city)
        policy = DispatchPolicy(settings: settings, city: city)
        control = TrafficControl(settings: settings, city: city, mutation: mutation)
    }

    // MARK: The gateway

    /// Adds a vehicle, or removes the one at an index and puts a new one in its place.
    mutating func register(_ vehicle: ModelVehicle, replacing index: Int? = nil) {
        var drone = Drone(
            id: "v\(index ?? drones.count)", type: .medium, status: .idle, battery: vehicle.battery,
            position: vehicle.position, updatedAtMs: nowMs)
        if vehicle.registersRates { drone.rates = vehicle.rates }
        drone = watch.registering(drone, over: nil, nowMs: nowMs)
        if let index { return write(drone, at: index) }
        drones.append(drone)
        hasNews.append(true)
    }

    /// Returns the response.
    mutating func report(_ report: VehicleReport, at index: Int) -> Itinerary {
        write(watch.applying([report], to: drones[index], nowMs: nowMs), at: index)
        hasNews[index] = false
        return Itinerary(of: drones[index], in: city, nowMs: nowMs)
    }

    mutating func advance(_ index: Int, to stage: MissionStage) {
        write(watch.advancing(drones[index], to: stage, nowMs: nowMs), at: index)
        guard stage == .arrived, let order = order(of: index) else { return }
        durationsMs.append(nowMs - open.remove(at: order).timestampMs)
        write(drones[index].freed(), at: index)
    }

    mutating func command(_ command: DroneCommand, to index: Int) {
        write(drones[index].obeying(command, nowMs: nowMs), at: index)
    }

    mutating func withdrawPickUp(from index: Int) {
        if drones[index].mission?.stage == .toOrigin { write(drones[index].freed(), at: index) }
    }

    mutating func place(from origin: GeoPoint, to destination: GeoPoint, for index: Int?) {
        orderCount += 1
        open.append(
            Delivery(
                id: String(1_000_000 + orderCount), origin: origin, destination: destination, weightKg: 0.5,
                timestampMs: nowMs, zone: nil))
        policy.add(open[open.count - 1])
        if let index { assign(open.count - 1, to: index) }
    }

    mutating func change(areas: [NoFlyArea]) {
        city = city.with(areas: areas.filter { $0.validity.isActive(atMs: nowMs) }, atMs: nowMs)
        watch = VehicleWatch(settings: settings, city: city)
        policy.change(city: city)
        control.change(city: city)
        hasNews = hasNews.map { _ in true }
    }

    // MARK: The dispatcher

    /// The next dispatcher knows only the documents.
    mutating func restart(afterMs: Int64) {
        guard nowMs > leadsFromMs else { return }
        leadsFromMs = nowMs + afterMs
        policy = DispatchPolicy(settings: settings, city: city)
        control = TrafficControl(settings: settings, city: city, mutation: mutation)
        for order in open where order.droneID == nil { policy.add(order) }
    }

    /// Decides on the reports of this second, and begins the next one.
    mutating func step() {
        if nowMs >= leadsFromMs {
            if nowMs % Self.housekeepingMs == 0 { keepHouse() }
            // As in the dispatcher, a drone takes one instruction at a time.
            var written: [Int] = []
            for (index, instruction) in control.decide(drones, nowMs: nowMs, searchesMax: 32)
            where !written.contains(index) {
                guard let next = instruction.applied(to: drones[index], judged: drones[index]) else { continue }
                write(next, at: index, keepsTime: true)
                written.append(index)
            }
        }
        nowMs += 1_000
        if nowMs >= city.nextChangeMs ?? .max { change(areas: city.areas) }
    }

    private mutating func keepHouse() {
        let reconcile = Reconcile(settings)
        for index in drones.indices where nowMs - drones[index].updatedAtMs >= settings.acceptWithinMs {
            let drone = drones[index]
            switch reconcile.drone(drone, delivery: order(of: index).map { open[$0] }, nowMs: nowMs) {
            case .stopDrone(let fault): write(drone.stopped(by: fault), at: index)
            case .raiseAlerts:
                write(reconcile.raisingOverdueAlerts(of: drone, nowMs: nowMs) ?? drone, at: index, keepsTime: true)
            case .some: write(drone.freed(), at: index)
            case nil: break
            }
        }
        guard
            drones.contains(where: {
                $0.mission == nil && $0.fault == nil && ($0.status != .charging || policy.isFree($0))
            })
        else { return }
        let round = policy.match(policy.select(nowMs: nowMs).considered, among: drones, nowMs: nowMs)
        for (id, offer) in round.assigned {
            if let order = open.firstIndex(where: { $0.id == id }) { assign(order, to: offer.departure.index) }
        }
        for order in policy.fleetOrders(drones, after: round, nowMs: nowMs) {
            guard let index = drones.firstIndex(where: { $0.id == order.droneID }) else { continue }
            drones[index].needsClearance = true
            write(order.carriedOut(by: drones[index]), at: index)
        }
    }

    private mutating func assign(_ order: Int, to index: Int) {
        let mission = Mission(
            deliveryID: open[order].id, origin: open[order].origin, destination: open[order].destination,
            weightKg: open[order].weightKg, givenAtMs: nowMs, isAccepted: false)
        open[order].droneID = drones[index].id
        policy.remove(mission.deliveryID)
        drones[index].needsClearance = true
        write(drones[index].assigned(mission, token: nil), at: index)
    }

    private func order(of index: Int) -> Int? { open.firstIndex { $0.id == drones[index].deliveryID } }

    private mutating func write(_ drone: Drone, at index: Int, keepsTime: Bool = false) {
        if drone.mission == nil, drones[index].mission != nil, let order = order(of: index) {
            open[order].droneID = nil
            policy.add(open[order])
        }
        let fault = drones[index].fault
        (drones[index], hasNews[index]) = (drone, true)
        if !keepsTime { drones[index].updatedAtMs = nowMs }
        drones[index].updateFaultAlert(previous: fault, nowMs: nowMs)
    }
}
