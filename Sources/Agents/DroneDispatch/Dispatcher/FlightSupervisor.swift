import DroneDispatchRules

/// Runs ``TrafficControl`` and ``ProximityWatch`` on the dispatcher's view, and keeps the deliveries' estimates current.
struct FlightSupervisor: Sendable {
    /// An `eta` is written again once it is off by this much, in ms.
    private static let etaToleranceMs: Int64 = 15_000

    private let settings: FleetSettings
    private let searchesMax: Int
    private var city: City
    private var control: TrafficControl
    /// The place of the drone whose estimate is checked next.
    private var cursor = 0

    init(settings: FleetSettings, city: City, limits: DispatcherLimits) {
        var settings = settings
        settings.flightSpeed = limits.speedFactor
        (self.settings, self.city, searchesMax) = (settings, city, limits.searchesPerRound)
        control = TrafficControl(settings: settings, city: city)
    }

    mutating func change(city: City) {
        self.city = city
        control.change(city: city)
    }

    /// Another dispatcher may have cleared flights since these reservations were made.
    mutating func forgetReservations() { control = TrafficControl(settings: settings, city: city) }

    mutating func separate(_ view: inout FleetView, allowsDepartures: Bool, nowMs: Int64) {
        let clearances =
            allowsDepartures
            ? control.decide(view.drones, nowMs: nowMs, searchesMax: searchesMax, isHeld: view.isHeld)
            : control.decideWithoutDepartures(view.drones, nowMs: nowMs, searchesMax: searchesMax, isHeld: view.isHeld)
        let alerts = ProximityWatch.decide(view.drones, settings: settings, city: city, nowMs: nowMs)
        // An alert goes first, because its moment passes, whereas a clearance is decided again.
        for (place, instruction) in alerts + clearances { view.start(.instruct(view.stored(at: place), instruction)) }
    }

    /// Checks the next few deliveries under way. Simulated drones without separation keep their first estimate.
    mutating func updateEstimates(_ view: inout FleetView, nowMs: Int64) {
        let assignment = Assignment(settings: settings, city: city)
        var left = searchesMax
        for _ in view.drones.indices where left > 0 {
            cursor = (cursor + 1) % view.drones.count
            let drone = view.drones[cursor]
            guard drone.isVehicle || drone.needsClearance, let id = drone.deliveryID,
                let delivery = view.unheldDelivery(id),
                !delivery.value.status.isClosed, delivery.value.droneID == drone.id
            else { continue }
            left -= 1
            if let etaMs = assignment.etaMs(of: drone, nowMs: nowMs),
                abs(etaMs - (delivery.value.etaMs ?? 0)) >= Self.etaToleranceMs
            {
                view.start(.estimate(delivery, etaMs: etaMs))
            }
        }
    }
}
