/// A change in a delivery's life.
package enum DeliveryChange: Sendable, Hashable {
    /// A drone takes it; `etaMs` is when the drop-off is expected.
    case assign(droneID: String, etaMs: Int64)
    /// Another drone takes it before it was picked up.
    case reassign(droneID: String, etaMs: Int64)
    /// It has found no drone yet; `reason` is a stable word.
    case wait(reason: String)
    /// Its latest time has passed.
    case markLate
    /// Its drone has the parcel.
    case pickUp
    /// Its drone dropped it off.
    case deliver
    /// The client wants it no more.
    case cancel(reason: String)
    /// It cannot be carried out; `reason` is a stable word.
    case fail(reason: String)
    /// Its drone is lost to it before the pick-up: it waits for another; `refusedBy` is a drone that did not want it.
    case release(reason: String, refusedBy: String? = nil)

    /// Its sender has changed its places or terms.
    case correct(DeliveryCorrection)
    /// Its parcel is to be flown back to the origin.
    case sendBack

    /// Drones that are remembered as having refused a delivery.
    static let refusalsMax = 16

    /// What the change is called in messages.
    package var name: String {
        switch self {
        case .assign: "assign"
        case .reassign: "reassign"
        case .wait: "explain"
        case .markLate: "mark"
        case .pickUp: "pick up"
        case .deliver: "deliver"
        case .cancel: "cancel"
        case .fail: "fail"
        case .release: "release"
        case .correct(let correction): correction.concernsPickUp ? "change the pick-up of" : "change"
        case .sendBack: "return"
        }
    }

    /// The event of a change that the status does not show.
    var eventKind: DeliveryEventKind? {
        switch self {
        case .reassign: .reassigned
        case .markLate: .late
        case .correct: .corrected
        case .sendBack: .returning
        default: nil
        }
    }
}

/// Why a change was refused; the delivery stays as it is.
package struct DeliveryRefusal: Error, Sendable, Hashable, CustomStringConvertible {
    /// The delivery's id.
    package var deliveryID: String
    /// What was wanted.
    package var change: DeliveryChange
    /// The status that does not allow it.
    package var status: DeliveryStatus
    /// The statuses that would.
    package var allowed: [DeliveryStatus]

    /// The refusal as a sentence.
    package var description: String {
        let wanted = allowed.map(\.rawValue).joined(separator: " or ")
        return "cannot \(change.name) delivery \(deliveryID): it is \(status.rawValue), it would have to be \(wanted)"
    }
}

extension Delivery {
    /// The delivery after a change, with the change's event added to `events`.
    ///
    /// `pending → assigned → in_flight → delivered`; `cancelled` from the first two, `failed` from the first three, and
    /// `assigned → pending` when a drone is lost. Everything else is refused. The other changes keep the status.
    /// A parcel that is returned goes from `in_flight` to `cancelled`.
    /// - Parameters:
    ///   - change: what happens.
    ///   - nowMs: when, milliseconds since 1970.
    ///   - token: the fencing token of the dispatcher that decides; nil leaves the one it has.
    /// - Throws: ``DeliveryRefusal`` when the present status does not allow the change.
    package func applying(
        _ change: DeliveryChange, nowMs: Int64, token: String? = nil
    ) throws(DeliveryRefusal) -> Delivery {
        let allowed: [DeliveryStatus] =
            switch change {
            case .assign, .wait: [.pending]
            case .pickUp, .release, .reassign: [.assigned]
            case .deliver, .sendBack: [.inFlight]
            case .correct(let correction):
                correction.concernsPickUp ? [.pending, .assigned] : [.pending, .assigned, .inFlight]
            case .cancel: [.pending, .assigned]
            case .fail, .markLate: [.pending, .assigned, .inFlight]
            }
        guard allowed.contains(status) else {
            throw DeliveryRefusal(deliveryID: id, change: change, status: status, allowed: allowed)
        }
        var next = self
        switch change {
        case .assign(let droneID, let etaMs):
            next.status = .assigned
            next.droneID = droneID
            next.assignedAtMs = nowMs
            next.etaMs = etaMs
            next.reason = nil
        case .reassign(let droneID, let etaMs):
            next.droneID = droneID
            next.etaMs = etaMs
        case .wait(let reason):
            next.reason = reason
        case .markLate:
            next.isLate = true
        case .pickUp:
            next.status = .inFlight
            next.pickedUpAtMs = nowMs
        case .correct(let correction):
            next = correction.applied(to: self)
        case .sendBack:
            next.isReturning = true
        case .deliver where isReturning:
            (next.status, next.reason, next.etaMs) = (.cancelled, "returned_to_sender", nil)
        case .deliver:
            next.status = .delivered
            next.deliveredAtMs = nowMs
            next.etaMs = nowMs
            next.isLate = isLate || isOverdue(nowMs: nowMs)
        case .cancel(let reason):
            next.status = .cancelled
            next.reason = reason
            next.etaMs = nil
        case .fail(let reason):
            next.status = .failed
            next.reason = reason
            next.etaMs = nil
        case .release(let reason, let refusedBy):
            next.status = .pending
            next.droneID = nil
            next.assignedAtMs = nil
            next.etaMs = nil
            next.reason = reason
            if let refusedBy { next.refusedBy = (next.refusedBy + [refusedBy]).suffix(DeliveryChange.refusalsMax) }
        }
        if let token { next.token = token }
        next.revision += 1
        next.events.append(
            ChangeEvent(revision: next.revision, status: next.status, atMs: nowMs, kind: change.eventKind))
        return next
    }

    /// Whether it is this drone's: on its way to the pick-up, with the parcel, or at the end.
    package func isCarried(by droneID: String) -> Bool {
        switch status {
        case .assigned, .inFlight, .delivered: self.droneID == droneID
        case .cancelled: isReturning && self.droneID == droneID
        case .pending, .failed: false
        }
    }

    /// What the drone that carries this delivery has done for it so far, as the delivery's next state; nil when the
    /// delivery already says so or the drone does not carry it.
    ///
    /// A drone seen only after its drop-off brings the pick-up and the drop-off together, each with its own event.
    package func advanced(by drone: Drone, nowMs: Int64, token: String?) -> Delivery? {
        guard droneID == drone.id, let mission = drone.mission, mission.deliveryID == id else { return nil }
        var next = self
        if mission.stage != .toOrigin, status == .assigned,
            let changed = try? next.applying(.pickUp, nowMs: nowMs, token: token)
        {
            next = changed
        }
        if mission.stage == .arrived, next.status == .inFlight,
            let changed = try? next.applying(.deliver, nowMs: nowMs, token: token)
        {
            next = changed
        }
        return next == self ? nil : next
    }
}
