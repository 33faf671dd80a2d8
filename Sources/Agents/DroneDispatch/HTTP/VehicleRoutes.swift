import ApplicationKit
import DroneDispatchRules
import Gateway
import HTTPTypes
import JSON
import StormoClient
import Synchronization
import Wire

/// Calls of real vehicles: they join, report, get their missions, and say how far they are.
struct VehicleRoutes {
    /// Reports in one call, at most: an hour of one a second.
    static let reportsMax = 3_600
    /// How long a call may wait for a mission, in ms.
    static let waitMsMax = 60_000
    /// How often a call that waits looks whether the gateway is about to end, in ms.
    private static let pauseMs = 100
    /// How often the response to an event pauses for the clearance of the next flight.
    private static let clearancePausesMax = 8
    /// How far outside the city a vehicle may be, in metres: wind and detours take it there, and receivers without a fix to 0, 0.
    private static let outsideMaxM = 20_000.0

    let gateway: GatewayContext
    let fleet: FleetStore<StormoClient>

    var routes: [Route] {
        [
            Route(
                .put, "/drones/{id}", .operator, Operation.joinFleet(fleet.rules).checkedByHandler,
                touches: .path(.write, .drone, "id"), join),
            Route(.delete, "/drones/{id}", .operator, .leaveFleet, touches: .closed, leave),
            Route(
                .post, "/drones/{id}/telemetry", .client, Operation.report.quick.checkedByHandler,
                touches: .path(.write, .drone, "id"), report),
            Route(.get, "/drones/{id}/mission", .client, .readMission, touches: .path(.read, .drone, "id"), mission),
            Route(
                .get, "/drones/{id}/missions", .client, .followMissions, touches: .path(.read, .drone, "id"), missions),
            Route(
                .post, "/drones/{id}/mission", .client, Operation.advanceMission.quick,
                touches: .path(.write, .drone, "id"), advance),
        ]
    }

    static func id(_ call: Call) throws -> String {
        let id = call.parameter("id")
        _ = try KeyName.key(FleetNames.dronePrefix + id, field: "id")
        return id
    }

    /// Bytes of a vehicle's name, at most.
    private static let nameMax = 64
    static let expectedName = "up to \(nameMax) letters, digits, '-', '_' and '.', the first a letter or a digit"

    /// Whether a vehicle may have a name: one that fits into an address and a line as it is.
    @Sendable static func isName(_ id: String) -> Bool {
        func isPlain(_ byte: UInt8) -> Bool {
            (48...57).contains(byte) || (65...90).contains(byte) || (97...122).contains(byte)
        }
        return id.utf8.count <= nameMax && id.utf8.first.map(isPlain) == true
            && id.utf8.allSatisfy { isPlain($0) || "-_.".utf8.contains($0) }
    }

    private func join(_ call: Call) async throws -> Response {
        let id = try Self.id(call)
        guard Self.isName(id) else {
            throw Problem.invalidBody([FieldError(field: "id", detail: "expected \(Self.expectedName)")])
        }
        // Two vehicles of one name would fight for it; who asks for a new one learns that it is taken.
        if case .absent = try WriteCondition(call), let present = try await fleet.drone(id) {
            throw Problem.preconditionFailed(version: present.version.description)
        }
        let body = try await call.fields(withinCityOf: fleet)
        let battery = body.batteryLevel
        var drone = Drone(
            id: id, type: body["type"].word(DroneClass.self), status: .idle, battery: battery ?? 0,
            position: body["position"].position)
        if battery == nil { drone.batteryUnknownSinceMs = fleet.nowMs() }
        drone.payloadLimitKg = body.given("payload_kg")?.number
        drone.cruiseSpeedMps = body.given("speed")?.number
        drone.rates = fleet.rules.rates(
            climb: body.given("climb_speed")?.number, descent: body.given("descent_speed")?.number,
            landing: body.given("landing_speed")?.number)
        let (vehicle, isNew) = try await fleet.putVehicle(drone)
        return .json(
            OriginalFleet.shown(vehicle.value, in: fleet.lastCity), status: isNew ? .created : .ok,
            headers: [.location: "/drones/\(PercentCoding.encoded(id))"])
    }

    private func leave(_ call: Call) async throws -> Response {
        try await fleet.removeVehicle(try Self.id(call))
        return Response(status: .noContent)
    }

    private func report(_ call: Call) async throws -> Response {
        let id = try Self.id(call)
        let bounds = try await fleet.cityOfFlights().bounds.widened(byM: Self.outsideMaxM)
        let elements: [JSONValue]
        if case .array(let array) = call.json { elements = array } else { elements = [call.json] }
        guard (1...Self.reportsMax).contains(elements.count) else {
            let detail = "expected 1 to \(Self.reportsMax) reports, found \(elements.count): send them in parts"
            throw Problem.invalidBody([FieldError(field: "body", detail: detail)])
        }
        var reports: [VehicleReport] = []
        var errors: [FieldError] = []
        for (index, element) in elements.enumerated() {
            var review = BodyReview(element, against: .report, path: elements.count > 1 ? "[\(index)]" : nil)
            if let position = review.valid.given("position")?.position, !bounds.contains(position) {
                review.add("position", "lies more than 20 km outside the city's bounds, see /zones")
            }
            errors += review.errors
            if errors.isEmpty { reports.append(review.valid.vehicleReport) }
        }
        guard errors.isEmpty else { throw Problem.invalidBody(errors) }
        let drone = try await fleet.report(id, reports)
        return .json(try await document(drone.value) ?? Array("null".utf8), status: .accepted)
    }

