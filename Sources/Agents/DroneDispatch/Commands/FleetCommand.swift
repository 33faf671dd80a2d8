import ArgumentParser
import CommandKit
import DroneDispatchRules
import Settings
import Wire
import WireTransport

/// `stormo fleet`: the drones, their city and their energy.
struct FleetCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "fleet", abstract: "Watch and command the fleet, change its city, fit its energy model.",
        subcommands: [
            Drones.self, Stats.self, Reset.self, FleetCalibrateCommand.self, FleetCityCommand.self,
            FleetRouteCommand.self, ClosureCommands.Close.self, ClosureCommands.List.self, ClosureCommands.Extend.self,
            ClosureCommands.Reopen.self, Alerts.self, Acknowledge.self, Ground.self, Land.self, Recall.self,
            Resume.self, FleetWindCommand.self,
        ])

    struct Drones: AsyncParsableCommand {
        static let configuration = CommandConfiguration(commandName: "drones", abstract: "List the drones.")

        @Option(help: "Only those that are inactive, idle, busy, charging or retiring.") var status: DroneStatus?
        @Option(help: "Only light, medium or heavy ones.") var type: DroneClass?
        @OptionGroup var flags: ClientFlags
        @OptionGroup var format: OutputOptions

        func run() async throws {
            let (status, type) = (status, type)
            let drones = try await FleetSession(flags).run { fleet in
                try await fleet.drones().map(\.value).filter { drone in
                    (status.map { $0 == drone.status } ?? true) && (type.map { $0 == drone.type } ?? true)
                }
            }
            var table = TextTable([
                .init("DRONE"), .init("TYPE", isOptional: true), .init("STATUS"), .init("BATTERY", right: true),
                .init("DELIVERY"), .init("REPORTED", right: true, isOptional: true),
                .init("POSITION", isOptional: true), .init("ALERTS", isOptional: true),
            ])
            let now = Int64(SystemClock.wallMs)
            for drone in drones {
                let status = drone.fault.map { "\(drone.status.rawValue) (\($0.rawValue))" } ?? drone.status.rawValue
                let (latitude, longitude) = (drone.position.latitude, drone.position.longitude)
                table.add([
                    drone.id, drone.type.rawValue, status,
                    drone.isBatteryUnknown ? "unknown" : "\(Text.fixed(drone.battery, digits: 0)) %",
                    drone.deliveryID ?? "",
                    "\(Text.duration(ms: UInt64(max(0, now - drone.updatedAtMs)))) ago",
                    "\(Text.fixed(latitude, digits: 5)), \(Text.fixed(longitude, digits: 5))",
                    drone.alerts.map(\.kind.rawValue).joined(separator: ", "),
                ])
            }
            let documents = drones.map { ListedDrone($0) }
            format.print(
                documents, items: documents,
                lines: drones.isEmpty ? ["there are no drones"] : table.lines(within: Terminal.columns(of: 1)))
        }
    }

    struct Stats: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "stats", abstract: "Count drones and deliveries, and say how long the last ones took.")

        @OptionGroup var flags: ClientFlags
        @OptionGroup var format: OutputOptions

        func run() async throws {
            let report = try await FleetSession(flags).run { fleet in
                let drones = try await fleet.drones()
                var counts: [String: Int] = [:]
                for status in DroneStatus.allCases {
                    counts[status.rawValue] = drones.count { $0.value.status == status }
                }
                let levels = try await ServiceLevelReport(fleet)
                return FleetReport(
                    drones: counts, serviceLevels: levels, hasDispatcher: try await fleet.hasDispatcher())
            }
            let drones = DroneStatus.allCases.map { "\(report.drones[$0.rawValue] ?? 0) \($0.rawValue)" }
            format.print(
                report, lines: ["drones      \(drones.joined(separator: ", "))"] + report.serviceLevels.lines)
            if !report.hasDispatcher { Console.error("note: no dispatcher leads; start 'stormo agent dispatcher'") }
        }
    }

    struct Reset: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "reset", abstract: "Set all drones inactive and fully charged, where they are.",
            discussion: """
                Deliveries under way wait for other drones, or fail when they were picked up. Simulated drones that are outside the \
                city stand at its charge points afterwards.
                """)

        @OptionGroup var flags: ClientFlags
        @OptionGroup var format: OutputOptions

        func run() async throws {
            let count = try await FleetSession(flags).run { try await $0.resetFleet() }
            format.print(["reset": count], lines: ["\(count) drones are inactive and fully charged"])
        }
    }
}

/// A drone as `-o json` has it, with the names of the HTTP interface.
private struct ListedDrone: Encodable, Sendable {
    let id: String
    let type: String
    let status: String
    let fault: String?
    let battery: Double
    let batteryUnknown: Bool?
    let alerts: [AlertDocument]?
    let position: PositionDocument
    let deliveryId: String?
    let updatedAt: String

    init(_ drone: Drone) {
        (id, type, status, fault) = (drone.id, drone.type.rawValue, drone.status.rawValue, drone.fault?.rawValue)
        (battery, position, deliveryId) = (drone.battery, PositionDocument(drone.position), drone.deliveryID)
        batteryUnknown = drone.isBatteryUnknown ? true : nil
        alerts = drone.alerts.isEmpty ? nil : drone.alerts.map { AlertDocument($0, of: drone.id) }
        updatedAt = Timestamp.rfc3339(milliseconds: UInt64(max(0, drone.updatedAtMs)))
    }
}

private struct FleetReport: Encodable, Sendable {
    let drones: [String: Int]
    let serviceLevels: ServiceLevelReport
    let hasDispatcher: Bool
}

extension DroneStatus: ExpressibleByArgument {}
extension DroneClass: ExpressibleByArgument {}
extension DeliveryStatus: ExpressibleByArgument {
    /// Also accepts the original's spelling.
    package init?(argument: String) {
        self.init(rawValue: argument == OriginalFleet.inFlight ? Self.inFlight.rawValue : argument)
    }
}
