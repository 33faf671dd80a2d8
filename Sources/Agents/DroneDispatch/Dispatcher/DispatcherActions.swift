import ApplicationKit
import DroneDispatchRules
import Logging
import StormoClient
import Synchronization
import WireTransport

/// Carrying out what ``DispatcherState`` wants done.
extension Dispatcher {
    /// Carries one action out and reports the outcome to the state; its documents are free again afterwards.
    func carryOut(_ output: DispatcherState.Output) async {
        do throws(FleetStoreError) {
            switch output {
            case .assign(let delivery, let drone, let etaMs):
                while traces.withLock({ $0.awaitsEvent(of: delivery.value.id, nowMs: SystemClock.monotonicMs) }),
                    (try? await Task.sleep(for: .milliseconds(5))) != nil
                {}
                let trace = traces.withLock { $0.take(delivery.value.id) }
                try await store.cluster.traced("assign", in: trace, detail: "to drone \(drone.value.id)") {
                    () async throws(FleetStoreError) in
                    try await assign(delivery, to: drone, etaMs: etaMs)
                }
            case .reassign(let delivery, let old, let new, let etaMs):
                try await reassign(delivery, from: old, to: new, etaMs: etaMs)
            case .explain(let delivery, let reason): try await change(delivery, .wait(reason: reason))
            case .record(let snapshot): try await store.record(snapshot)
            case .recordCity(_, let atMs): try await store.recordCity(atMs: atMs)
            case .advance(let delivery, let drone): try await advance(delivery, by: drone)
            case .fail(let delivery, _): try await fail(delivery)
            case .withdraw(let delivery, let drone): try await withdraw(delivery, from: drone)
            case .markLate(let delivery): try await change(delivery, .markLate)
            case .estimate(let delivery, let etaMs): try await estimate(delivery, etaMs: etaMs)
            case .instruct(let drone, let instruction): try await instruct(drone, instruction)
            case .free(let drone): try await write(drone, drone.value.freed())
            case .order(let drone, let order):
                counters.add(.statusOrders)
                try await write(drone, order.carriedOut(by: controlled(drone.value)))
            case .stand(let drone, let isForbidden):
                try await write(drone, drone.value.standing(inNoFlyArea: isForbidden))
            case .verifyDrone(let id, _): try await verifyDrone(id)
            case .verifyDelivery(let id, _): try await verifyDelivery(id)
            case .stepDown(let token): stopLeading("another dispatcher leads under token \(token)")
            }
            backoff.reset()
        } catch {
            await handle(error, of: output)
        }
        feed(.finished(output))
    }

    private func handle(_ error: FleetStoreError, of output: DispatcherState.Output) async {
        switch error {
        case .notFound(let key):
            let (droneIDs, deliveryID) = output.documents
            for id in droneIDs where key == FleetNames.dronePrefix + id { feed(.droneGone(id)) }
            if let deliveryID, key == FleetNames.deliveryPrefix + deliveryID { feed(.deliveryGone(deliveryID)) }
        case .refused, .contended, .invalid, .refusedEarlier, .idempotencyKeyReused, .notAVehicle, .onMission,
            .missionGone, .closure:
            counters.add(.refused)
            logger.debug("refused", metadata: ["action": "\(output)", "reason": "\(error)"])
        case .damaged:
            logger.warning("skipped an unreadable document", metadata: ["reason": "\(error)"])
            await backoff.pause()
        case .cluster:
            counters.add(.clusterErrors)
            logger.debug("not done", metadata: ["action": "\(output)", "reason": "\(error)"])
            // The documents stay held for the pause, so that the same action is not tried at once again.
            await backoff.pause()
        }
    }

    // MARK: Assigning

    private func assign(
        _ delivery: Versioned<Delivery>, to drone: Versioned<Drone>, etaMs: Int64
    ) async throws(FleetStoreError) {
        guard let token else { return }
        let isAssigned = try await change(delivery, .assign(droneID: drone.value.id, etaMs: etaMs), with: [drone]) {
            $0 == [drone.value] ? [giving(delivery.value, to: $0[0], token: token)] : nil
        }
        counters.add(isAssigned ? .assigned : .refused)
    }

    /// The write that sends a drone off also makes it wait for its clearance.
    private func controlled(_ drone: Drone) -> Drone {
        var drone = drone
        drone.needsClearance = store.rules.separates(drone)
        return drone
    }

