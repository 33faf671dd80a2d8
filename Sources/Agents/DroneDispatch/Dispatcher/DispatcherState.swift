package import DroneDispatchRules
import StormoClient

/// What the dispatcher decides, as a value: it learns what the cluster holds and says what is to be done.
///
/// Its picture of the fleet may be behind: every output is carried out by compare-and-set on the version the decision
/// was made on, and what the cluster refuses comes back as an input. Nothing in it is needed after a restart: the next
/// scan makes it again.
package struct DispatcherState: Sendable {
    /// Input of the dispatcher.
    package enum Input: Sendable {
        /// It holds the lease under this fencing token and decides; nil: it stands by.
        case leads(token: String?)
        /// The city has changed.
        case city(City)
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
        /// A second has passed: look after marks, charging, fleet size and whatever disagrees.
        case housekeeping
    }

    /// What is to be done. Until ``Input/finished(_:)`` nothing else is asked about the same drone and delivery.
    package enum Output: Sendable, Hashable {
        /// Give the delivery to the drone: drone idle → busy, then delivery pending → assigned, or roll back.
        case assign(Versioned<Delivery>, to: Versioned<Drone>, etaMs: Int64)
        /// Take the delivery from the drone that flies to its pick-up, and give it to one that is there sooner.
        case reassign(Versioned<Delivery>, from: Versioned<Drone>, to: Versioned<Drone>, etaMs: Int64)
        /// Write down why a delivery waits.
        case explain(Versioned<Delivery>, reason: String)
        /// Bring the delivery on as far as its drone has come, once more by what the cluster says.
        case advance(Versioned<Delivery>, by: Drone)
        /// Fail a delivery that no drone can carry, ever or any more.
        case fail(Versioned<Delivery>, reason: String)
        /// Take its mission from a drone whose delivery is closed.
        case free(Versioned<Drone>)
        /// Set a drone's status for the fleet's sake.
        case order(Versioned<Drone>, DroneOrder)
        /// Take a drone out of service that stands in an area where nobody flies, or put it back when that has gone.
        case stand(Versioned<Drone>, inNoFlyArea: Bool)
        /// Publish what the marks of a delivery say.
        case publish(Versioned<Delivery>)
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

    private let limits: DispatcherLimits
    private let settings: FleetSettings
    private let reconcile: Reconcile
    private var city: City
    private var assignment: Assignment
    private var size: FleetSize

    /// The token we decide under; nil while we stand by.
    private var token: String?

    // The fleet as parallel arrays, in the order of first sight, so that a round's choice copies nothing.
    private var fleet: [Drone] = []
    private var versions: [Versioned<Drone>] = []
    private var isHeld: [Bool] = []
    /// Whether each is idle and may take off: orders come often, and drones are large.
    private var isReady: [Bool] = []
    /// Since when each is free, as far as it is.
    private var idleSinceMs: [Int64] = []
    private var places: [String: Int] = [:]
    /// Drones that have become free since the last look: they may be nearer to a delivery than the one that has it.
    private var relievers: [String] = []

    /// Deliveries that are not over, or whose end is not settled yet.
    private var deliveries: [String: Versioned<Delivery>] = [:]
    /// Their ids in order, which is the order of creation.
    private var deliveryIDs = SortedIDs()
    /// Those of them that have no drone.
    private var pendingIDs = SortedIDs()
    private var heldDeliveries: Set<String> = []
    private var closed: RecentIDs
    /// Whether deliveries wait that found no drone in the last round.
    private var hasBacklog = false
    /// When the last round was.
    private var roundMs: Int64 = 0
    private var refusals = Refusals()
    /// When waiting deliveries have said last why they wait.
    private var explainedMs: [String: Int64] = [:]
    private var recordedMs: Int64 = 0
    /// When the city was written to the history last; nil when it is not there as it is.
    private var cityRecordedMs: Int64?

    /// Actions being carried out.
    package private(set) var actionsInFlight = 0
    /// How often an action was put off because too many were being carried out.
    package private(set) var actionsPutOff: UInt64 = 0

    /// An empty picture, standing by.
    package init(settings: FleetSettings, city: City, limits: DispatcherLimits = DispatcherLimits()) {
        self.limits = limits
        self.settings = settings
        self.city = city
        reconcile = Reconcile(settings)
        assignment = Assignment(settings: settings, city: city)
        size = FleetSize(settings: settings, city: city)
        closed = RecentIDs(capacity: limits.closedRemembered)
    }

    // MARK: What is known

    /// Ids of all drones seen.
    package var droneIDs: [String] { fleet.map(\.id) }
    /// Ids of all deliveries that are not settled, oldest first.
    package var openDeliveryIDs: [String] { deliveryIDs.all }
    /// A drone as last seen.
    package func drone(_ id: String) -> Drone? { places[id].map { fleet[$0] } }
    /// An unsettled delivery as last seen.
    package func delivery(_ id: String) -> Delivery? { deliveries[id]?.value }
    /// Whether it decides.
    package var isLeading: Bool { token != nil }

    /// Notes that a drone has only moved on; false for one that is not known.
    package mutating func handle(_ movement: FleetEvent.Movement, of id: String, nowMs: Int64) -> Bool {
        guard let place = places[id] else { return false }
        fleet[place].position = movement.position
        fleet[place].heading = movement.heading
        fleet[place].battery = movement.battery
        fleet[place].updatedAtMs = nowMs
        return true
    }

    // MARK: Handling

    /// Takes an input in and says what is to be done now.
    package mutating func handle(_ input: Input, nowMs: Int64) -> [Output] {
        var outputs: [Output] = []
        switch input {
        case .leads(let token):
            self.token = token
            cityRecordedMs = nil
        case .city(let city):
            self.city = city
            cityRecordedMs = nil
            assignment = Assignment(settings: settings, city: city)
            size = FleetSize(settings: settings, city: city)
            for place in fleet.indices { isReady[place] = mayTakeOff(fleet[place]) }
        case .drone(let drone):
            guard see(drone, nowMs, &outputs) else { break }
            if let deliveryID = drone.value.deliveryID { consider(deliveryID, nowMs, &outputs) }
        case .delivery(let delivery):
            guard see(delivery, &outputs) else { break }
            consider(delivery.value.id, nowMs, &outputs)
        case .droneGone(let id):
            forgetDrone(id)
        case .deliveryGone(let id):
            forgetDelivery(id)
        case .finished(let output):
            release(output)
            if let id = Self.documents(of: output).deliveryID { consider(id, nowMs, &outputs) }
        case .round:
            guard isLeading else { break }
            _ = assignWaiting(nowMs, &outputs)
        case .housekeeping:
            guard isLeading else { break }
            let waiting = assignWaiting(nowMs, &outputs)
            lookAtGround(&outputs)
            explain(waiting, nowMs, &outputs)
            orderFleet(waiting, nowMs, &outputs)
            if waiting.isEmpty { relieve(nowMs, &outputs) }
            lookAfterDeliveries(nowMs, &outputs)
            lookAfterDrones(nowMs, &outputs)
            recordFleet(nowMs, &outputs)
        }
        return outputs
    }

    /// In an area where nobody flies no drone takes off for a delivery; it waits there to be fetched.
    private func mayTakeOff(_ drone: Drone) -> Bool {
        drone.status == .idle && !city.airspace.isForbidden(drone.position)
    }

    /// Takes in a drone; false when it is no newer than what is known.
    private mutating func see(_ drone: Versioned<Drone>, _ nowMs: Int64, _ outputs: inout [Output]) -> Bool {
        noticeToken(drone.value.token, &outputs)
        guard let place = places[drone.value.id] else {
            places[drone.value.id] = fleet.count
            fleet.append(drone.value)
            versions.append(drone)
            isHeld.append(false)
            isReady.append(mayTakeOff(drone.value))
            idleSinceMs.append(nowMs)
            noteReliever(drone.value)
            return true
        }
        guard drone.version > versions[place].version else { return false }
        if fleet[place].status != .idle { noteReliever(drone.value) }
        if drone.value.status == .idle, fleet[place].status != .idle { idleSinceMs[place] = nowMs }
        fleet[place] = drone.value
        versions[place] = drone
        isReady[place] = mayTakeOff(drone.value)
        return true
    }

    /// Notes a drone that has become free, or has joined.
    private mutating func noteReliever(_ drone: Drone) {
        if drone.status == .idle, relievers.count < limits.relieversMax { relievers.append(drone.id) }
    }

    /// Takes in a delivery; false when it is no newer than what is known, or over and settled.
    private mutating func see(_ delivery: Versioned<Delivery>, _ outputs: inout [Output]) -> Bool {
        let id = delivery.value.id
        noticeToken(delivery.value.token, &outputs)
        if let known = deliveries[id] {
            guard delivery.version > known.version else { return false }
        } else {
            if closed.contains(id) && !delivery.value.status.isClosed { return false }
            deliveryIDs.insert(id)
        }
        deliveries[id] = delivery
        if delivery.value.status != .pending { refusals.forget(id) }
        if delivery.value.status == .pending { pendingIDs.insert(id) } else { pendingIDs.remove(id) }
        settle(id)
        return deliveries[id] != nil
    }

    /// Documents are written under the token of whoever led; a later one than ours means that we do no more.
    private mutating func noticeToken(_ seen: String?, _ outputs: inout [Output]) {
        guard let seen, let token, seen > token else { return }
        self.token = nil
        outputs.append(.stepDown(token: seen))
    }

    /// Forgets a closed delivery once its events are out and its drone is free.
    private mutating func settle(_ id: String) {
        guard let delivery = deliveries[id]?.value, delivery.status.isClosed, delivery.marks.isEmpty,
            !heldDeliveries.contains(id)
        else { return }
        if let droneID = delivery.droneID, let place = places[droneID], fleet[place].deliveryID == id { return }
        closed.insert(id)
        forgetDelivery(id)
    }

    private mutating func forgetDelivery(_ id: String) {
        guard deliveries.removeValue(forKey: id) != nil else { return }
        refusals.forget(id)
        deliveryIDs.remove(id)
        pendingIDs.remove(id)
    }

    private mutating func forgetDrone(_ id: String) {
        guard let place = places[id] else { return }
        let last = fleet.count - 1
        if place != last {
            fleet[place] = fleet[last]
            versions[place] = versions[last]
            isHeld[place] = isHeld[last]
            isReady[place] = isReady[last]
            idleSinceMs[place] = idleSinceMs[last]
            places[fleet[place].id] = place
        }
        fleet.removeLast()
        versions.removeLast()
        isHeld.removeLast()
        isReady.removeLast()
        idleSinceMs.removeLast()
        places[id] = nil
    }

    // MARK: Holding documents while an action runs

    private static func documents(of output: Output) -> (droneIDs: [String], deliveryID: String?) {
        switch output {
        case .assign(let delivery, let drone, _): ([drone.value.id], delivery.value.id)
        case .reassign(let delivery, let old, let new, _): ([old.value.id, new.value.id], delivery.value.id)
        case .advance(let delivery, _), .fail(let delivery, _), .publish(let delivery), .explain(let delivery, _):
            ([], delivery.value.id)
        case .free(let drone): ([drone.value.id], drone.value.deliveryID)
        case .order(let drone, _), .stand(let drone, _): ([drone.value.id], nil)
        case .verifyDrone(let droneID, let deliveryID): ([droneID], deliveryID)
        case .verifyDelivery(let deliveryID, let droneID): (droneID.map { [$0] } ?? [], deliveryID)
        case .record, .recordCity, .stepDown: ([], nil)
        }
    }

    /// Gives an action out when its documents are free and not too many actions run.
    @discardableResult
    private mutating func act(_ output: Output, _ outputs: inout [Output]) -> Bool {
        let (droneIDs, deliveryID) = Self.documents(of: output)
        let held = droneIDs.compactMap { places[$0] }
        if held.contains(where: { isHeld[$0] }) { return false }
        if let deliveryID, heldDeliveries.contains(deliveryID) { return false }
        guard actionsInFlight < limits.actionsMax else {
            actionsPutOff += 1
            return false
        }
        for place in held { isHeld[place] = true }
        if let deliveryID { heldDeliveries.insert(deliveryID) }
        actionsInFlight += 1
        outputs.append(output)
        return true
    }

    private mutating func release(_ output: Output) {
        if case .stepDown = output { return }
        let (droneIDs, deliveryID) = Self.documents(of: output)
        for place in droneIDs.compactMap({ places[$0] }) { isHeld[place] = false }
        if let deliveryID {
            heldDeliveries.remove(deliveryID)
            settle(deliveryID)
        }
        actionsInFlight -= 1
    }

    // MARK: Deciding

    /// Does what a delivery needs at once.
    private mutating func consider(_ id: String, _ nowMs: Int64, _ outputs: inout [Output]) {
        guard isLeading, let delivery = deliveries[id], !heldDeliveries.contains(id) else { return }
        switch delivery.value.status {
        case .pending:
            // Those that wait had no use for the drones that were free in the last round; those that are free since are for all.
            _ = assign([delivery], freeUntilMs: hasBacklog ? roundMs : nowMs, nowMs, &outputs)
        case .assigned, .inFlight:
            guard let droneID = delivery.value.droneID, let place = places[droneID],
                delivery.value.advanced(by: fleet[place], nowMs: nowMs, token: token) != nil
            else { return }
            act(.advance(delivery, by: fleet[place]), &outputs)
        case .delivered, .cancelled, .failed:
            // The drone that a closed delivery names may fly on with it; a closed delivery never opens again, so this
            // needs no second look.
            guard let droneID = delivery.value.droneID, let place = places[droneID], fleet[place].deliveryID == id
            else { return }
            act(.free(versions[place]), &outputs)
        }
    }

    /// Gives pending deliveries the drones with which all of them cost least; what no drone can ever carry fails. Those that found
    /// none come back.
    /// - Parameter freeUntilMs: only drones that have been free since then or longer.
    private mutating func assign(
        _ pending: [Versioned<Delivery>], freeUntilMs: Int64, _ nowMs: Int64, _ outputs: inout [Output]
    ) -> [Waiting] {
        let free = fleet.indices.filter { isReady[$0] && !isHeld[$0] && idleSinceMs[$0] <= freeUntilMs }
        let wishes = pending.map { delivery in
            let refusedBy = refusals.current(of: delivery.value, nowMs: nowMs, lastingMs: limits.refusedForMs)
            return Waiting(delivery, refusedBy: refusedBy, nowMs: nowMs, speedFactor: limits.speedFactor)
        }
        let choices = assignment.match(wishes.map(\.wish), among: fleet, free: free)
        var left: [Waiting] = []
        for (wish, choice) in zip(wishes, choices) {
            if let choice {
                let eta = etaMs(choice.estimate.dropOffMs, nowMs)
                if act(.assign(wish.delivery, to: versions[choice.index], etaMs: eta), &outputs) { continue }
            } else if let reason = assignment.impossibility(of: wish.wish.demand) {
                if act(.fail(wish.delivery, reason: reason), &outputs) { continue }
            }
            left.append(wish)
        }
        return left
    }

    /// A delivery without a drone.
    private struct Waiting {
        let delivery: Versioned<Delivery>
        let wish: WaitingDelivery
        /// How long it has waited, ms.
        let waitedMs: Int64

        init(_ delivery: Versioned<Delivery>, refusedBy: [String], nowMs: Int64, speedFactor: Double) {
            self.delivery = delivery
            waitedMs = nowMs - delivery.value.timestampMs
            // What it gains by waiting counts against flights, which a fast simulator makes shorter.
            wish = WaitingDelivery(
                DeliveryDemand(delivery.value), waitedMs: Int64(Double(waitedMs) * speedFactor),
                refusedBy: refusedBy)
        }
    }

    private func etaMs(_ flightMs: Double, _ nowMs: Int64) -> Int64 {
        nowMs + Int64(flightMs / max(limits.speedFactor, 1e-6))
    }

    /// Assigns the oldest waiting deliveries; those that found no drone come back, longest wait first.
    private mutating func assignWaiting(_ nowMs: Int64, _ outputs: inout [Output]) -> [Waiting] {
        var pending: [Versioned<Delivery>] = []
        for id in pendingIDs.all where pending.count < limits.consideredPerRound && !heldDeliveries.contains(id) {
            if let delivery = deliveries[id] { pending.append(delivery) }
        }
        roundMs = nowMs
        let left = pending.isEmpty ? [] : assign(pending, freeUntilMs: nowMs, nowMs, &outputs)
        hasBacklog = !left.isEmpty
        return left
    }

    /// Why a delivery waits that no drone carries which works.
    private static let noDrone = "no_suitable_drone"

    /// Lets deliveries that wait for longer say why. In a busy fleet the reason changes from one second to the next: a delivery keeps what
    /// it says for a while, so that an event comes for a real change only.
    private mutating func explain(_ waiting: [Waiting], _ nowMs: Int64, _ outputs: inout [Output]) {
        let late = waiting.filter { $0.waitedMs >= limits.explainAfterMs }
        var saidMs: [String: Int64] = [:]
        for delivery in late { saidMs[delivery.delivery.value.id] = explainedMs[delivery.delivery.value.id] }
        defer { explainedMs = saidMs }
        guard !late.isEmpty else { return }
        // The heaviest parcels that drones carry which fly, which charge, and which are free, but too empty for the way.
        var (busy, charging, idle, any) = (0.0, 0.0, 0.0, 0.0)
        for place in fleet.indices where fleet[place].fault == nil {
            let drone = fleet[place]
            let limit = settings.profile(of: drone).payloadLimitKg
            any = max(any, limit)
            switch drone.status {
            case .busy: busy = max(busy, limit)
            case .idle: idle = max(idle, limit)
            case .charging, .retiring: charging = max(charging, limit)
            case .inactive: break
            }
        }
        var explained = 0
        for delivery in late where explained < limits.explainedAtOnce {
            let weightKg = delivery.wish.demand.weightKg
            // Who has refused it has said why.
            if !delivery.wish.refusedBy.isEmpty, weightKg <= any,
                !fleet.contains(where: {
                    $0.fault == nil && weightKg <= settings.profile(of: $0).payloadLimitKg
                        && !delivery.wish.refusedBy.contains($0.id)
                })
            {
                continue
            }
            let reason =
                weightKg > any
                ? Self.noDrone
                : weightKg <= idle
                    ? "drones_charging"
                    : weightKg <= busy ? "drones_busy" : weightKg <= charging ? "drones_charging" : "drones_inactive"
            let value = delivery.delivery.value
            // That there is a drone for it after all, or none any more, is said at once.
            let isNews = value.reason == nil || value.reason == Self.noDrone || reason == Self.noDrone
            guard value.reason != reason, value.marks.isEmpty,
                isNews || nowMs - (saidMs[value.id] ?? .min / 2) >= limits.explainEveryMs
            else { continue }
            if act(.explain(delivery.delivery, reason: reason), &outputs) {
                explained += 1
                saidMs[value.id] = nowMs
            }
        }
    }

    /// Lets drones that have just become free take over deliveries that others are still far from.
    private mutating func relieve(_ nowMs: Int64, _ outputs: inout [Output]) {
        let free = relievers.compactMap { places[$0] }.filter { isReady[$0] && !isHeld[$0] }
        // Who is being written just now is looked at next time.
        relievers.removeAll { id in places[id].map { !isHeld[$0] } ?? true }
        guard !free.isEmpty else { return }
        var flights: [(delivery: Versioned<Delivery>, place: Int)] = []
        var approaches: [Assignment.Approach] = []
        for id in deliveryIDs.all {
            guard let delivery = deliveries[id], delivery.value.status == .assigned, !heldDeliveries.contains(id),
                let place = delivery.value.droneID.flatMap({ places[$0] }), !isHeld[place],
                let pickUpMs = assignment.pickUpMs(of: fleet[place]), pickUpMs > settings.reassignGainMs
            else { continue }
            flights.append((delivery, place))
            approaches.append(
                .init(DeliveryDemand(delivery.value), pickUpMs: pickUpMs, refusedBy: delivery.value.refusedBy))
        }
        for relief in assignment.relief(of: approaches, among: fleet, free: free) {
            let (delivery, old) = flights[relief.approach]
            let eta = etaMs(relief.estimate.dropOffMs, nowMs)
            act(.reassign(delivery, from: versions[old], to: versions[relief.drone], etaMs: eta), &outputs)
        }
    }

    private mutating func recordFleet(_ nowMs: Int64, _ outputs: inout [Output]) {
        guard nowMs - recordedMs >= limits.snapshotMs, !fleet.isEmpty else { return }
        if cityRecordedMs.map({ nowMs - $0 >= FleetHistoryRecord.cityEveryMs }) ?? true,
            act(.recordCity(city, atMs: nowMs), &outputs)
        {
            cityRecordedMs = nowMs
        }
        recordedMs = nowMs
        var counts: [DeliveryStatus: Int] = [.pending: 0, .assigned: 0, .inFlight: 0]
        for delivery in deliveries.values where !delivery.value.status.isClosed {
            counts[delivery.value.status, default: 0] += 1
        }
        let snapshot = FleetSnapshot(atMs: nowMs, deliveries: counts, drones: fleet.map { FleetSnapshot.Entry($0) })
        act(.record(snapshot), &outputs)
    }

    private mutating func orderFleet(
        _ waiting: [Waiting], _ nowMs: Int64, _ outputs: inout [Output]
    ) {
        let wishes = waiting.map {
            WaitingDelivery($0.wish.demand, waitedMs: $0.waitedMs, refusedBy: $0.wish.refusedBy)
        }
        var orders = size.charging(fleet, waiting: wishes)
        orders += size.toppingUp(fleet, except: orders)
        orders += size.waking(fleet, waiting: wishes)
        if waiting.isEmpty { orders += size.retiring(fleet, nowMs: nowMs) }
        for order in size.placed(orders, among: fleet) {
            if let place = places[order.droneID] { act(.order(versions[place], order), &outputs) }
        }
    }

    /// Areas where nobody flies come and go under drones that stand there.
    private mutating func lookAtGround(_ outputs: inout [Output]) {
        for place in fleet.indices {
            let (status, fault) = (fleet[place].status, fleet[place].fault)
            let isOff = status == .inactive && (fault == nil || fault == .inNoFlyArea)
            guard isOff || (status == .idle && !isReady[place]), fleet[place].altitudeM <= 0 else { continue }
            let isForbidden = city.airspace.isForbidden(fleet[place].position)
            if isForbidden != (fault == .inNoFlyArea) {
                act(.stand(versions[place], inNoFlyArea: isForbidden), &outputs)
            }
        }
    }

    private mutating func lookAfterDeliveries(_ nowMs: Int64, _ outputs: inout [Output]) {
        for id in deliveryIDs.all {
            guard let delivery = deliveries[id], !heldDeliveries.contains(id) else { continue }
            if let mark = delivery.value.marks.first, nowMs - mark.atMs >= limits.markGraceMs {
                act(.publish(delivery), &outputs)
                continue
            }
            if delivery.value.status != .pending { consider(id, nowMs, &outputs) }
            if let reason = obstacle(delivery.value) {
                act(.fail(delivery, reason: reason), &outputs)
                continue
            }
            let drone = delivery.value.droneID.flatMap { self.drone($0) }
            if reconcile.delivery(delivery.value, drone: drone) != nil {
                act(.verifyDelivery(id, droneID: delivery.value.droneID), &outputs)
            }
        }
    }

    /// Why a delivery under way cannot be finished since the city has changed.
    private func obstacle(_ delivery: Delivery) -> String? {
        switch delivery.status {
        case .assigned: city.obstacle(at: delivery.origin) ?? city.obstacle(at: delivery.destination)
        case .inFlight: city.obstacle(at: delivery.destination)
        case .pending, .delivered, .cancelled, .failed: nil
        }
    }

    private mutating func lookAfterDrones(_ nowMs: Int64, _ outputs: inout [Output]) {
        for place in fleet.indices
        where !isHeld[place]
            && (fleet[place].status == .busy || fleet[place].mission != nil
                || reconcile.isSilent(fleet[place], nowMs: nowMs))
        {
            let delivery = fleet[place].deliveryID.flatMap { deliveries[$0]?.value }
            if reconcile.drone(fleet[place], delivery: delivery, nowMs: nowMs) != nil {
                act(.verifyDrone(fleet[place].id, deliveryID: fleet[place].deliveryID), &outputs)
            }
        }
    }
}