    private func advance(_ call: Call) async throws -> Response {
        let (id, body) = (try Self.id(call), try call.fields())
        var drone = try await fleet.advance(
            id, deliveryID: body["delivery_id"].text, body["event"].word(MissionEvent.self),
            reason: body.given("reason")?.text)
        // The dispatcher usually clears the next flight at once, so the vehicle need not be told to hold first.
        let city = try await fleet.cityOfFlights()
        for _ in 0..<Self.clearancePausesMax
        where Itinerary(of: drone.value, in: city, nowMs: fleet.nowMs()).lacksClearance {
            try await Task.sleep(for: .milliseconds(Self.pauseMs))
            drone = (try? await fleet.drone(id)) ?? drone
        }
        return .json(try await document(drone.value) ?? Array("null".utf8))
    }

    /// The mission as JSON; nil when there is none.
    private func document(_ drone: Drone) async throws -> [UInt8]? {
        MissionDocument(drone, city: try await fleet.cityOfFlights(), rules: fleet.rules, nowMs: fleet.nowMs()).map {
            StoredJSON.encode($0)
        }
    }

    // MARK: Waiting for missions

    private func mission(_ call: Call) async throws -> Response {
        let id = try Self.id(call)
        let waitMs = try call.query.integer("wait_ms", in: 0...Self.waitMsMax) ?? 0
        guard let drone = try await fleet.drone(id) else { throw Self.noDrone(id) }
        var mission = try await document(drone.value)
        if mission == nil, waitMs > 0 {
            let slot = try gateway.waits.acquire(for: call)
            defer { slot.release() }
            mission = try await nextMission(id, waitMs: waitMs)
            try await call.authorizeAgain()
        }
        return mission.map { .json($0) } ?? Response(status: .noContent)
    }

    private static func noDrone(_ id: String) -> Problem { .notFound("drone", "there is no drone \(id)") }

    private func nextMission(_ id: String, waitMs: Int) async throws -> [UInt8]? {
        let (gateway, client) = (gateway, gateway.client)
        return try await withThrowingTaskGroup(of: [UInt8]?.self) { group in
            defer { group.cancelAll() }
            group.addTask {
                for try await event in client.watch(prefix: FleetNames.drone(id).bytes, from: nil) {
                    if let drone = Self.drone(id, in: event.change), let mission = try await document(drone) {
                        return mission
                    }
                    if case .delete(let key, _) = event.change, key == FleetNames.drone(id) { throw Self.noDrone(id) }
                }
                return nil
            }
            group.addTask {
                var leftMs = waitMs
                while leftMs > 0, !gateway.isDraining {
                    try await Task.sleep(for: .milliseconds(min(leftMs, Self.pauseMs)))
                    leftMs -= Self.pauseMs
                }
                return nil
            }
            return try await group.next() ?? nil
        }
    }

    private func missions(_ call: Call) async throws -> Response {
        try await WatchStream.outlastingOutage(for: call, in: gateway) { try await openMissions(call) }
    }

    private func openMissions(_ call: Call) async throws -> Response {
        let id = try Self.id(call)
        guard try await fleet.drone(id) != nil else { throw Self.noDrone(id) }
        let city = try await fleet.cityOfFlights()
        let fleet = fleet
        let last = Mutex(WatchStream.mark(in: call))
        return try await WatchStream(gateway, key: FleetNames.drone(id)) { change in
            guard change.subject != nil else { return nil }
            let city = fleet.lastCity ?? city
            let mission = Self.drone(id, in: change).flatMap {
                MissionDocument($0, city: city, rules: fleet.rules, nowMs: fleet.nowMs())
            }
            // Each report changes the document, and few change the mission.
            let mark = Hex.fixed(XXH64.hash(mission?.identity ?? []))
            let isNew = last.withLock { last in
                defer { last = mark }
                return last != mark
            }
            guard isNew else { return nil }
            return WatchStream.Event("mission", mission.map { StoredJSON.encode($0) } ?? Array("null".utf8), mark: mark)
        }.response(to: call)
    }

    private static func drone(_ id: String, in change: WatchEvent.Change) -> Drone? {
        guard case .put(let key, let value) = change, key == FleetNames.drone(id) else { return nil }
        return try? Drone(storedBytes: value.value)
    }
}

extension BodyValue {
    /// The value of `Schema.report`.
    fileprivate var vehicleReport: VehicleReport {
        var report = VehicleReport(position: self["position"].position, battery: batteryLevel)
        report.heading = given("heading").map { ($0.number + 360).truncatingRemainder(dividingBy: 360) }
        report.speed = given("speed").map { max(0, $0.number) }
        report.altitudeM = given("altitude").map { max(0, $0.number) }
        report.isAtCharge = given("at_charge")?.flag
        report.atMs = given("timestamp")?.timeMs
        report.isLinkLost = given("link_lost")?.flag ?? false
        report.state = given("state")?.word(VehicleState.self) ?? .normal
        report.stateDetail = given("state_detail")?.text
        return report
    }

    /// Nil for a level that is absent, null, or -1 as MAVLink has it.
    fileprivate var batteryLevel: Double? { given("battery").flatMap { $0.number == -1 ? nil : $0.number } }
}
