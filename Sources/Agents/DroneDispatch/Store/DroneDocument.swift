package import ApplicationKit
package import DroneDispatchRules
import JSON
import Wire

/// A drone as it is stored under `drone:{id}` and reported on `drone_updates`.
///
/// Beside the fields of the HTTP contract it holds what the fleet's own programs need: `altitude` (metres above
/// ground), `mission` (the delivery's route, so that the simulator flies it without reading the delivery), `token` (the fencing
/// token of the dispatcher that gave the mission), and what is said only where it holds: `charge_point`, `at_charge_since` and
/// `queued` at a charge point, `fault` out of service, and `vehicle`, `payload_kg` and `cruise_speed` of a real vehicle.
///
/// A reader of release 0.1.0 needs a number in `battery` and refuses a `fault` that it does not know. Therefore `battery_unknown`
/// and `suspended` are members of their own.
package struct DroneDocument: Sendable, Hashable {
    /// The drone.
    package var drone: Drone

    /// The document of a drone.
    package init(_ drone: Drone) {
        self.drone = drone
    }

    /// The document as JSON, members in the order of their names; those of the contract also when they are null. It is written
    /// for every drone that flies, at every tick: by hand, in a fraction of the time that `Encodable` takes.
    package var bytes: [UInt8] {
        var writer = JSONWriter(capacity: 512)
        writer.object {
            if !drone.alerts.isEmpty {
                $0.name("alerts")
                $0.array { for alert in drone.alerts { $0.raw(StoredJSON.encode(AlertDocument(alert, of: drone.id))) } }
            }
            $0.member("altitude", drone.altitudeM.rounded(decimals: 2))
            $0.member("at_charge", drone.isAtCharge)
            if let since = drone.atChargeSinceMs { $0.member("at_charge_since", Moment(since).text) }
            $0.member("battery", drone.battery.rounded(decimals: 4))
            if let since = drone.batteryUnknownSinceMs {
                $0.member("battery_unknown", true)
                $0.member("battery_unknown_since", Moment(since).text)
            }
            if let id = drone.chargePointID { $0.member("charge_point", id) }
            if let clearance = drone.clearance { $0.member(clearance) }
            if let speed = drone.cruiseSpeedMps { $0.member("cruise_speed", speed) }
            $0.member("delivery_id", drone.deliveryID)
            if let stop = drone.doubtfulStop { $0.member(stop, of: drone.id) }
            if let fault = drone.fault, fault != .suspended { $0.member("fault", fault.rawValue) }
            if drone.log != FlightLog() {
                $0.name("flight_log")
                $0.raw(StoredJSON.encode(drone.log))
            }
            if drone.isGrounded { $0.member("grounded", true) }
            $0.member("heading", drone.heading.rounded(decimals: 1))
            $0.member("id", drone.id)
            if drone.ignoredOffers > 0 { $0.member("ignored_offers", drone.ignoredOffers) }
            if let site = drone.landingSite { $0.member("landing_site", site) }
            if let leg = drone.leg { $0.member(leg) }
            if let mission = drone.mission { $0.member(mission) }
            if drone.needsClearance { $0.member("needs_clearance", true) }
            if let limit = drone.payloadLimitKg { $0.member("payload_kg", limit) }
            $0.member(OriginalFleet.position, drone.position)
            $0.member("position", drone.position)
            if drone.isQueued { $0.member("queued", true) }
            if let rates = drone.rates { $0.member(rates) }
            if let reported = drone.reportedMs { $0.member("reported_at", Moment(reported).text) }
            if let since = drone.behindSinceMs { $0.member("reports_behind_since", Moment(since).text) }
            if !drone.route.isEmpty {
                $0.name("route")
                $0.array { for point in drone.route { $0.point(point) } }
            }
            if let id = drone.sentToID { $0.member("sent_to", id) }
            $0.member("speed", drone.speed.rounded(decimals: 2))
            $0.member("status", drone.status.rawValue)
            if drone.fault == .suspended { $0.member("suspended", true) }
            if let token = drone.token { $0.member("token", token) }
            if let scale = drone.timeScale { $0.member("time_scale", scale) }
            $0.member("type", drone.type.rawValue)
            $0.member("updated_at", Moment(drone.updatedAtMs).text)
            if drone.isVehicle { $0.member("vehicle", true) }
        }
        return writer.bytes
    }
}

extension JSONWriter {
    /// A member that is a place.
    mutating func member(_ name: String, _ point: GeoPoint) {
        self.name(name)
        self.point(point)
    }

    fileprivate mutating func point(_ point: GeoPoint) {
        let position = PositionDocument(point)
        object {
            $0.member("lat", position.lat)
            $0.member("lon", position.lon)
        }
    }

    fileprivate mutating func member(_ stop: DoubtfulStop, of droneID: String) {
        name("doubtful_stop")
        object {
            $0.name("alert")
            $0.raw(StoredJSON.encode(AlertDocument(stop.alert, of: droneID)))
            $0.member("place", stop.place)
        }
    }

