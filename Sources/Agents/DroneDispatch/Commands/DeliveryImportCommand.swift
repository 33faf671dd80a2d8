import ArgumentParser
import CommandKit
import DroneDispatchRules
import Settings
import StormoClient
import Tables
import WireTransport

/// `stormo deliveries import`.
struct DeliveryImportCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "import", abstract: "Place the orders of a file (CSV, XLSX or JSON), or check it.",
        discussion: """
            A row needs the coordinates of its destination, those of its origin or --origin, and a weight or --weight. It may have a \
            reference, a priority, and an earliest and a latest time. The import finds the columns by their English, German or Italian names, and prints how it \
            read them. If a row is invalid or ambiguous, nothing is placed and the error names the cause. Importing a row again \
            within 24 hours does not place it twice. A changed row is invalid until its earlier delivery is cancelled.

              stormo deliveries import orders.xlsx --check
              stormo deliveries import orders.csv --time-zone Europe/Rome
            """)

    private typealias Name = OrderFileOptions.Name

    @Argument(help: "The file, or - for standard input.") var file: String
    @Flag(name: [.long, .customLong("dry-run")], help: "Print the orders and the invalid rows, and place nothing.")
    var check = false
    @Flag(help: "Place the valid rows even if others are invalid. The exit code is then 2.") var skipInvalid = false
    @Flag(help: "Place rows again that an import has placed within 24 hours.") var again = false
    @Flag(help: "Place a new row also if its reference has a delivery that is not from this file.") var moreParcels =
        false
    @Option(help: "\(Name.timeZone.help)") var timeZone: String?
    @Option(help: "\(Name.dates.help)") var dates: String?
    @Option(help: "\(Name.decimal.help)") var decimal: String?
    @Option(help: "\(Name.sheet.help)") var sheet: String?
    @Option(help: "\(Name.columns.help)") var columns: String?
    @Option(help: "\(Name.priorities.help)") var priorities: String?
    @Option(help: "\(Name.weight.help)") var weight: String?
    @Option(parsing: .unconditional, help: "\(Name.origin.help)") var origin: String?
    @Option(help: "\(Name.encoding.help)") var encoding: String?
    @OptionGroup var flags: ClientFlags
    @OptionGroup var format: OutputOptions

    /// Orders that are stored at the same time.
    private static let concurrency = 16

    func run() async throws {
        var line = LiveLine(isPatient: true)
        defer { line.clear() }
        let orderFile = try OrderFile(path: file == "-" ? "/dev/stdin" : file, options: options()) {
            line.show("reading the file: \(Int(50 * $0)) %")
        }
        line.clear()
        for text in orderFile.summary { Console.error(text) }
        let session = try session()
        let city = try await session?.run { try await $0.zones() }
        let entrance = OrderEntrance(city: city, rules: FleetSettings(), nowMs: Int64(SystemClock.wallMs))
        var contents = try orderFile.orders(admittedBy: entrance) {
            line.show("reading the file: \(Int(50 + 50 * $0)) %")
        }
        line.clear()
        if let session, !again, !moreParcels {
            contents.refuse(
                duplicates: try await session.run { [contents] in try await $0.deliveriesDuplicated(by: contents.orders)
                })
        }
        for complaint in contents.complaints { Console.error(complaint) }
        let counts = "\(contents.orders.count) valid, \(contents.skipped) invalid"
        guard let session, !check else {
            print(contents.orders.map { ImportedOrder($0) })
            Console.error("\(counts); nothing was placed")
            if contents.skipped > 0 { throw ExitCode(CommandExit.failure) }
            return
        }
        guard contents.skipped == 0 || skipInvalid && !contents.orders.isEmpty else {
            let advice = contents.orders.isEmpty ? "" : ": correct the rows, or give --skip-invalid"
            throw OrderFileError(path: file, problem: "\(counts); nothing was placed\(advice)")
        }
        let again = again
        let results = try await session.run { [contents] in try await Self.place(contents.orders, in: $0, again: again)
        }
        print(results)
        let (placed, repeated) = (results.count { $0.repeated == false }, results.count { $0.repeated == true })
        let left = contents.skipped + contents.orders.count - results.count
        Console.error("\(placed) placed, \(repeated) placed by an earlier import, \(left) not placed")
        if left > 0 { throw ExitCode(results.isEmpty ? CommandExit.failure : CommandExit.partial) }
    }

    private func options() throws -> OrderFileOptions {
        let given: [Name: String?] = [
            .timeZone: timeZone, .dates: dates, .decimal: decimal, .sheet: sheet, .columns: columns,
            .priorities: priorities, .weight: weight, .origin: origin, .encoding: encoding,
        ]
        do { return try OrderFileOptions(given.compactMapValues(\.self)) } catch { throw ValidationError("\(error)") }
    }

    /// Nil for a check without a cluster.
    private func session() throws -> FleetSession? {
        do { return try FleetSession(flags) } catch let error as ConfigurationError where check {
            Console.error("the places are not checked against a city: \(error)")
            return nil
        }
    }

    /// Returns the orders that have a delivery, by line. A failure of the cluster ends the import.
    private static func place(
        _ orders: [OrderFile.Order], in fleet: FleetStore<StormoClient>, again: Bool
    ) async throws -> [ImportedOrder] {
        var (results, line) = ([ImportedOrder](), LiveLine(isPatient: true))
        defer { line.clear() }
        for start in stride(from: 0, to: orders.count, by: concurrency) {
            line.show("\(start) of \(orders.count) orders placed", change: nil)
            do {
                try await withThrowingTaskGroup(of: ImportedOrder?.self) { group in
                    for order in orders[start...].prefix(concurrency) {
                        group.addTask { try await place(order, in: fleet, again: again) }
                    }
                    for try await case let result? in group { results.append(result) }
                }
            } catch {
                Console.error("stormo: the import stopped near line \(orders[start].line): \(error)")
                if !again { Console.error("Run it again to place the remaining orders.") }
                break
            }
        }
        return results.sorted { $0.line < $1.line }
    }

    /// Returns nil for an order that has become invalid since the file was checked.
    private static func place(
        _ order: OrderFile.Order, in fleet: FleetStore<StormoClient>, again: Bool
    ) async throws -> ImportedOrder? {
        do throws(FleetStoreError) {
            let placed = try await fleet.createDelivery(
                order.demand, terms: order.terms, idempotencyKey: again ? nil : order.idempotencyKey)
            return ImportedOrder(order, delivery: placed.delivery.value, isRepeated: !placed.isNew)
        } catch {
            guard case .invalid = error else { throw error }
            Console.error("line \(order.line): \(error)")
            return nil
        }
    }

    private func print(_ orders: [ImportedOrder]) {
        format.print(orders, items: orders, lines: orders.isEmpty ? [] : ImportedOrder.lines(orders))
    }
}

