import ApplicationKit
import EnergyGuardRules
import Gateway
import HTTPTypes
import JSON
import StormoClient

/// The routes that list MQTT devices and assign them to floors.
struct DeviceRoutes {
    let devices: DeviceStore<StormoClient>
    let rules: EnergySettings

    var routes: [Route] {
        [
            Route(.get, "/devices", .client, .listDevices(rules), touches: .all(.read, .floor), list),
            Route(.put, "/devices/{id}", .operator, .assignDevice(rules), touches: .closed, assign),
            Route(.delete, "/devices/{id}", .operator, .removeDevice, touches: .closed, remove),
        ]
    }

    private func list(_ call: Call) async throws -> Response {
        let assignments = try await withProblems { try await devices.assignments().0 }
        let floors = assignments.floors
        let states = try await devices.states()
        let brokers = try await devices.brokers()
        let ids = Set(floors.keys).union(states.filter { $0.value.lastKnown != nil }.keys).sorted()
        return Response.object(capacity: 256 + ids.count * 256) {
            $0.member("count", ids.count)
            $0.name("items")
            $0.array {
                for id in ids { Self.write(id, floor: floors[id], assignments.mappings?[id], states[id], to: &$0) }
            }
            $0.name("brokers")
            $0.raw(StoredJSON.encode(brokers))
        }
    }

    private static func write(
        _ id: String, floor: Int?, _ mapping: FieldMapping?, _ state: DeviceState?, to writer: inout JSONWriter
    ) {
        writer.object {
            $0.member("id", id)
            $0.member("floor", floor)
            if let mapping {
                $0.name("mapping")
                $0.raw(StoredJSON.encode(mapping.paths))
            }
            if let fields = state?.fields {
                $0.name("fields")
                $0.raw(StoredJSON.encode(fields))
            }
            guard let state, let reading = state.lastKnown else { return }
            $0.member("format", state.format.rawValue)
            $0.member("last_seen", EnergyTime.text(state.seen))
            if let problem = state.notice { $0.member("problem", problem) }
            $0.name("values")
            $0.object {
                let values = [reading.kwh, reading.exportedKwh, reading.kw, reading.amp, reading.volt]
                for case (let name, let value?) in zip(valueNames, values) { $0.member(name, value) }
                $0.member("timestamp", EnergyTime.text(reading.timestampMs))
            }
        }
    }

    fileprivate static let valueNames = ["kwh", "exported_kwh", "kw", "amps", "volts"]

    private func assign(_ call: Call) async throws -> Response {
        let id = try Self.id(call)
        let floor = try call.fields().given("floor")?.whole
        let mapping = try call.fields().given("mapping").map { body in
            FieldMapping(paths: body.members.reduce(into: [:]) { $0[$1.name] = $1.value.text })
        }
        try await withProblems { try await devices.assign(id, to: floor, mapping: mapping) }
        return Response.object {
            $0.member("id", id)
            $0.member("floor", floor)
        }
    }

    private func remove(_ call: Call) async throws -> Response {
        let id = try Self.id(call)
        try await withProblems { try await devices.assign(id, to: nil, mapping: FieldMapping(paths: [:])) }
        try await devices.save([:], deleting: [id])
        return Response(status: .noContent)
    }

    fileprivate static func id(_ call: Call) throws -> String {
        let id = call.parameter("id")
        guard MeterMessage.isID(id) else {
            throw Problem.notFound("device", "expected an id as GET /devices lists it, such as tasmota:kitchen")
        }
        return id
    }

    /// Runs an operation on the assignments, and turns their errors into problems.
    private func withProblems<Value>(_ operation: () async throws -> Value) async throws -> Value {
        do {
            return try await operation()
        } catch DeviceAssignments.Refusal.floorTaken(let other) {
            throw Problem.conflict(
                "floor_taken", "\(other) reports for this floor: unassign it first, or choose another floor")
        } catch DeviceAssignments.Refusal.full {
            throw Problem.conflict("too_many_devices", "at most \(DeviceAssignments.countMax) devices can be assigned")
        } catch DeviceAssignments.Refusal.tooManyMappings {
            throw Problem.conflict(
                "too_many_devices", "at most \(DeviceAssignments.mappingsMax) devices can have a mapping")
        } catch let error as DocumentError {
            throw Problem.conflict("unreadable_assignments", error.description)
        }
    }
}

extension Operation {
    private static let deviceID = Parameter.path("id", .text, "The device's id, such as `tasmota:kitchen`.")
        .checked(by: DeviceRoutes.id)
    private static let mapping = Schema.Member.optional(
        "mapping",
        .closed(
            FieldMapping.targets.map { target in
                let path = Schema.text(1...FieldMapping.pathBytesMax).validated {
                    (ColumnChoice($0.text).unit ?? target.unit).quantity == target.unit.quantity
                        ? nil : "expected a unit of \(target.unit.quantity.rawValue) after the colon"
                }
                return .optional(target.name, path, "In \(target.unit.symbol) unless a unit follows.")
            }),
        "The fields of a Tasmota script that hold the values, as in `SML.Bezug:Wh`. An empty object removes the mapping."
    )
    private static let noDevice = Answer.problem(.notFound, "device_not_found", "no device can have this id")
    private static let unreadableAssignments = Answer.problem(
        .conflict, "unreadable_assignments", "the stored assignments are damaged or of a later version")

    fileprivate static func listDevices(_ rules: EnergySettings) -> Operation {
        let values = Schema.object(
            DeviceRoutes.valueNames.map { .optional($0, .number) }
                + [.required("timestamp", .moment, "The time of its last reading.")])
        let device = Schema.object([
            .required("id", .text), .required("floor", .floor(rules).orNull, "Null until it is assigned."),
            .optional("format", .words(DeviceFormat.self)),
            .optional("last_seen", .moment, "Absent if it has not reported."),
            .optional("problem", .text, "What was wrong with its last message or its clock."),
            mapping, .optional("fields", .map(.number), "The numbers in the last message of a Tasmota script."),
            .optional("values", values, "The newest value of each quantity."),
        ])
        let broker = Schema.object([
            .required("url", .text), .required("connected", .flag), .optional("problem", .text),
        ])
        return Operation(
            "listDevices", .meters, "Lists the meters that MQTT agents have heard, and the agents' brokers.",
            answers: [
                .json(
                    .object([
                        .required("count", .count), .required("items", .list(device)),
                        .required("brokers", .list(broker)),
                    ])),
                unreadableAssignments,
            ])
    }

    fileprivate static func assignDevice(_ rules: EnergySettings) -> Operation {
        let floor = Schema.Member.required("floor", .floor(rules).orNull, "Null ends the assignment.")
        return Operation(
            "assignDevice", .meters, "Assigns a device to a floor, also before it has reported.",
            parameters: [deviceID],
            body: .closed([floor, mapping]).example(#"{"floor":3}"#),
            answers: [
                .json(.object([.required("id", .text), floor])), noDevice, unreadableAssignments,
                .problem(.conflict, "floor_taken", "another device reports for the floor"),
                .problem(.conflict, "too_many_devices", "\(DeviceAssignments.countMax) devices are assigned"),
            ])
    }

    fileprivate static let removeDevice = Operation(
        "removeDevice", .meters, "Unassigns a device and removes it from the list until it reports again.",
        parameters: [deviceID], answers: [.empty("the device is not listed"), noDevice, unreadableAssignments])
}