    private func giving(_ delivery: Delivery, to drone: Drone, token: String) -> Drone {
        var mission = Mission(
            deliveryID: delivery.id, origin: delivery.origin, destination: delivery.destination,
            weightKg: delivery.weightKg, givenAtMs: store.nowMs(), isAccepted: !drone.isVehicle)
        mission.earliestMs = delivery.terms.earliestMs
        return controlled(drone).assigned(mission, token: token)
    }

    private func reassign(
        _ delivery: Versioned<Delivery>, from old: Versioned<Drone>, to new: Versioned<Drone>, etaMs: Int64
    ) async throws(FleetStoreError) {
        guard let token else { return }
        let isMoved = try await change(delivery, .reassign(droneID: new.value.id, etaMs: etaMs), with: [old, new]) {
            guard approaches($0[0], delivery), $0[1].status == .idle else { return nil }
            return [$0[0].freed(), giving(delivery.value, to: $0[1], token: token)]
        }
        counters.add(isMoved ? .reassigned : .refused)
    }

    private func withdraw(_ delivery: Versioned<Delivery>, from drone: Versioned<Drone>) async throws(FleetStoreError) {
        try await change(delivery, .release(reason: WaitReason.areaClosed.rawValue), with: [drone]) {
            approaches($0[0], delivery) ? [$0[0].freed()] : nil
        }
    }

    private func approaches(_ drone: Drone, _ delivery: Versioned<Delivery>) -> Bool {
        drone.deliveryID == delivery.value.id && drone.mission?.stage == .toOrigin
    }

    /// Changes a delivery and drones together, and returns whether it did. It does not if the delivery has another status or
    /// drone by now or has been corrected, or if `next` returns nil for the present drones.
    @discardableResult
    private func change(
        _ judged: Versioned<Delivery>, _ change: DeliveryChange, with drones: [Versioned<Drone>] = [],
        _ next: ([Drone]) -> [Drone]? = { $0 }
    ) async throws(FleetStoreError) -> Bool {
        let token = token
        var isChanged = false
        let stored = try await store.update(judged, with: drones) { delivery, drones in
            isChanged = false
            guard delivery.status == judged.value.status, delivery.droneID == judged.value.droneID,
                DeliveryDemand(delivery) == DeliveryDemand(judged.value), delivery.terms == judged.value.terms,
                let changed = next(drones)
            else { return }
            delivery = try delivery.applying(change, nowMs: store.nowMs(), token: token)
            (drones, isChanged) = (changed, true)
        }
        for drone in stored.drones { feed(.drone(drone)) }
        feed(.delivery(stored.delivery))
        return isChanged
    }

    // MARK: Advancing and failing

    private func advance(_ delivery: Versioned<Delivery>, by drone: Drone) async throws(FleetStoreError) {
        feed(.delivery(try await store.advance(delivery, by: drone, token: token)))
        counters.add(.advanced)
    }

    /// A failure is final, so it is judged again by the stored city: the order may be for one that the state has not seen.
    private func fail(_ delivery: Versioned<Delivery>) async throws(FleetStoreError) {
        let city = try await store.zones()
        let found =
            delivery.value.status == .pending
            ? Assignment(settings: store.rules, city: city).impossibility(of: DeliveryDemand(delivery.value))
            : FleetUpkeep.obstacle(to: delivery.value, in: city.permanent)
        guard let reason = found else { return feed(.city(city)) }
        try await change(delivery, .fail(reason: reason))
        counters.add(.failed)
        logger.notice("delivery failed", metadata: ["delivery": "\(delivery.value.id)", "reason": "\(reason)"])
    }

    private func estimate(_ judged: Versioned<Delivery>, etaMs: Int64) async throws(FleetStoreError) {
        let stored = try await store.update(judged, with: []) { delivery, _ in
            if delivery.revision == judged.value.revision { delivery.etaMs = etaMs }
        }
        feed(.delivery(stored.delivery))
    }

    // MARK: Drones

    private func instruct(_ drone: Versioned<Drone>, _ instruction: TrafficInstruction) async throws(FleetStoreError) {
        guard isLeading else { return }
        feed(.drone(try await store.changeSilent(drone) { instruction.applied(to: $0, judged: drone.value) }))
    }

    /// Replaces a drone and reports it; when somebody was first, the state learns what is there.
    func write(_ drone: Versioned<Drone>, _ changed: Drone) async throws(FleetStoreError) {
        var next = changed
        next.updatedAtMs = store.nowMs()
        let (outcome, document) = try await store.replaceDrone(drone, with: next)
        switch outcome {
        case .applied(let written):
            feed(.drone(written))
            await store.publishDrone(written, document: document)
        case .refused(.some(let found)):
            counters.add(.refused)
            feed(.drone(found))
        case .refused(nil):
            feed(.droneGone(drone.value.id))
        }
    }

