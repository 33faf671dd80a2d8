import ApplicationKit
import CSV
import DroneDispatchRules
import Settings
import Tables
import TimeZones

/// What the user states about an order file. Everything else is inferred, or asked for in an error.
package struct OrderFileOptions: Sendable {
    /// The flags of `stormo deliveries import`. Those of `order-gen` have the prefix `replay-`.
    package enum Name: String, CaseIterable, Sendable {
        case timeZone = "time-zone"
        case dates, decimal, sheet, columns, priorities, weight, origin, encoding

        var help: String {
            switch self {
            case .timeZone: "Time zone of the order file's times that have no offset, as in Europe/Rome."
            case .dates: "How the order file writes dates such as 04/12/2026: day-first or month-first."
            case .decimal: "The decimal mark of the order file's numbers such as 1.250: point or comma."
            case .sheet: "The sheet with the orders, if the order file is a workbook."
            case .columns:
                "Columns of the order file by field, as in weight=Masse:g,time=Day+Hour,latest=none. Fields: "
                    + OrderField.allCases.map(\.rawValue).joined(separator: ", ") + "."
            case .priorities: "The order file's own priorities, as in 1=urgent,2=high,3=normal."
            case .weight: "Weight in kg of the orders for which the order file gives none."
            case .origin: "Origin of the orders for which the order file gives none, as in 41.9,12.48."
            case .encoding: TextEncoding.help
            }
        }
    }

    private let flagPrefix: String
    private(set) var zone: CivilZone?
    private(set) var dateOrder: DateText.Order?
    private(set) var decimal: NumberText.Marks?
    private(set) var sheet: String?
    private(set) var encoding = TextEncoding.unnamed
    private(set) var weightKg: Double?
    private(set) var origin: GeoPoint?
    /// The text after `=`: `NAME`, `NAME:UNIT`, `NAME+NAME` or `none`.
    private(set) var columns: [OrderField: String] = [:]
    /// By the cell's text, in the form of `Words.folded`.
    private(set) var priorities: [String: DeliveryPriority] = [:]

    /// No options.
    package init() { flagPrefix = "--" }

    /// Reads the values of flags. Errors, here and in the file, name the flags with `flagPrefix`.
    package init(_ given: [Name: String], flagPrefix: String = "--") throws {
        self.flagPrefix = flagPrefix
        func parse<Value>(_ name: Name, _ expected: String, _ read: (String) -> Value?) throws -> Value? {
            guard let text = given[name] else { return nil }
            guard let value = read(text) else {
                throw FileProblem("\(flagPrefix)\(name.rawValue): expected \(expected), found \(text.quoted)")
            }
            return value
        }
        sheet = given[.sheet]
        encoding = try TextEncoding(given[.encoding], flag: flag(.encoding))
        zone = try given[.timeZone].map { try ZoneFile.zone(named: $0) }
        let orders: [String: DateText.Order] = ["day-first": .dayFirst, "month-first": .monthFirst]
        dateOrder = try parse(.dates, "day-first or month-first") { orders[$0] }
        decimal = try parse(.decimal, "point or comma") { NumberText.Marks(rawValue: $0) }
        let heaviestKg = FleetSettings().heaviestPayloadKg
        weightKg = try parse(.weight, "kilograms above 0 and at most \(heaviestKg), as in 0.5") {
            Double($0).flatMap { $0 > 0 && $0 <= heaviestKg ? $0 : nil }
        }
        origin = try parse(.origin, "a latitude and a longitude, as in 41.9,12.48") {
            OrderTable.place(inCell: $0).flatMap { $0.isValid ? $0 : nil }
        }
        let fields = OrderField.allCases.map(\.rawValue).joined(separator: ", ")
        columns =
            try parse(.columns, "FIELD=COLUMN, separated by commas, with the fields \(fields)") {
                Self.pairs($0, key: { OrderField(label: $0) }, value: { $0 })
            } ?? [:]
        priorities =
            try parse(.priorities, "VALUE=PRIORITY, separated by commas, with low, normal, high or urgent") {
                Self.pairs($0, key: { Words.folded($0) }, value: { DeliveryPriority(rawValue: $0) })
            } ?? [:]
    }

    /// The flag of an option, for errors.
    func flag(_ name: Name) -> String { flagPrefix + name.rawValue }

    /// The flag that adds pairs such as `time=Day`. It repeats the given ones, because only the last such flag counts.
    func offer(_ pairs: String...) -> String { offer(pairs) }

    func offer(_ pairs: [String]) -> String {
        let replaced = pairs.map { OrderField(label: String($0.prefix { $0 != "=" })) }
        let kept = columns.filter { !replaced.contains($0.key) }.map { "\($0.key.rawValue)=\($0.value)" }.sorted()
        let isPlain = kept.isEmpty && pairs.allSatisfy { $0.hasSuffix("=none") }
        let value = (kept + pairs).joined(separator: ",")
        return "\(flag(.columns)) \(isPlain ? value : value.shellQuoted)"
    }

    private static func pairs<Key, Value>(
        _ text: String, key: (String) -> Key?, value: (String) -> Value?
    ) -> [Key: Value]? {
        var pairs: [Key: Value] = [:]
        // A column's name may contain commas.
        let joined = text.split(separator: ",").reduce(into: [String]()) { list, piece in
            if piece.contains("=") || list.isEmpty {
                list.append(String(piece))
            } else {
                list[list.count - 1] += ",\(piece)"
            }
        }
        for pair in joined {
            let parts = pair.split(separator: "=", maxSplits: 1).map { Text.trimmed($0) }
            guard parts.count == 2, let key = key(parts[0]), let value = value(parts[1]) else { return nil }
            pairs[key] = value
        }
        return pairs
    }
}

extension String {
    /// The start of a user's text in quotes and on one line, for errors.
    var quoted: String {
        "\"\(prefix(60).split(whereSeparator: \.isNewline).joined(separator: " "))\(count > 60 ? "…" : "")\""
    }
}
