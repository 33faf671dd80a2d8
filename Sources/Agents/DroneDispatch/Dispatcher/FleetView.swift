import DroneDispatchRules
import StormoClient

/// The drones and open deliveries as the dispatcher last saw them, and the actions that are running on them.
///
/// Every job of the dispatcher reads the fleet here and starts its actions here, so that no two actions touch one document.
struct FleetView: Sendable {
    private let actionsMax: Int

    /// The fleet with its latest movements. A drone's index in this array is its place.
    private(set) var drones: [Drone] = []
    private var documents: [Versioned<Drone>] = []
    private var heldDrones: [Bool] = []
    private var places: [String: Int] = [:]
    private var changedPlaces: Set<Int> = []

    /// Deliveries that are open, or whose end is not settled yet.
    private var deliveries: [String: Versioned<Delivery>] = [:]
    private var deliveryIDs = SortedIDs()
    private var pending = SortedIDs()
    private var heldDeliveries: Set<String> = []
    private var closed: RecentIDs

    private var started: [DispatcherState.Output] = []
    private(set) var actionsInFlight = 0
    /// How often an action was put off because too many were running.
    private(set) var actionsPutOff: UInt64 = 0

    init(limits: DispatcherLimits) {
        actionsMax = limits.actionsMax
        closed = RecentIDs(capacity: limits.closedRemembered)
    }

    // MARK: Drones

    func place(of droneID: String) -> Int? { places[droneID] }
    func drone(_ id: String) -> Drone? { places[id].map { drones[$0] } }
    /// The last full document of a drone, with the version that a compare-and-set must name.
    func stored(at place: Int) -> Versioned<Drone> { documents[place] }
    /// Whether an action on the drone is running.
    func isHeld(at place: Int) -> Bool { heldDrones[place] }

    /// Returns the places whose drone has changed since the last call. A place may have ceased to exist.
    mutating func takeChangedPlaces() -> Set<Int> {
        defer { changedPlaces = [] }
        return changedPlaces
    }

    /// Stores a drone. Returns false if it is no newer than the known one.
    mutating func update(_ drone: Versioned<Drone>) -> Bool {
        guard let place = places[drone.value.id] else {
            places[drone.value.id] = drones.count
            changedPlaces.insert(drones.count)
            drones.append(drone.value)
            documents.append(drone)
            heldDrones.append(false)
            return true
        }
        guard drone.version > documents[place].version else { return false }
        drones[place] = drone.value
        documents[place] = drone
        changedPlaces.insert(place)
        return true
    }

    /// Moves a drone. Returns false if it is unknown.
    mutating func move(_ id: String, by movement: FleetEvent.Movement, nowMs: Int64) -> Bool {
        guard let place = places[id] else { return false }
        // Events of different writers can overtake each other.
        guard nowMs >= drones[place].updatedAtMs else { return true }
        drones[place].position = movement.position
        drones[place].heading = movement.heading
        drones[place].battery = movement.battery
        drones[place].updatedAtMs = nowMs
        changedPlaces.insert(place)
        return true
    }

    /// Removes a drone; the last drone takes its place.
    mutating func removeDrone(_ id: String) {
        guard let place = places[id] else { return }
        drones.swapAt(place, drones.count - 1)
        documents.swapAt(place, documents.count - 1)
        heldDrones.swapAt(place, heldDrones.count - 1)
        places[drones[place].id] = place
        drones.removeLast()
        documents.removeLast()
        heldDrones.removeLast()
        places[id] = nil
        changedPlaces.insert(place)
    }

    // MARK: Deliveries

    /// The deliveries that are not settled, oldest first.
    var openDeliveryIDs: [String] { deliveryIDs.all }
    /// The deliveries without a drone, oldest first.
    var pendingIDs: [String] { pending.all }
    func delivery(_ id: String) -> Versioned<Delivery>? { deliveries[id] }
    /// A delivery on which no action is running.
    func unheldDelivery(_ id: String) -> Versioned<Delivery>? { heldDeliveries.contains(id) ? nil : deliveries[id] }

    /// Stores a delivery. Returns false if it is no newer than the known one, or closed and settled.
    mutating func update(_ delivery: Versioned<Delivery>) -> Bool {
        let id = delivery.value.id
        if let known = deliveries[id] {
            guard delivery.version > known.version else { return false }
        } else {
            if closed.contains(id) && !delivery.value.status.isClosed { return false }
            deliveryIDs.insert(id)
        }
        deliveries[id] = delivery
        if delivery.value.status == .pending { pending.insert(id) } else { pending.remove(id) }
        settle(id)
        return deliveries[id] != nil
    }

    mutating func removeDelivery(_ id: String) {
        guard deliveries.removeValue(forKey: id) != nil else { return }
        deliveryIDs.remove(id)
        pending.remove(id)
    }

    /// Removes a closed delivery once its drone is free.
    private mutating func settle(_ id: String) {
        guard let delivery = unheldDelivery(id)?.value, delivery.status.isClosed,
            delivery.droneID.flatMap({ drone($0) })?.deliveryID != id
        else { return }
        closed.insert(id)
        removeDelivery(id)
    }

    // MARK: Actions

    /// The drones on which an action is running, or on whose delivery one is.
    var droneIDsInActions: Set<String> {
        Set(drones.indices.filter(isHeld).map { drones[$0].id })
            .union(heldDeliveries.compactMap { deliveries[$0]?.value.droneID })
    }

    /// Starts an action and holds its documents. Returns false if one of them is held already, or too many actions are running.
    @discardableResult
    mutating func start(_ action: DispatcherState.Output) -> Bool {
        let (droneIDs, deliveryID) = action.documents
        let held = droneIDs.compactMap { places[$0] }
        if held.contains(where: { heldDrones[$0] }) { return false }
        if let deliveryID, heldDeliveries.contains(deliveryID) { return false }
        guard actionsInFlight < actionsMax else {
            actionsPutOff += 1
            return false
        }
        for place in held { heldDrones[place] = true }
        if let deliveryID { heldDeliveries.insert(deliveryID) }
        actionsInFlight += 1
        started.append(action)
        return true
    }

    /// Releases the documents of an action that has ended.
    mutating func finish(_ action: DispatcherState.Output) {
        // Stepping down is the one action that is never started here, because nothing may put it off.
        if case .stepDown = action { return }
        let (droneIDs, deliveryID) = action.documents
        for place in droneIDs.compactMap({ places[$0] }) { heldDrones[place] = false }
        if let deliveryID {
            heldDeliveries.remove(deliveryID)
            settle(deliveryID)
        }
        actionsInFlight -= 1
    }

    /// Returns the actions that were started since the last call.
    mutating func takeStarted() -> [DispatcherState.Output] {
        defer { started = [] }
        return started
    }
}