    fileprivate mutating func member(_ clearance: Clearance) {
        name("clearance")
        object {
            $0.member("altitude", clearance.altitudeM)
            $0.member("depart_at", Moment(clearance.departureMs.lowerBound).text)
            $0.member("depart_by", Moment(clearance.departureMs.upperBound).text)
            if clearance.isDiversion { $0.member("diversion", true) }
            if let changed = clearance.heightChangedMs { $0.member("height_changed_at", Moment(changed).text) }
            $0.member("to", clearance.target)
        }
    }

    fileprivate mutating func member(_ leg: VehicleLeg) {
        name("leg")
        object {
            $0.member("airspace", Hex.fixed(leg.airspace))
            $0.member("altitude", leg.altitudeM)
            $0.member("heard_at", Moment(leg.heardMs).text)
            if let home = leg.home { $0.member("home", home) }
            $0.name("path")
            $0.array { for point in leg.path { $0.point(point) } }
        }
    }

    fileprivate mutating func member(_ rates: VerticalRates) {
        name("rates")
        object {
            $0.member("climb", rates.climb)
            $0.member("descent", rates.descent)
            $0.member("landing", rates.landing)
        }
    }

    fileprivate mutating func member(_ mission: Mission) {
        name("mission")
        object {
            if !mission.isAccepted { $0.member("accepted", false) }
            $0.member("destination", mission.destination)
            if let earliest = mission.earliestMs { $0.member("earliest", Moment(earliest).text) }
            if mission.givenAtMs > 0 { $0.member("given", Moment(mission.givenAtMs).text) }
            $0.member("origin", mission.origin)
            $0.member("stage", mission.stage.rawValue)
            $0.member("weight", mission.weightKg)
        }
    }
}

extension StoredJSON {
    /// See ``DroneDocument/bytes``.
    package static func encode(_ document: DroneDocument) -> [UInt8] { document.bytes }
}

extension Drone: FleetDocument {
    static var keyPrefix: String { FleetNames.dronePrefix }

    /// Reads a drone back; what a hand-written document may leave out has a default. By hand too: a dispatcher reads thousands a
    /// second.
    package init(storedBytes: [UInt8]) throws { self = try FieldReader.parse(storedBytes) { $0.drone() } }

    /// Format 1, which has no member `version`.
    package func storedBytes() -> [UInt8] { DroneDocument(self).bytes }
}

extension FieldReader {
    /// A moment in RFC 3339, as milliseconds since 1970.
    mutating func moment(_ name: String) -> Int64? {
        member(name, "an RFC 3339 time") {
            if case .string(let text) = $0 { Timestamp.milliseconds(rfc3339: text).map { Int64($0) } } else { nil }
        }
    }

    mutating func flag(_ name: String) -> Bool? {
        member(name, "true or false") { if case .bool(let value) = $0 { value } else { nil } }
    }

    /// A place on the globe: `{"lat", "lon"}`.
    mutating func point(_ name: String) -> GeoPoint? {
        guard var position = fields(name, "an object with lat and lon") else { return nil }
        let (latitude, longitude) = (position.number("lat"), position.number("lon"))
        addErrors(of: position)
        guard let latitude, let longitude else { return nil }
        let point = GeoPoint(latitude: latitude, longitude: longitude)
        if !point.isValid { add(name, "is not on the globe") }
        return point
    }

    fileprivate mutating func drone() -> Drone? {
        let id = text("id")
        let type = word("type", DroneClass.self)
        let status = word("status", DroneStatus.self)
        let battery = number("battery")
        if let battery, !(0...100).contains(battery) { add("battery", "expected 0 to 100, found \(battery)") }
        let position = point(positionName)
        let mission = has("mission") && has("delivery_id") ? self.mission() : nil
        guard let id, let type, let status, let battery, let position else { return nil }
        var drone = Drone(
            id: id, type: type, status: status, battery: battery, position: position,
            altitudeM: has("altitude") ? number("altitude") ?? 0 : 0,
            heading: has("heading") ? number("heading") ?? 0 : 0,
            speed: has("speed") ? number("speed") ?? 0 : 0,
            isAtCharge: has("at_charge") ? flag("at_charge") ?? false : false,
            mission: mission, token: has("token") ? text("token") : nil,
            updatedAtMs: has("updated_at") ? moment("updated_at") ?? 0 : 0)
        if has("charge_point") { drone.chargePointID = text("charge_point") }
        if has("sent_to") { drone.sentToID = text("sent_to") }
        if has("at_charge_since") { drone.atChargeSinceMs = moment("at_charge_since") }
        if has("queued") { drone.isQueued = flag("queued") ?? false }
        if has("fault") { drone.fault = word("fault", DroneFault.self) }
        if has("vehicle") { drone.isVehicle = flag("vehicle") ?? false }
        if has("reported_at") { drone.reportedMs = moment("reported_at") }
        if has("reports_behind_since") { drone.behindSinceMs = moment("reports_behind_since") }
        if has("payload_kg") { drone.payloadLimitKg = number("payload_kg") }
        if has("cruise_speed") { drone.cruiseSpeedMps = number("cruise_speed") }
        readSupervision(into: &drone)
        readFlight(into: &drone)
        readLegAndRates(into: &drone)
        return drone
    }