    // MARK: Repair

    private func verifyDrone(_ id: String) async throws(FleetStoreError) {
        guard let drone = try await store.drone(id) else { return feed(.droneGone(id)) }
        feed(.drone(drone))
        var delivery: Versioned<Delivery>?
        if let deliveryID = drone.value.deliveryID { delivery = try await look(at: deliveryID, takesDamaged: true) }
        let reconcile = reconcile
        switch reconcile.drone(drone.value, delivery: delivery?.value, nowMs: store.nowMs()) {
        case .freeDrone:
            logRepair(drone: id, delivery: drone.value.deliveryID, "drone freed")
            try await write(drone, drone.value.freed())
        case .stopDrone(let fault):
            logRepair(drone: id, delivery: drone.value.deliveryID, "drone out of service: \(fault.rawValue)")
            try await write(drone, drone.value.stopped(by: fault))
            if let delivery { try await verifyDelivery(delivery.value.id) }
        case .takeAsRefused:
            guard let delivery else { return }
            logRepair(drone: id, delivery: delivery.value.id, "mission not accepted in time")
            try await change(delivery, .release(reason: "refused", refusedBy: id), with: [drone]) {
                $0 == [drone.value] ? [reconcile.withdrawingOffer(from: $0[0], nowMs: store.nowMs())] : nil
            }
        case .raiseAlerts:
            let now = store.nowMs()
            feed(.drone(try await store.changeSilent(drone) { reconcile.raisingOverdueAlerts(of: $0, nowMs: now) }))
        case .releaseDelivery, .failDelivery, nil:
            break
        }
    }

    private func verifyDelivery(_ id: String) async throws(FleetStoreError) {
        guard let delivery = try await look(at: id) else { return }
        var drone: Versioned<Drone>?
        if let droneID = delivery.value.droneID {
            drone = try await readable("a drone cannot be read, its delivery goes on without it") {
                () async throws(FleetStoreError) in try await self.store.drone(droneID)
            }
            if let drone { feed(.drone(drone)) } else { feed(.droneGone(droneID)) }
        }
        let change: DeliveryChange
        switch Reconcile(store.rules).delivery(delivery.value, drone: drone?.value) {
        case .releaseDelivery(let reason): change = .release(reason: reason)
        case .failDelivery(let reason): change = .fail(reason: reason)
        case .freeDrone, .stopDrone, .takeAsRefused, .raiseAlerts, nil: return
        }
        logRepair(drone: delivery.value.droneID, delivery: id, change.name)
        let now = store.nowMs()
        let token = token
        let changed = try await store.updateDelivery(delivery) { present throws(DeliveryRefusal) in
            // Only what was judged is repaired: a delivery that has changed is judged again in the next round.
            present == delivery.value ? try present.applying(change, nowMs: now, token: token) : nil
        }
        feed(.delivery(changed))
    }

    /// Reads a document. One that is damaged is as good as none: whatever goes with it must not wait for somebody to repair it.
    private func readable<Document>(
        _ consequence: String, _ read: () async throws(FleetStoreError) -> Versioned<Document>?
    ) async throws(FleetStoreError) -> Versioned<Document>? {
        do throws(FleetStoreError) { return try await read() } catch {
            guard case .damaged(let problem) = error else { throw error }
            logger.warning("\(consequence)", metadata: ["problem": "\(problem)"])
            return nil
        }
    }

    /// Reads a delivery and passes it to the state. With `takesDamaged` one that cannot be read is as good as none.
    @discardableResult
    func look(
        at id: String, takesDamaged: Bool = false
    ) async throws(FleetStoreError) -> Versioned<Delivery>? {
        let read = { () async throws(FleetStoreError) in try await self.store.delivery(id) }
        let found = try await takesDamaged ? readable("a delivery cannot be read, its drone is freed", read) : read()
        guard let delivery = found else {
            feed(.deliveryGone(id))
            return nil
        }
        feed(.delivery(delivery))
        return delivery
    }

    private func logRepair(drone: String?, delivery: String?, _ what: String) {
        counters.add(.repaired)
        logger.notice(
            "repaired an inconsistency",
            metadata: ["drone": "\(drone ?? "-")", "delivery": "\(delivery ?? "-")", "by": "\(what)"])
    }
}
