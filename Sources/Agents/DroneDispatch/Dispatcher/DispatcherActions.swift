import ApplicationKit
import DroneDispatchRules
import Logging
import StormoClient
import Synchronization

/// Carrying out what ``DispatcherState`` wants done.
extension Dispatcher {
    /// Carries one action out and reports the outcome to the state; its documents are free again afterwards.
    func carryOut(_ output: DispatcherState.Output) async {
        do throws(FleetStoreError) {
            switch output {
            case .assign(let delivery, let drone, let etaMs):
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
            case .fail(let delivery, let reason): try await fail(delivery, reason: reason)
            case .withdraw(let delivery, let drone): try await withdraw(delivery, from: drone)
            case .markLate(let delivery): try await change(delivery, .markLate)
            case .free(let drone): try await write(drone, drone.value.freed())
            case .order(let drone, let order):
                counters.add(.statusOrders)
                try await write(drone, order.carriedOut(by: drone.value))
            case .stand(let drone, let isForbidden):
                try await write(drone, drone.value.standing(inNoFlyArea: isForbidden))
            case .publish(let delivery): feed(.delivery(await store.publishMarks(of: delivery)))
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
        case .refused, .notFound, .contended, .invalid, .idempotencyKeyReused, .notAVehicle, .onMission,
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
        let wanted = delivery.value
        var next = drone.value.assigned(mission(of: wanted, for: drone.value), token: token)
        next.updatedAtMs = store.nowMs()
        let (outcome, document) = try await store.replaceDrone(drone, with: next)
        let busy: Versioned<Drone>
        switch outcome {
        case .applied(let written):
            busy = written
        case .refused(.some(let found)) where found.value.deliveryID == wanted.id && found.value.token == token:
            // Ours, and moved on by the simulator since.
            busy = found
        case .refused(.some(let found)):
            counters.add(.refused)
            return feed(.drone(found))
        case .refused(nil):
            return feed(.droneGone(drone.value.id))
        }
        feed(.drone(busy))
        try await finishAssignment(delivery, busy, etaMs: etaMs, token: token)
        await store.publishDrone(busy, document: document)
    }

    private func mission(of delivery: Delivery, for drone: Drone) -> Mission {
        Mission(
            deliveryID: delivery.id, origin: delivery.origin, destination: delivery.destination,
            weightKg: delivery.weightKg, givenAtMs: store.nowMs(), isAccepted: !drone.isVehicle)
    }

    /// Names the new drone in the delivery first: from then on the one that flies to the pick-up gets no parcel there. When this process
    /// dies in between, the delivery waits for a drone again.
    private func reassign(
        _ delivery: Versioned<Delivery>, from old: Versioned<Drone>, to new: Versioned<Drone>, etaMs: Int64
    ) async throws(FleetStoreError) {
        guard let token else { return }
        let id = delivery.value.id
        let named = try await change(delivery, .reassign(droneID: new.value.id, etaMs: etaMs))
        guard named.value.status == .assigned, named.value.droneID == new.value.id else { return }
        feed(.drone(try await store.takeBack(id, from: old)))
        let (taken, isTaken) = try await store.updateDrone(new) { drone in
            drone.status == .idle ? drone.assigned(mission(of: delivery.value, for: drone), token: token) : nil
        }
        feed(.drone(taken))
        guard isTaken else {
            try await change(named, .release(reason: "reassigned"))
            return
        }
        counters.add(.reassigned)
    }

    /// Frees the drone first. A drone that has reached the pick-up in the meantime keeps its delivery.
    private func withdraw(_ delivery: Versioned<Delivery>, from drone: Versioned<Drone>) async throws(FleetStoreError) {
        let freed = try await store.takeBack(delivery.value.id, from: drone)
        feed(.drone(freed))
        guard freed.value.deliveryID != delivery.value.id else { return }
        try await change(delivery, .release(reason: WaitReason.areaClosed.rawValue))
    }

    /// Changes a delivery unless it has got on since it was judged, and reports it.
    /// - Returns: the delivery as it is afterwards.
    @discardableResult
    func change(
        _ delivery: Versioned<Delivery>, _ change: DeliveryChange
    ) async throws(FleetStoreError) -> Versioned<Delivery> {
        let (now, token) = (store.nowMs(), token)
        let judged = delivery.value
        let changed = try await store.updateDelivery(delivery) { present throws(DeliveryRefusal) in
            guard present.status == judged.status, present.droneID == judged.droneID else { return nil }
            return try present.applying(change, nowMs: now, token: token)
        }
        feed(.delivery(changed))
        let published = await store.publishMarks(of: changed)
        feed(.delivery(published))
        return published
    }

    /// The second half: delivery pending → assigned; when that is refused the drone is given back.
    private func finishAssignment(
        _ delivery: Versioned<Delivery>, _ busy: Versioned<Drone>, etaMs: Int64, token: String
    ) async throws(FleetStoreError) {
        let now = store.nowMs()
        let droneID = busy.value.id
        do throws(FleetStoreError) {
            let assigned = try await store.updateDelivery(delivery) { delivery throws(DeliveryRefusal) in
                // Another dispatcher may have finished what we began, and the drone have the parcel by now.
                if delivery.isCarried(by: droneID) { return nil }
                return try delivery.applying(.assign(droneID: droneID, etaMs: etaMs), nowMs: now, token: token)
            }
            counters.add(.assigned)
            feed(.delivery(assigned))
            feed(.delivery(await store.publishMarks(of: assigned)))
        } catch {
            switch error {
            case .refused, .notFound:
                counters.add(.rolledBack)
                try await write(busy, busy.value.freed())
                try await look(at: delivery.value.id)
            default:
                // Not known: the drone is busy with a delivery that may or may not know of it. Reconciling finds out.
                throw error
            }
        }
    }

    // MARK: Advancing and failing

    private func advance(_ delivery: Versioned<Delivery>, by drone: Drone) async throws(FleetStoreError) {
        feed(.delivery(try await store.advance(delivery, by: drone, token: token)))
        counters.add(.advanced)
    }

    private func fail(_ delivery: Versioned<Delivery>, reason: String) async throws(FleetStoreError) {
        try await change(delivery, .fail(reason: reason))
        counters.add(.failed)
        logger.notice("delivery failed", metadata: ["delivery": "\(delivery.value.id)", "reason": "\(reason)"])
    }

    // MARK: Drones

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
        let reconcile = Reconcile(store.rules)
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
            try await write(drone, reconcile.withdrawingOffer(from: drone.value, nowMs: store.nowMs()))
            try await change(delivery, .release(reason: "refused", refusedBy: id))
        case .raiseAlerts:
            let now = store.nowMs()
            feed(.drone(try await store.changeSilent(drone) { reconcile.raisingOverdueAlerts(of: $0, nowMs: now) }))
        case .finishAssignment:
            guard let delivery, let token else { return }
            logRepair(drone: id, delivery: delivery.value.id, "assignment finished")
            let city = try await store.zones()
            let left = Assignment(settings: store.rules, city: city).remainingMs(of: drone.value) ?? 0
            let eta = store.nowMs() + Int64(left / max(configuration.limits.speedFactor, 1e-6))
            try await finishAssignment(delivery, drone, etaMs: eta, token: token)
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
        case .freeDrone, .stopDrone, .takeAsRefused, .raiseAlerts, .finishAssignment, nil: return
        }
        logRepair(drone: delivery.value.droneID, delivery: id, change.name)
        let now = store.nowMs()
        let token = token
        let changed = try await store.updateDelivery(delivery) { present throws(DeliveryRefusal) in
            // Only what was judged is repaired: a delivery that has changed is judged again in the next round.
            present == delivery.value ? try present.applying(change, nowMs: now, token: token) : nil
        }
        feed(.delivery(changed))
        feed(.delivery(await store.publishMarks(of: changed)))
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
