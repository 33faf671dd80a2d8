import ArgumentParser
import CommandKit
import DroneDispatchRules
import Settings
import Wire
import WireTransport

/// `stormo deliveries`.
struct DeliveryCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "deliveries", abstract: "Place, list and cancel deliveries.",
        subcommands: [List.self, Create.self, Cancel.self, CloseOpen.self], defaultSubcommand: List.self)

    struct Create: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Place a delivery, and print its id.",
            discussion: """
                  stormo deliveries create 41.9028,12.4964 41.8902,12.4922 --weight 0.5
                """)

        @Argument(help: "Where it is picked up: latitude,longitude.") var origin: GeoPoint
        @Argument(help: "Where it goes.") var destination: GeoPoint
        @Option(help: "Its weight in kilograms.") var weight = 1.0
        @Option(help: "A text of your own: whoever places the same order with it again gets the same delivery.")
        var idempotencyKey: String?
        @OptionGroup var flags: ClientFlags
        @OptionGroup var format: OutputOptions

        func run() async throws {
            let demand = DeliveryDemand(origin: origin, destination: destination, weightKg: weight)
            let key = idempotencyKey
            let delivery = try await FleetSession(flags).run {
                try await $0.createDelivery(demand, idempotencyKey: key).delivery.value
            }
            format.print(DeliveryDocument.shown(delivery), lines: [delivery.id])
        }
    }

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "List deliveries, newest first.")

        @Option(help: "Only those that are pending, assigned, in_flight, delivered, cancelled or failed.")
        var status: DeliveryStatus?
        @Option(help: "How many at most.") var limit = 20
        @OptionGroup var flags: ClientFlags
        @OptionGroup var format: OutputOptions

        func run() async throws {
            guard (1...WireLimits.scanItemsMax).contains(limit) else {
                throw ValidationError("--limit is 1 to \(WireLimits.scanItemsMax)")
            }
            let (status, limit) = (status, limit)
            let deliveries = try await FleetSession(flags).run {
                try await $0.deliveries(limit: limit, statuses: status.map { [$0] }).deliveries.map(\.value)
            }
            let documents = deliveries.map { DeliveryDocument.shown($0) }
            format.print(
                documents, items: documents,
                lines: deliveries.isEmpty ? ["there are no deliveries"] : DeliveryTable.lines(deliveries))
        }
    }

    struct Cancel: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Cancel deliveries that have not been picked up.")

        @Argument(help: "Their ids.") var ids: [String]
        @OptionGroup var flags: ClientFlags
        @OptionGroup var format: OutputOptions

        func run() async throws {
            let ids = ids
            let cancelled = try await FleetSession(flags).run { fleet in
                var cancelled: [String] = []
                for id in ids {
                    do {
                        _ = try await fleet.cancelDelivery(id)
                        cancelled.append(id)
                    } catch { Console.error("stormo: \(error)") }
                }
                return cancelled
            }
            format.print(cancelled, items: cancelled, lines: cancelled.map { "\($0) is cancelled" })
            guard cancelled.count < ids.count else { return }
            throw ExitCode(cancelled.isEmpty ? CommandExit.failure : CommandExit.partial)
        }
    }

    struct CloseOpen: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Cancel all open deliveries, and free their drones; those in flight fail.")

        @OptionGroup var flags: ClientFlags
        @OptionGroup var format: OutputOptions

        func run() async throws {
            let count = try await FleetSession(flags).run { try await $0.closeOpenDeliveries() }
            format.print(["closed": count], lines: ["\(count) \(count == 1 ? "delivery is" : "deliveries are") closed"])
        }
    }
}

/// Deliveries as lines.
enum DeliveryTable {
    /// A line for each, below the headings.
    static func lines(_ deliveries: [Delivery]) -> [String] {
        var table = TextTable([
            .init("DELIVERY"), .init("STATUS"), .init("WEIGHT", right: true, isOptional: true), .init("DRONE"),
            .init("PLACED", right: true), .init("ASSIGNED", right: true, isOptional: true),
            .init("DELIVERED", right: true, isOptional: true),
            .init("REASON"),
        ])
        let now = Int64(SystemClock.wallMs)
        func passed(_ from: Int64, _ to: Int64?) -> String {
            to.map { "+\(Text.duration(ms: UInt64(max(0, $0 - from))))" } ?? ""
        }
        for delivery in deliveries {
            table.add([
                delivery.id, delivery.status.rawValue, "\(Text.fixed(delivery.weightKg, digits: 2)) kg",
                delivery.droneID ?? "", "\(Text.duration(ms: UInt64(max(0, now - delivery.timestampMs)))) ago",
                passed(delivery.timestampMs, delivery.assignedAtMs),
                passed(delivery.timestampMs, delivery.deliveredAtMs), delivery.reason ?? "",
            ])
        }
        return table.lines(within: Terminal.columns(of: 1))
    }
}

extension GeoPoint: ExpressibleByArgument {
    /// Reads `latitude,longitude`.
    public init?(argument: String) {
        let numbers = argument.split(separator: ",").map { Double(Text.trimmed($0)) }.compactMap(\.self)
        guard numbers.count == 2 else { return nil }
        self.init(latitude: numbers[0], longitude: numbers[1])
        guard isValid else { return nil }
    }
}
