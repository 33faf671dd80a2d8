package import DroneDispatchRules
import StormoClient

/// What the dispatcher decides, as a value: it learns what the cluster holds and says what is to be done.
///
/// Its picture of the fleet may be behind: every output is carried out by compare-and-set on the version the decision
/// was made on, and what the cluster refuses comes back as an input. Nothing in it is needed after a restart: the next
/// scan makes it again.
package struct DispatcherState: Sendable {
    private var city: City
    /// The fencing token that it decides under; nil while it stands by.
    private var token: String?
    private var view: FleetView
    /// False while `city` may not be the stored one. No order is assigned then, and no drone takes off.
    private var isAirspaceKnown = true

    // One property for each job. A job reads the view and starts its actions there.
    private var scheduler: DeliveryScheduler
    private var upkeep: FleetUpkeep
    private var history: HistoryRecorder
    private var supervisor: FlightSupervisor

    /// An empty picture, standing by.
    package init(settings: FleetSettings, city: City, limits: DispatcherLimits = DispatcherLimits()) {
        self.city = city
        view = FleetView(limits: limits)
        scheduler = DeliveryScheduler(settings: settings, city: city, limits: limits)
        upkeep = FleetUpkeep(settings: settings, limits: limits)
        supervisor = FlightSupervisor(settings: settings, city: city, limits: limits)
        history = HistoryRecorder(everyMs: limits.snapshotMs)
    }

    // MARK: What is known

    /// Ids of all drones seen.
    package var droneIDs: [String] { view.drones.map(\.id) }
    /// Ids of all deliveries that are not settled, oldest first.
    package var openDeliveryIDs: [String] { view.openDeliveryIDs }
    /// A drone as last seen.
    package func drone(_ id: String) -> Drone? { view.drone(id) }
    /// An unsettled delivery as last seen.
    package func delivery(_ id: String) -> Delivery? { view.delivery(id)?.value }
    /// Whether it decides.
    package var isLeading: Bool { token != nil }
    /// The rules by which it finds drones to repair.
    var reconcile: Reconcile { upkeep.reconcile }
    /// Actions being carried out.
    package var actionsInFlight: Int { view.actionsInFlight }
    /// How often an action was put off because too many were being carried out.
    package var actionsPutOff: UInt64 { view.actionsPutOff }

    // MARK: Handling

    /// Notes that a drone has only moved on; false for one that is not known.
    package mutating func handle(_ movement: FleetEvent.Movement, of id: String, nowMs: Int64) -> Bool {
        view.move(id, by: movement, nowMs: nowMs)
    }

    /// Takes an input in and says what is to be done now.
    package mutating func handle(_ input: Input, nowMs: Int64) -> [Output] {
        var stepDown: [Output] = []
        switch input {
        case .leads(let token):
            self.token = token
            upkeep.beginWatch(nowMs: nowMs)
            supervisor.forgetReservations()
            history.invalidateCity()
            upkeep.recheckRoutes(in: view)
        case .city(let city):
            self.city = city
            history.invalidateCity()
            upkeep.recheckRoutes(in: view)
            scheduler.change(city: city)
            supervisor.change(city: city)
        case .airspace(let isKnown):
            isAirspaceKnown = isKnown
        case .drone(let drone):
            stepDown = stepDownIfSuperseded(by: drone.value.token)
            let old = view.drone(drone.value.id)?.status
            guard view.update(drone) else { break }
            scheduler.observe(drone.value, old: old)
            if let id = drone.value.deliveryID { attend(to: id, nowMs: nowMs) }
        case .delivery(let delivery):
            stepDown = stepDownIfSuperseded(by: delivery.value.token)
            let isNewer = view.update(delivery)
            scheduler.observe(deliveryID: delivery.value.id, in: view)
            if isNewer { attend(to: delivery.value.id, nowMs: nowMs) }
        case .droneGone(let id):
            view.removeDrone(id)
        case .deliveryGone(let id):
            view.removeDelivery(id)
            scheduler.observe(deliveryID: id, in: view)
        case .finished(let output):
            view.finish(output)
            if let id = output.documents.deliveryID { attend(to: id, nowMs: nowMs) }
        case .round:
            if isLeading, isAirspaceKnown { scheduler.runRound(&view, nowMs: nowMs) }
        case .traffic:
            if isLeading { supervisor.separate(&view, allowsDepartures: isAirspaceKnown, nowMs: nowMs) }
        case .housekeeping:
            if isLeading { keepHouse(nowMs: nowMs) }
        }
        return stepDown + view.takeStarted()
    }

    /// Runs each job once. Where two jobs want the same document, the earlier one gets it.
    private mutating func keepHouse(nowMs: Int64) {
        upkeep.checkGround(&view, city: city)
        if isAirspaceKnown { scheduler.keepHouse(&view, nowMs: nowMs) }
        upkeep.checkDeliveries(&view, city: city, token: token, nowMs: nowMs)
        upkeep.checkDrones(&view, nowMs: nowMs)
        supervisor.updateEstimates(&view, nowMs: nowMs)
        history.record(&view, city: city, nowMs: nowMs)
    }

    /// Starts what a delivery needs right now.
    private mutating func attend(to id: String, nowMs: Int64) {
        guard isLeading, let delivery = view.unheldDelivery(id) else { return }
        if delivery.value.status == .pending {
            if isAirspaceKnown { scheduler.assignAtOnce(delivery, in: &view, nowMs: nowMs) }
        } else {
            upkeep.follow(id, in: &view, token: token, nowMs: nowMs)
        }
    }

    /// A document carries the token of the dispatcher that wrote it, so a later token than ours means that another one leads.
    private mutating func stepDownIfSuperseded(by seen: String?) -> [Output] {
        guard let seen, let token, seen > token else { return [] }
        self.token = nil
        return [.stepDown(token: seen)]
    }
}