/// A row of the file as it was understood, with its delivery if it has been placed.
private struct ImportedOrder: Encodable, Sendable {
    private enum CodingKeys: String, CodingKey {
        case line, reference, origin, destination, weight, priority, earliest, latest, id, repeated
        case trackingPath = "tracking_path"
    }

    let line: Int
    let reference: String?
    let origin: PositionDocument
    let destination: PositionDocument
    let weight: Double
    let priority: String
    let earliest: Moment?
    let latest: Moment?
    let id: String?
    let trackingPath: String?
    let repeated: Bool?

    init(_ order: OrderFile.Order, delivery: Delivery? = nil, isRepeated: Bool? = nil) {
        (line, reference, priority) = (order.line, order.terms.reference, order.terms.priority.rawValue)
        (origin, destination) = (PositionDocument(order.demand.origin), PositionDocument(order.demand.destination))
        weight = order.demand.weightKg
        (earliest, latest) = (order.terms.earliestMs.map { Moment($0) }, order.terms.latestMs.map { Moment($0) })
        (id, trackingPath, repeated) = (delivery?.id, delivery?.trackingPath, isRepeated)
    }

    static func lines(_ orders: [ImportedOrder]) -> [String] {
        let titles = ["LINE", "REFERENCE", "ORIGIN", "DESTINATION", "WEIGHT", "PRIORITY", "EARLIEST", "LATEST"]
        var table = TextTable((titles + (orders.first?.id == nil ? [] : ["DELIVERY"])).map { .init($0) })
        for order in orders {
            let places = [order.origin, order.destination].map { "\($0.lat),\($0.lon)" }
            let window = [order.earliest, order.latest].map { $0?.text ?? "" }
            let name = ["\(order.line)", order.reference ?? ""]
            table.add(name + places + ["\(order.weight) kg", order.priority] + window + [order.id ?? ""])
        }
        return table.lines
    }
}
