import CSV
package import DroneDispatchRules
import JSON
package import Tables

/// Why a file of orders or weights could not be used.
package struct OrderFileError: Error, Sendable, Hashable, CustomStringConvertible {
    /// The file's path.
    package var path: String
    /// What is wrong and what to do.
    package var problem: String

    /// One line for people.
    package var description: String { "\(path): \(problem)" }

    /// Runs `read`, and adds the path to its error.
    static func naming<Value>(_ path: String, _ read: () throws -> Value) throws(OrderFileError) -> Value {
        do { return try read() } catch { throw OrderFileError(path: path, problem: "\(error)") }
    }
}

/// A file of orders in any format that `Tables` reads, to be replayed or placed at once. A replay also takes taxi trips.
package struct OrderFile: Sendable {
    /// The usable orders of a file, and what is wrong with the other rows.
    package struct Contents<Order: Sendable>: Sendable {
        /// In the file's order.
        package fileprivate(set) var orders: [Order] = []
        /// The first problems by line, as `line 7: …`.
        package private(set) var complaints: [String] = []
        /// The rows without a usable order.
        package private(set) var skipped = 0

        fileprivate mutating func complain(line: Int, _ text: String, skips: Bool = true) {
            if skips { skipped += 1 }
            if complaints.count < OrderFile.complaintsMax { complaints.append("line \(line): \(text)") }
        }
    }

    /// An order to place now.
    package struct Order: Sendable {
        package let line: Int
        package let demand: DeliveryDemand
        package let terms: DeliveryTerms
        /// Equal for the same row in every copy of the file, wherever the row stands.
        package let idempotencyKey: String
    }

    private enum Layout {
        case orders(OrderTable)
        case trips(TripTable)
    }

    /// All orders are held in memory, at about 150 bytes each.
    private static let rowsMax = 10_000_000
    fileprivate static let complaintsMax = 20

    private let path: String
    private let table: Table
    private let layout: Layout

    /// Finds the columns; the rows are read later, when the city is known.
    package init(
        path: String, options: OrderFileOptions = OrderFileOptions(), progress: ByteSource.Progress = { _ in }
    ) throws(OrderFileError) {
        self = try OrderFileError.naming(path) { try Self(ByteSource(path: path), path, options, progress) }
    }

    /// The same for a file that was read already; `path` is named in errors.
    package init(bytes: [UInt8], path: String, options: OrderFileOptions = OrderFileOptions()) throws(OrderFileError) {
        self = try OrderFileError.naming(path) { try Self(ByteSource(bytes), path, options, { _ in }) }
    }

    private init(
        _ source: ByteSource, _ path: String, _ options: OrderFileOptions, _ progress: ByteSource.Progress
    ) throws {
        self.path = path
        let rows = try Self.rows(of: options.encoding.decode(source), options: options)
        let header = OrderColumns.header(in: try rows.head(), options: options)?.place
        table = try Table(rows, marks: options.decimal, header: header, progress: progress)
        layout = try TripTable(table).map(Layout.trips) ?? .orders(OrderTable(table, options: options))
        guard table.rowCount > 0 else { throw FileProblem("has no line below its header") }
        guard table.rowCount <= Self.rowsMax else { throw FileProblem("has more than \(Self.rowsMax) rows: split it") }
        if case .orders(let orders) = layout, let sheet = rows as? Workbook.Sheet,
            let range = try sheet.firstMergedRows(in: orders.columns.indices, from: table.sample[0].record.line)
        {
            throw FileProblem(
                "has the merged cells \(range.quoted), which may be one order or several: give each order one row")
        }
    }

    /// How the file is read, as lines for the user to check.
    package var summary: [String] {
        guard case .orders(let orders) = layout else { return ["\(table.rowCount) taxi trips, \(table.format)"] }
        return orders.summary
    }

    // MARK: Replaying

    /// The orders that a city can take, for a replay. Throws when there are none.
    /// - Parameters:
    ///   - weights: those of trips, which have none of their own.
    ///   - seed: the same seed gives the same trips the same weights.
    package func orders(
        over city: City, rules: FleetSettings, weights: WeightTable, seed: UInt64, nowMs: Int64 = 0
    ) throws(OrderFileError) -> Contents<RecordedOrder> {
        let entrance = OrderEntrance(city: city, rules: rules, nowMs: nowMs)
        var contents = Contents<RecordedOrder>()
        func admit(_ order: RecordedOrder, line: Int, to contents: inout Contents<RecordedOrder>) {
            let terms = order.terms(placedAtMs: nowMs, speedFactor: rules.flightSpeed)
            guard let problem = entrance.problems(of: order.demand, terms: terms).first else {
                return contents.orders.append(order)
            }
            contents.complain(line: line, "\(problem.field) \(problem.detail)")
        }
        return try OrderFileError.naming(path) {
            switch layout {
            case .orders(let orders):
                var reader = try ReplayReader(orders)
                try scan(into: &contents) { row, contents in
                    let (order, warning) = try reader.order(in: row)
                    if let warning { contents.complain(line: row.record.line, warning, skips: false) }
                    admit(order, line: row.record.line, to: &contents)
                }
            case .trips(let layout):
                var trips: [(line: Int, trip: RecordedOrder)] = []
                try scan(into: &contents) { row, _ in trips.append((row.record.line, try layout.trip(in: row))) }
                let placed = TripTable.orders(
                    of: trips.map(\.trip), over: city, weights: weights, heaviestKg: rules.heaviestPayloadKg, seed: seed
                )
                for (line, order) in zip(trips.map(\.line), placed) {
                    if let order {
                        admit(order, line: line, to: &contents)
                    } else {
                        contents.complain(line: line, "the trip leads out of the city it is laid over")
                    }
                }
            }
            guard contents.orders.isEmpty else { return contents }
            let why = contents.complaints.first.map { ", the first complaint is \($0)" } ?? ""
            throw FileProblem("no line holds an order that this city takes\(why)")
        }
    }

    // MARK: Placing

    /// The orders that can be placed now.
    package func orders(
        admittedBy entrance: OrderEntrance, progress: ByteSource.Progress = { _ in }
    ) throws(OrderFileError) -> Contents<Order> {
        try OrderFileError.naming(path) {
            guard case .orders(let orders) = layout else {
                throw FileProblem("holds taxi trips, which only `stormo agent order-gen --replay` takes")
            }
            var reader = try ImportReader(orders, nowMs: entrance.nowMs)
            var contents = Contents<Order>()
            try scan(into: &contents, progress: progress) { row, contents in
                let order = try reader.order(in: row)
                if let problem = entrance.problems(of: order.demand, terms: order.terms).first {
                    throw FileProblem("\(problem.field) \(problem.detail)")
                }
                contents.orders.append(order)
            }
            return contents
        }
    }

    // MARK: Rows

    /// Passes each well-formed row to `read`. A row for which it throws is skipped with a complaint.
    private func scan<Order>(
        into contents: inout Contents<Order>, progress: ByteSource.Progress = { _ in },
        _ read: (TableRow, inout Contents<Order>) throws -> Void
    ) throws {
        try table.scan(progress: progress) { row in
            do {
                if let problem = table.problem(in: row) { throw FileProblem(problem) }
                try read(row, &contents)
            } catch let problem as FileProblem {
                contents.complain(line: row.record.line, problem.description)
            }
        }
    }

    private static func rows(of source: ByteSource, options: OrderFileOptions) throws -> any RowSource {
        let format = try FileFormat(of: source)
        if format != .zip, options.sheet != nil {
            throw FileProblem("is not a workbook: leave out \(options.flag(.sheet))")
        }
        switch format {
        case .text: return try DelimitedText(source)
        case .json: return try JSONRows(JSONDocuments(source)) { _ in }
        case .xml: throw FileProblem("is XML: save the orders as CSV, XLSX or JSON")
        case .zip:
            let all = try Workbook(source).sheets
            let found = try all.filter { sheet in
                if let name = options.sheet { return sheet.name == name }
                return try all.count == 1 || OrderColumns.header(in: sheet.head(), options: options)?.names ?? 0 >= 3
            }
            if found.count == 1 { return found[0] }
            let names = (found.isEmpty ? all : found).prefix(20).map(\.name.quoted).joined(separator: ", ")
            throw FileProblem("has the sheets \(names): name the one with the orders with \(options.flag(.sheet))")
        }
    }
}

extension OrderFile.Contents<OrderFile.Order> {
    /// Makes the rows invalid that would duplicate a delivery; see ``FleetStore/deliveriesDuplicated(by:)``.
    mutating func refuse(duplicates: [Int: Delivery]) {
        for (line, delivery) in duplicates.sorted(by: { $0.key < $1.key }) {
            let remedy =
                delivery.status.isClosed
                ? "remove the row" : "cancel that with `stormo deliveries cancel \(delivery.id)`"
            complain(
                line: line,
                "its reference \((delivery.terms.reference ?? "").quoted) has the delivery \(delivery.id) (\(delivery.status.rawValue)), "
                    + "which is not from a row of this file: if the row corrects it, \(remedy); if it is another parcel, give --more-parcels"
            )
        }
        orders.removeAll { duplicates[$0.line] != nil }
    }
}
