/// Where a delivery stands in its life.
package enum DeliveryStatus: String, Sendable, Hashable, CaseIterable {
    case pending
    case assigned
    case inFlight = "in_flight"
    case delivered
    case cancelled
    case failed

    /// Whether nothing follows.
    package var isClosed: Bool {
        switch self {
        case .pending, .assigned, .inFlight: false
        case .delivered, .cancelled, .failed: true
        }
    }
}

/// What happened to a delivery, as its webhooks name it.
package enum DeliveryEventKind: String, Sendable, Hashable, CaseIterable {
    case created, waiting, assigned, reassigned
    case pickedUp = "picked_up"
    case late, delivered, cancelled, failed
    case corrected, returning

    /// The usual way to a status.
    package init(reaching status: DeliveryStatus, revision: Int) {
        self =
            switch status {
            case .pending: revision == 1 ? .created : .waiting
            case .assigned: .assigned
            case .inFlight: .pickedUp
            case .delivered: .delivered
            case .cancelled: .cancelled
            case .failed: .failed
            }
    }
}

/// One change of a delivery, as its event reports it.
package struct ChangeEvent: Sendable, Hashable {
    /// The delivery's revision that the event reports; with the delivery's id it names the event.
    package var revision: Int
    /// The status the change led to.
    package var status: DeliveryStatus
    /// When the change happened, milliseconds since 1970.
    package var atMs: Int64
    package var kind: DeliveryEventKind

    /// Without a `kind`, the status decides it.
    package init(revision: Int, status: DeliveryStatus, atMs: Int64, kind: DeliveryEventKind? = nil) {
        self.kind = kind ?? DeliveryEventKind(reaching: status, revision: revision)
        self.revision = revision
        self.status = status
        self.atMs = atMs
    }
}

/// One order from its request to its end.
package struct Delivery: Sendable, Hashable {
    /// Unique; ids sort in the order of creation.
    package var id: String
    /// Where it stands.
    package var status: DeliveryStatus
    /// Where the parcel is picked up.
    package var origin: GeoPoint
    /// Where it is dropped off.
    package var destination: GeoPoint
    /// The parcel's weight, kilograms.
    package var weightKg: Double
    /// When it was ordered, milliseconds since 1970.
    package var timestampMs: Int64
    /// The id of the zone that holds the origin; nil outside all zones.
    package var zone: String?
    /// Its reference, priority and time window.
    package var terms = DeliveryTerms()
    /// Whether its latest time passed before the drop-off.
    package var isLate = false
    /// Whether the parcel goes back to its origin. Its drop-off there cancels the delivery.
    package var isReturning = false
    /// The path of its tracking link; nil for an order that was placed without one.
    package var trackingPath: String?
    /// The drone that has it, from `assigned` on.
    package var droneID: String?
    /// When a drone got it.
    package var assignedAtMs: Int64?
    /// When the drone picked it up.
    package var pickedUpAtMs: Int64?
    /// When it was dropped off.
    package var deliveredAtMs: Int64?
    /// When the drop-off is expected; known from `assigned` on.
    package var etaMs: Int64?
    /// Why it was cancelled, has failed, or still waits for a drone: a stable word.
    package var reason: String?
    /// Drones that refused it.
    package var refusedBy: [String] = []
    /// The fencing token of the dispatcher that last decided on it.
    package var token: String?
    /// Counts its changes from 1.
    package var revision: Int
    /// The events that the delivery's next write publishes, oldest first. They are not stored.
    package var events: [ChangeEvent]

    /// Makes a new order; it carries the event of its creation.
    package init(
        id: String, origin: GeoPoint, destination: GeoPoint, weightKg: Double, timestampMs: Int64, zone: String?,
        terms: DeliveryTerms = DeliveryTerms()
    ) {
        self.id = id
        status = .pending
        self.origin = origin
        self.destination = destination
        self.weightKg = weightKg
        self.timestampMs = timestampMs
        self.zone = zone
        self.terms = terms
        revision = 1
        events = [ChangeEvent(revision: 1, status: .pending, atMs: timestampMs)]
        if readyMs > timestampMs { reason = Self.scheduled }
    }

    /// Makes a delivery from all of its fields, as a stored document has them.
    package init(
        id: String, status: DeliveryStatus, origin: GeoPoint, destination: GeoPoint, weightKg: Double,
        timestampMs: Int64, zone: String?, droneID: String?, assignedAtMs: Int64?, pickedUpAtMs: Int64?,
        deliveredAtMs: Int64?, etaMs: Int64?, reason: String?, refusedBy: [String] = [], token: String?, revision: Int,
        events: [ChangeEvent]
    ) {
        self.id = id
        self.status = status
        self.origin = origin
        self.destination = destination
        self.weightKg = weightKg
        self.timestampMs = timestampMs
        self.zone = zone
        self.droneID = droneID
        self.assignedAtMs = assignedAtMs
        self.pickedUpAtMs = pickedUpAtMs
        self.deliveredAtMs = deliveredAtMs
        self.etaMs = etaMs
        self.reason = reason
        self.refusedBy = refusedBy
        self.token = token
        self.revision = revision
        self.events = events
    }
}