    /// Reads the members that release 0.3.0 does not write. Without a leg, the clearance shows where a vehicle may be.
    private mutating func readLegAndRates(into drone: inout Drone) {
        if has("leg"), var leg = fields("leg"), let altitudeM = leg.number("altitude"),
            (0...10_000).contains(altitudeM),
            let heardMs = leg.moment("heard_at")
        {
            drone.leg = VehicleLeg(
                home: leg.has("home") ? leg.point("home").flatMap { $0.isValid ? $0 : nil } : nil,
                path: leg.points("path").filter(\.isValid),
                altitudeM: altitudeM, heardMs: heardMs,
                airspace: leg.text("airspace").flatMap { UInt64($0, radix: 16) } ?? 0)
        }
        if has("rates"), var rates = fields("rates"), let climb = rates.number("climb"),
            let descent = rates.number("descent"),
            let landing = rates.number("landing"),
            [climb, descent, landing].allSatisfy(VerticalRates.rangeMps.contains)
        {
            drone.rates = VerticalRates(climb: climb, descent: descent, landing: landing)
        }
    }

    /// Reads the members that release 0.2.0 does not write. An unreadable clearance or log is left out, and is made anew.
    private mutating func readFlight(into drone: inout Drone) {
        drone.needsClearance = has("needs_clearance") && flag("needs_clearance") == true
        if has("time_scale") { drone.timeScale = number("time_scale").map { max(0.01, $0) } }
        if has("landing_site") { drone.landingSite = point("landing_site") }
        if has("clearance"), var fields = fields("clearance"), let target = fields.point("to"),
            let altitudeM = fields.number("altitude"), (0...10_000).contains(altitudeM),
            let fromMs = fields.moment("depart_at"), let toMs = fields.moment("depart_by"), fromMs <= toMs
        {
            drone.clearance = Clearance(
                target: target, altitudeM: altitudeM, departureMs: fromMs...toMs,
                heightChangedMs: fields.has("height_changed_at") ? fields.moment("height_changed_at") : nil,
                isDiversion: fields.has("diversion") && fields.flag("diversion") == true)
        }
        if let log = object["flight_log"] {
            drone.log =
                (try? JSONDocument.decode(FlightLog.self, from: StoredJSON.encode(ParsedJSON(json: log))))
                ?? FlightLog()
        }
    }

    /// Reads the members that release 0.1.0 does not write. An alert of a later version is left out.
    private mutating func readSupervision(into drone: inout Drone) {
        drone.isGrounded = drone.fault == .grounded || (has("grounded") && flag("grounded") == true)
        if has("suspended"), flag("suspended") == true { drone.fault = .suspended }
        if has("battery_unknown_since") { drone.batteryUnknownSinceMs = moment("battery_unknown_since") }
        if has("ignored_offers") { drone.ignoredOffers = whole("ignored_offers", 0...1_000_000) ?? 0 }
        drone.alerts = objects("alerts") { $0.alert()?.alert }
        drone.route = points("route")
        if has("doubtful_stop"), var stop = fields("doubtful_stop"), let place = stop.point("place"),
            var fields = stop.fields("alert"), let alert = fields.alert()?.alert
        {
            drone.doubtfulStop = DoubtfulStop(place: place, alert: alert)
        }
    }

    private mutating func points(_ name: String) -> [GeoPoint] {
        objects(name) { point in
            point.number("lat").flatMap { lat in point.number("lon").map { GeoPoint(latitude: lat, longitude: $0) } }
        }
    }

    /// The readable objects of an optional array.
    private mutating func objects<Element>(_ name: String, _ read: (inout FieldReader) -> Element?) -> [Element] {
        guard has(name), let elements = elements(name) else { return [] }
        return elements.compactMap { element in
            guard case .object(let object) = element else { return nil }
            var fields = FieldReader(object)
            return read(&fields)
        }
    }

    private mutating func mission() -> Mission? {
        let deliveryID = text("delivery_id")
        guard var fields = fields("mission") else { return nil }
        let origin = fields.point("origin")
        let destination = fields.point("destination")
        let weight = fields.number("weight")
        let stage = fields.word("stage", MissionStage.self)
        let givenAtMs = fields.has("given") ? fields.moment("given") ?? 0 : 0
        let earliestMs = fields.has("earliest") ? fields.moment("earliest") : nil
        let isAccepted = fields.has("accepted") ? fields.flag("accepted") ?? true : true
        addErrors(of: fields)
        guard let deliveryID, let origin, let destination, let weight, let stage else { return nil }
        var mission = Mission(
            deliveryID: deliveryID, origin: origin, destination: destination, weightKg: weight, stage: stage,
            givenAtMs: givenAtMs, isAccepted: isAccepted)
        mission.earliestMs = earliestMs
        return mission
    }
}
