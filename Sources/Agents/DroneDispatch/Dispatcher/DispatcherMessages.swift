package import DroneDispatchRules

extension DispatcherState {
    /// Input of the dispatcher.
    package enum Input: Sendable {
        /// It holds the lease under this fencing token and decides; nil: it stands by.
        case leads(token: String?)
        /// The city has changed.
        case city(City)
        /// Whether every process can use the stored airspace.
        case airspace(isKnown: Bool)
        /// A drone as it is in the cluster, from an event, a scan or an answer.
        case drone(Versioned<Drone>)
        /// A delivery as it is in the cluster.
        case delivery(Versioned<Delivery>)
        /// A scan did not find this drone.
        case droneGone(String)
        /// A scan did not find this delivery.
        case deliveryGone(String)
        /// An action has been carried out, with whatever outcome; inputs about its documents came before.
        case finished(Output)
        /// A quarter of a second has passed: assign what waits.
        case round
        /// A second has passed: look after charging, fleet size and whatever disagrees.
        case housekeeping
        /// A tenth of a second has passed: clear flights, and look for drones that are too close.
        case traffic
    }

    /// What is to be done. Until ``Input/finished(_:)`` nothing else is asked about the same drone and delivery.
    package enum Output: Sendable, Hashable {
        /// Give the delivery to the drone: drone idle → busy and delivery pending → assigned.
        case assign(Versioned<Delivery>, to: Versioned<Drone>, etaMs: Int64)
        /// Take the delivery from the drone that flies to its pick-up, and give it to one that is there sooner.
        case reassign(Versioned<Delivery>, from: Versioned<Drone>, to: Versioned<Drone>, etaMs: Int64)
        /// Write down why a delivery waits.
        case explain(Versioned<Delivery>, reason: String)
        /// Bring the delivery on as far as its drone has come, once more by what the cluster says.
        case advance(Versioned<Delivery>, by: Drone)
        /// Fail a delivery that no drone can carry, ever or any more.
        case fail(Versioned<Delivery>, reason: String)
        /// Take a delivery from the drone that flies to its pick-up, because an area has closed its way.
        case withdraw(Versioned<Delivery>, from: Versioned<Drone>)
        /// Record that a delivery has missed its latest time.
        case markLate(Versioned<Delivery>)
        /// Store a new estimate of the drop-off.
        case estimate(Versioned<Delivery>, etaMs: Int64)
        /// Change a drone for the traffic's sake, even if it has moved on since.
        case instruct(Versioned<Drone>, TrafficInstruction)
        /// Take its mission from a drone whose delivery is closed.
        case free(Versioned<Drone>)
        /// Set a drone's status for the fleet's sake.
        case order(Versioned<Drone>, DroneOrder)
        /// Take a drone out of service that stands in an area where nobody flies, or put it back when that has gone.
        case stand(Versioned<Drone>, inNoFlyArea: Bool)
        /// Read the drone and then its delivery, and repair what disagrees.
        case verifyDrone(String, deliveryID: String?)
        /// Read the delivery and then its drone, and repair what disagrees.
        case verifyDelivery(String, droneID: String?)
        /// Write the fleet to its history.
        case record(FleetSnapshot)
        /// Write the city to the fleet's history.
        case recordCity(City, atMs: Int64)
        /// A document carries a later token than ours: somebody else leads.
        case stepDown(token: String)
    }
}

extension DispatcherState.Output {
    /// The documents that are held while the action runs.
    var documents: (droneIDs: [String], deliveryID: String?) {
        switch self {
        case .assign(let delivery, let drone, _), .withdraw(let delivery, let drone):
            ([drone.value.id], delivery.value.id)
        case .reassign(let delivery, let old, let new, _): ([old.value.id, new.value.id], delivery.value.id)
        case .advance(let delivery, _), .fail(let delivery, _), .explain(let delivery, _),
            .markLate(let delivery), .estimate(let delivery, _):
            ([], delivery.value.id)
        case .free(let drone): ([drone.value.id], drone.value.deliveryID)
        case .order(let drone, _), .stand(let drone, _), .instruct(let drone, _): ([drone.value.id], nil)
        case .verifyDrone(let droneID, let deliveryID): ([droneID], deliveryID)
        case .verifyDelivery(let deliveryID, let droneID): (droneID.map { [$0] } ?? [], deliveryID)
        case .record, .recordCity, .stepDown: ([], nil)
        }
    }
}
