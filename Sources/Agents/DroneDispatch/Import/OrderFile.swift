import CSV
package import DroneDispatchRules
import FoundationEssentials
import Wire

/// Why a file of orders or weights could not be used.
package struct OrderFileError: Error, Sendable, Hashable, CustomStringConvertible {
    /// The file's path.
    package var path: String
    /// What is wrong and what to do.
    package var problem: String

    package init(path: String, problem: String) {
        self.path = path
        self.problem = problem
    }

    /// One line for people.
    package var description: String { "\(path): \(problem)" }
}

/// A file of recorded orders: `time, origin_lat, origin_lon, destination_lat, destination_lon, weight_kg` with `time` in RFC 3339 or
/// seconds, or trips of New York taxis, which are laid over a city and given weights.
package struct OrderFile: Sendable {
    /// What a file holds for a city.
    package struct Contents: Sendable {
        /// The orders, in the file's order.
        package var orders: [RecordedOrder]
        /// Lines that were skipped, as `line 7: …`, at most the first ten.
        package var complaints: [String]
        /// How many lines were skipped.
        package var skipped: Int
    }

    /// Share of the trips' ends cut off at each edge before they are laid over a city.
    private static let trimmed = 0.01
    /// Complaints that are kept as text.
    private static let complaintsMax = 10
    /// Largest file that is read whole, in bytes: a few million orders.
    private static let bytesMax = 512 << 20

    private static let orderColumns = [
        "time", "origin_lat", "origin_lon", "destination_lat", "destination_lon", "weight_kg",
    ]
    private static let tripColumns = [
        "hour", "minute", "pickup_latitude", "pickup_longitude", "dropoff_latitude", "dropoff_longitude",
    ]
    private static let weightColumns = ["percentile", "weight_g"]

    private let path: String
    private let table: CSVTable

    /// Reads a file; what its lines say is looked at with the city.
    package init(path: String) throws(OrderFileError) { try self.init(bytes: Self.bytes(path), path: path) }

    /// The same for a file that was read already; `path` is named in errors.
    package init(bytes: [UInt8], path: String) throws(OrderFileError) {
        self.path = path
        table = try Self.table(bytes, path, [Self.orderColumns, Self.tripColumns])
        guard !table.rows.isEmpty else { throw OrderFileError(path: path, problem: "has no line below its header") }
    }

    /// The orders that a city can take; the other lines are named. Throws when there are none.
    /// - Parameters:
    ///   - weights: those of trips, which have none of their own.
    ///   - seed: the same seed gives the same trips the same weights.
    package func orders(
        over city: City, rules: FleetSettings, weights: WeightTable, seed: UInt64
    ) throws(OrderFileError) -> Contents {
        var contents = Contents(orders: [], complaints: [], skipped: 0)
        let entrance = OrderEntrance(city: city, rules: rules)
        let recorded =
            table.has(Self.orderColumns) ? recordedOrders(&contents) : trips(city, rules, weights, seed, &contents)
        for (line, order) in recorded {
            if let problem = entrance.problems(of: order.demand).first {
                skip(line, "\(problem.name) \(problem.problem)", &contents)
            } else {
                contents.orders.append(order)
            }
        }
        guard !contents.orders.isEmpty else {
            let why = contents.complaints.first.map { ", the first complaint is \($0)" } ?? ""
            throw OrderFileError(path: path, problem: "no line holds an order that this city takes\(why)")
        }
        return contents
    }

    /// Reads `percentile, weight_g` rows.
    package static func weights(path: String) throws(OrderFileError) -> WeightTable {
        try weights(bytes: bytes(path), path: path)
    }

    /// The same for a file that was read already.
    package static func weights(bytes: [UInt8], path: String) throws(OrderFileError) -> WeightTable {
        let table = try table(bytes, path, [weightColumns])
        let columns = table.columns(weightColumns)
        var rows: [WeightTable.Row] = []
        for row in table.rows {
            if let problem = row.problem { throw OrderFileError(path: path, problem: "line \(row.line): \(problem)") }
            guard let percent = row.number(columns[0]), let grams = row.number(columns[1]) else {
                throw OrderFileError(path: path, problem: "line \(row.line): expected two numbers")
            }
            rows.append(.init(percent: percent, grams: grams))
        }
        guard let weights = WeightTable(rows) else {
            throw OrderFileError(path: path, problem: "expected two rows or more, rising in percentile and in weight")
        }
        return weights
    }

    // MARK: The two kinds of file

    private typealias Line = (line: Int, order: RecordedOrder)

    private func skip(_ line: Int, _ why: String, _ contents: inout Contents) {
        contents.skipped += 1
        if contents.complaints.count < Self.complaintsMax { contents.complaints.append("line \(line): \(why)") }
    }

    private func recordedOrders(_ contents: inout Contents) -> [Line] {
        let columns = table.columns(Self.orderColumns)
        var orders: [Line] = []
        var clock = DayClock()
        for row in table.rows {
            if let problem = row.problem {
                skip(row.line, problem, &contents)
                continue
            }
            guard let time = Self.time(row, columns[0]) else {
                skip(
                    row.line,
                    "its time \"\(row[columns[0]].prefix(40))\" is none: expected RFC 3339, seconds, or hh:mm:ss",
                    &contents)
                continue
            }
            guard let timeMs = clock.read(time) else {
                skip(row.line, "its time is written otherwise than those above: a time of day, or none", &contents)
                continue
            }
            let numbers = columns.dropFirst().compactMap { row.number($0) }
            guard numbers.count == 5 else {
                let bad = zip(Self.orderColumns, columns).dropFirst().first { row.number($0.1) == nil }
                let found = bad.map { "\($0.0) is no number: \"\(row[$0.1].prefix(40))\"" }
                skip(row.line, found ?? "expected five numbers behind the time", &contents)
                continue
            }
            let demand = DeliveryDemand(
                origin: GeoPoint(latitude: numbers[0], longitude: numbers[1]),
                destination: GeoPoint(latitude: numbers[2], longitude: numbers[3]), weightKg: numbers[4])
            orders.append((row.line, RecordedOrder(timeMs: timeMs, demand: demand)))
        }
        return orders
    }

    /// Trips carry a time of day and two places; which day of the month does not matter for a day's replay.
    private func trips(
        _ city: City, _ rules: FleetSettings, _ weights: WeightTable, _ seed: UInt64, _ contents: inout Contents
    ) -> [Line] {
        let columns = table.columns(Self.tripColumns)
        var trips: [(line: Int, timeMs: Int64, from: GeoPoint, to: GeoPoint)] = []
        for row in table.rows {
            if let problem = row.problem {
                skip(row.line, problem, &contents)
                continue
            }
            let numbers = columns.compactMap { row.number($0) }
            guard numbers.count == 6, (0..<24).contains(numbers[0]), (0..<60).contains(numbers[1]) else {
                skip(row.line, "expected an hour, a minute and four coordinates", &contents)
                continue
            }
            trips.append(
                (
                    row.line, Int64(numbers[0] * 60 + numbers[1]) * 60_000,
                    GeoPoint(latitude: numbers[2], longitude: numbers[3]),
                    GeoPoint(latitude: numbers[4], longitude: numbers[5])
                ))
        }
        let ends = trips.flatMap { [$0.from, $0.to] }
        guard let source = CityFit.core(of: ends, trimmed: Self.trimmed) else { return [] }
        let zones = GeoBounds(enclosing: city.zones.flatMap(\.polygon.corners)) ?? city.bounds
        let fit = CityFit(source: source, target: zones)
        var generator = SplitMix64(seed: seed)
        var orders: [Line] = []
        for trip in trips {
            // Drawn for every trip, so that one that is skipped does not change the others' weights.
            let weight = max(0.001, min(rules.heaviestPayloadKg, weights.draw(using: &generator)))
            guard let origin = fit.place(trip.from), let destination = fit.place(trip.to) else {
                skip(trip.line, "the trip leads out of the city it is laid over", &contents)
                continue
            }
            let demand = DeliveryDemand(origin: origin, destination: destination, weightKg: weight)
            orders.append((trip.line, RecordedOrder(timeMs: trip.timeMs, demand: demand)))
        }
        return orders
    }

    private enum Time {
        /// Ms since some beginning.
        case moment(Int64)
        /// Ms since midnight.
        case ofDay(Int64)
    }

    /// Makes times of one file: those of day go on behind midnight, and do not mix with others.
    private struct DayClock {
        private static let dayMs: Int64 = 86_400_000
        private var isOfDay: Bool?
        private var midnightMs: Int64 = 0
        private var lastMs: Int64 = 0

        /// The time in ms; nil for one of another kind than the first.
        mutating func read(_ time: Time) -> Int64? {
            switch time {
            case .moment(let timeMs):
                guard isOfDay != true else { return nil }
                isOfDay = false
                return timeMs
            case .ofDay(let timeMs):
                guard isOfDay != false else { return nil }
                isOfDay = true
                // Lines may stand in any order within half a day.
                if midnightMs + timeMs < lastMs - Self.dayMs / 2 { midnightMs += Self.dayMs }
                lastMs = midnightMs + timeMs
                return lastMs
            }
        }
    }

    private static func time(_ row: CSVTable.Row, _ column: Int) -> Time? {
        if let milliseconds = Timestamp.milliseconds(rfc3339: row[column]) { return .moment(Int64(milliseconds)) }
        // As databases write it; the offset is the same for all lines.
        let parted = row[column].split(separator: " ")
        if parted.count == 2, let milliseconds = Timestamp.milliseconds(rfc3339: "\(parted[0])T\(parted[1])Z") {
            return .moment(Int64(milliseconds))
        }
        let parts = row[column].split(separator: ":", omittingEmptySubsequences: false).map { Int($0) }
        if (2...3).contains(parts.count) {
            // A time of day, as spreadsheets write it.
            guard let hour = parts[0], let minute = parts[1], let second = parts.count == 3 ? parts[2] : 0,
                (0..<24).contains(hour), (0..<60).contains(minute), (0..<60).contains(second)
            else { return nil }
            return .ofDay(Int64((hour * 60 + minute) * 60 + second) * 1_000)
        }
        guard let seconds = row.number(column), abs(seconds) < 1e12 else { return nil }
        return .moment(Int64((seconds * 1000).rounded()))
    }

    private static func table(_ bytes: [UInt8], _ path: String, _ headers: [[String]]) throws(OrderFileError)
        -> CSVTable
    {
        do throws(CSVError) { return try CSVTable(bytes, headers: headers) } catch {
            throw OrderFileError(path: path, problem: error.description)
        }
    }

    private static func bytes(_ path: String) throws(OrderFileError) -> [UInt8] {
        let data: Data
        do { data = try Data(contentsOf: URL(filePath: path)) } catch {
            throw OrderFileError(path: path, problem: "cannot be read: is it there, and may you read it?")
        }
        guard data.count <= bytesMax else {
            throw OrderFileError(path: path, problem: "has \(data.count) bytes; at most \(bytesMax) are read, split it")
        }
        return Array(data)
    }
}
