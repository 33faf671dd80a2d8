import ArgumentParser
import CommandKit
import DroneDispatchRules
import Settings
import Wire
import WireTransport

/// `stormo deliveries`.
struct DeliveryCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "deliveries", abstract: "Place, import, list, export and cancel deliveries.",
        subcommands: [List.self, Create.self, DeliveryImportCommand.self, Export.self, Cancel.self, CloseOpen.self],
        defaultSubcommand: List.self)

    struct Create: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "create", abstract: "Place a delivery, and print its id.",
            discussion: """
                  stormo deliveries create 41.9028,12.4964 41.8902,12.4922 --weight 0.5
                  stormo deliveries create 41.9028,12.4964 41.8902,12.4922 --reference A-101 --priority high --latest 45m

                With -o json it prints the whole delivery, with the path of its tracking link.
                """)

        @Argument(help: "Where it is picked up: latitude,longitude.") var origin: GeoPoint
        @Argument(help: "Where it goes.") var destination: GeoPoint
        @Option(help: "Its weight in kilograms.") var weight = 1.0
        @Option(help: "Your own name for the order, such as its number. It may repeat.") var reference: String?
        @Option(help: "Which orders are served first when drones are scarce.") var priority = DeliveryPriority.normal
        @Option(help: "No pick-up before this time: 2027-03-18T14:00:00+01:00, or from now, as in 30m.")
        var earliest: TimeArgument?
        @Option(help: "Drop-off by this time, written as for --earliest.") var latest: TimeArgument?
        @Option(help: "A text of your own: whoever places the same order with it again gets the same delivery.")
        var idempotencyKey: String?
        @OptionGroup var flags: ClientFlags
        @OptionGroup var format: OutputOptions

        func run() async throws {
            let demand = DeliveryDemand(origin: origin, destination: destination, weightKg: weight)
            let terms = DeliveryTerms(
                reference: reference, priority: priority, earliestMs: earliest?.ms, latestMs: latest?.ms)
            let key = idempotencyKey
            let delivery = try await FleetSession(flags).run {
                try await $0.createDelivery(demand, terms: terms, idempotencyKey: key, storesRefusal: true).delivery
                    .value
            }
            format.print(DeliveryDocument.shown(delivery), lines: [delivery.id])
        }
    }

    struct Filter: ParsableArguments {
        @Option(help: "Only those that are pending, assigned, in_flight, delivered, cancelled or failed.")
        var status: DeliveryStatus?
        @Option(help: "Only those with this reference, regardless of case.") var reference: String?
    }

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(commandName: "list", abstract: "List deliveries, newest first.")

        @OptionGroup var filter: Filter
        @Option(help: "How many at most.") var limit = 20
        @OptionGroup var flags: ClientFlags
        @OptionGroup var format: OutputOptions

        func run() async throws {
            guard (1...WireLimits.scanItemsMax).contains(limit) else {
                throw ValidationError("--limit is 1 to \(WireLimits.scanItemsMax)")
            }
            let (status, reference, limit) = (filter.status, filter.reference, limit)
            let deliveries = try await FleetSession(flags).run {
                try await $0.newestDeliveries(limit: limit, status: status, reference: reference)
            }
            let documents = deliveries.map { DeliveryDocument.shown($0) }
            format.print(
                documents, items: documents,
                lines: deliveries.isEmpty ? ["there are no deliveries"] : DeliveryTable.lines(deliveries))
        }
    }

    struct Export: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "export", abstract: "Print all deliveries, newest first: as CSV, or with -o as JSON.",
            discussion: "  stormo deliveries export --status delivered > delivered.csv")

        @OptionGroup var filter: Filter
        @OptionGroup var flags: ClientFlags
        @OptionGroup var format: OutputOptions

        func run() async throws {
            struct OutputClosed: Error {}
            let (status, reference, format) = (filter.status, filter.reference, format)
            do {
                try await FleetSession(flags).run { fleet in
                    guard format.output != .table else {
                        return try await fleet.exportDeliveries(status: status, reference: reference) {
                            guard Console.bytes($0) else { throw OutputClosed() }
                        }
                    }
                    var list = PrintedList(format)
                    try await fleet.forEachDeliveryPage(status: status, reference: reference) { page in
                        guard list.add(page.map { DeliveryDocument.shown($0) }, lines: []) else { throw OutputClosed() }
                    }
                    list.end()
                }
            } catch is OutputClosed {}
        }
    }

    struct Cancel: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "cancel", abstract: "Cancel deliveries that have not been picked up.")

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
            commandName: "close-open",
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
        let hasTerms = deliveries.contains { $0.terms != DeliveryTerms() }
        let termColumns: [TextTable.Column] = [.init("REFERENCE"), .init("PRIORITY", isOptional: true), .init("DUE")]
        var table = TextTable(
            [
                .init("DELIVERY"), .init("STATUS"), .init("WEIGHT", right: true, isOptional: true), .init("DRONE"),
                .init("PLACED", right: true), .init("ASSIGNED", right: true, isOptional: true),
                .init("DELIVERED", right: true, isOptional: true),
                .init("REASON"),
            ] + (hasTerms ? termColumns : []))
        let now = Int64(SystemClock.wallMs)
        func passed(_ from: Int64, _ to: Int64?) -> String {
            to.map { "+\(Text.duration(ms: UInt64(max(0, $0 - from))))" } ?? ""
        }
        func due(_ delivery: Delivery) -> String {
            guard let latestMs = delivery.terms.latestMs else { return "" }
            if delivery.isLate || delivery.isOverdue(nowMs: now) { return "late" }
            if delivery.status.isClosed { return delivery.status == .delivered ? "on time" : "" }
            return "in \(Text.duration(ms: UInt64(latestMs - now)))"
        }
        for delivery in deliveries {
            table.add([
                delivery.id, delivery.status.rawValue, "\(Text.fixed(delivery.weightKg, digits: 2)) kg",
                delivery.droneID ?? "", "\(Text.duration(ms: UInt64(max(0, now - delivery.timestampMs)))) ago",
                passed(delivery.timestampMs, delivery.assignedAtMs),
                passed(delivery.timestampMs, delivery.deliveredAtMs), delivery.reason ?? "",
                delivery.terms.reference ?? "", delivery.terms.priority.rawValue, due(delivery),
            ])
        }
        return table.lines(within: Terminal.columns(of: 1))
    }
}

/// A time in RFC 3339, or a duration from now.
struct TimeArgument: ExpressibleByArgument {
    let ms: Int64

    init?(argument: String) {
        // A number without a unit could be anything.
        let fromNow = Quantity.durationMs(String(argument.trimmingPrefix("+")), unit: "").map {
            SystemClock.wallMs + $0
        }
        guard let ms = Timestamp.milliseconds(rfc3339: argument) ?? fromNow else { return nil }
        self.ms = Int64(ms)
    }
}

extension DeliveryPriority: ExpressibleByArgument {}

extension GeoPoint: ExpressibleByArgument {
    /// Reads `latitude,longitude`.
    public init?(argument: String) {
        let numbers = argument.split(separator: ",").map { Double(Text.trimmed($0)) }.compactMap(\.self)
        guard numbers.count == 2 else { return nil }
        self.init(latitude: numbers[0], longitude: numbers[1])
        guard isValid else { return nil }
    }
}
