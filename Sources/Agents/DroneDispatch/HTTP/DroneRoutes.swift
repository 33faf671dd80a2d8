import ApplicationKit
import DroneDispatchRules
import Gateway
import HTTPTypes
import JSON
import StormoClient
import Wire

/// Calls of drones: `/drones`.
struct DroneRoutes {
    let gateway: GatewayContext
    let fleet: FleetStore<StormoClient>

    var routes: [Route] {
        [
            Route(
                .get, "/drones", .client, .listDrones(gateway.configuration.limits), touches: .filtered(.drone), drones),
            Route(.get, "/drones/{id}", .client, .readDrone, touches: .path(.read, .drone, "id"), drone),
            Route(.patch, "/drones/{id}", .operator, Operation.changeDrone.checkedByHandler, touches: .closed, patch),
        ] + DroneCommand.allCases.flatMap(routes)
    }

    private func routes(of command: DroneCommand) -> [Route] {
        let (fleet, client) = (fleet, gateway.client)
        return [
            Route(.post, "/drones/{id}/\(command.rawValue)", .operator, .commandDrone(command), touches: .closed) {
                call in
                let id = call.parameter("id")
                let key = try KeyName.key(FleetNames.dronePrefix + id, field: "id")
                // A drone in flight changes all the time, so a command that stops it is completed whatever has happened.
                if command == .resume { try await call.forbidWritesIfResumed(afterChangeOf: key, client) }
                return .json(OriginalFleet.shown(try await fleet.command(command, to: id).value, in: fleet.lastCity))
            },
            Route(.post, "/fleet/\(command.rawValue)", .operator, .commandFleet(command), touches: .closed) { call in
                // A release that has begun could undo the stop of a single drone since. A stop goes on unless it was lifted.
                if call.isResumed, try await fleet.lastFleetCommand() != command || command == .resume {
                    try await call.forbidWritesIfResumed(afterChangeOf: FleetNames.stop, client)
                }
                let outcome = try await fleet.command(command, to: nil)
                return Response.object(capacity: 64) {
                    $0.member("drones", outcome.drones)
                    $0.member("changed", outcome.changed)
                }
            },
        ]
    }

    private func drones(_ call: Call) async throws -> Response {
        let limits = gateway.configuration.limits
        let limit = try call.query.integer("limit", in: 1...limits.pageMax) ?? limits.pageDefault
        let status = try call.query.word("status", DroneStatus.self)
        let type = try call.query.word("type", DroneClass.self)
        var after = try PageCursor.place(.drones, in: call.query) ?? []
        let readable = call.identity.readable(.drone)
        var items: [[UInt8]] = []
        let city = fleet.lastCity
        var lookedAt = 0
        var next: [UInt8]?
        // Documents are passed on as they are stored, if they are drones.
        repeat {
            let page = try await gateway.client.scan(
                readable, base: Array(FleetNames.dronePrefix.utf8), after: after, limit: limit - items.count)
            for item in page.items {
                guard case .value(let bytes) = item.cell.content else { continue }
                guard let drone = try? Drone(storedBytes: bytes) else {
                    fleet.documents.unreadable.record(item.key, isReadable: Drone.readability(at: item.key))
                    continue
                }
                guard status.map({ $0 == drone.status }) ?? true, type.map({ $0 == drone.type }) ?? true
                else { continue }
                items.append(OriginalFleet.shown(drone, stored: bytes, in: city))
            }
            lookedAt += page.items.count
            next = page.resumeAfter
            after = next ?? []
        } while next != nil && items.count < limit && lookedAt < limits.pageLookedAtMax
        return Response.object(capacity: 256 + items.reduce(0) { $0 + $1.count }) {
            $0.member("count", items.count)
            $0.name("items")
            $0.array { for item in items { $0.raw(item) } }
            $0.member("next_cursor", next.map { PageCursor.text(.drones, $0) })
            fleet.documents.unreadable.write(to: &$0, prefix: FleetNames.dronePrefix) {
                call.identity.may(.read, .drone, $0)
            }
        }
    }

    private func drone(_ call: Call) async throws -> Response {
        let id = call.parameter("id")
        _ = try KeyName.key(FleetNames.dronePrefix + id, field: "id")
        guard let drone = try await fleet.drone(id) else {
            throw Problem.notFound("drone", "there is no drone \(id)")
        }
        return .json(OriginalFleet.shown(drone.value, in: fleet.lastCity))
    }

    private func patch(_ call: Call) async throws -> Response {
        let id = call.parameter("id")
        _ = try KeyName.key(FleetNames.dronePrefix + id, field: "id")
        let body = try await call.fields(withinCityOf: fleet)
        var patch = DronePatch()
        patch.status = body.given("status")?.word(DroneStatus.self)
        patch.battery = body.given("battery")?.number
        patch.position = body.given(body.positionName)?.position
        patch.isGrounded = body.given("grounded")?.flag
        return .json(OriginalFleet.shown(try await fleet.patchDrone(id, patch).value, in: fleet.lastCity))
    }
}

extension PageCursor.List {
    fileprivate static let drones = PageCursor.List("drones")
}

extension Call {
    /// The body of a request that places a drone. A `position` outside the city's bounds is refused with the schema's errors.
    func fields(withinCityOf fleet: FleetStore<StormoClient>) async throws -> BodyValue {
        var review = reviewBody()
        let name = review.valid.positionName
        if let position = review.valid.given(name)?.position, try await !fleet.zones().bounds.contains(position) {
            review.add(name, "lies outside the city's bounds, see /zones")
        }
        return try review.accept()
    }
}
