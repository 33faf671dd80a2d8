import CommandKit

/// The result of `stormo energy import`.
struct ImportReport: Encodable, Sendable {
    var published = 0
    var skipped = 0
    /// Readings that were published although their register is missing or shows an error.
    var withoutRegister = 0
    /// Nil for a feed.
    var summary: MeterFileSummary?
    /// The import's id, and whether it had the same readings before; both are nil for a feed.
    var `import`: String?
    var repeated: Bool?

    var isWhole: Bool { skipped == 0 && withoutRegister == 0 }

    var lines: [String] {
        let partly = withoutRegister > 0 ? " (\(withoutRegister) without a register)" : ""
        let counts = "\(published) readings published\(partly), \(skipped) lines skipped"
        guard let id = self.import else { return [counts] }
        return [
            counts,
            repeated == true
                ? "nothing has changed: import \(id) has the same readings"
                : "this is import \(id); `stormo energy imports undo \(id)` takes it back",
        ]
    }

    /// The report of a feed, followed by that of the file made of its past lines.
    func adding(_ file: Self) -> Self {
        var sum = file
        (sum.published, sum.skipped) = (published + file.published, skipped + file.skipped)
        sum.withoutRegister += withoutRegister
        return sum
    }
}

extension ImportReport {
    init(_ summary: MeterFileSummary) {
        self.init(skipped: summary.skipped, withoutRegister: summary.withoutRegister, summary: summary)
    }
}

extension MeterFileSummary {
    /// Beyond this many floors, the table has a row for each floor instead of each day.
    private static let floorsWithDaysMax = 10

    /// What was understood, the table of kWh, and the warnings last, where a long table does not push them out of sight.
    var lines: [String] {
        let exports = floors.contains { $0.exportedKwh != nil }
        var table = TextTable(
            [.init("FLOOR"), .init("DAY"), .init("KWH", right: true)]
                + (exports ? [.init("EXPORTED", right: true)] : []))
        func add(_ floor: Int, _ day: String, _ kwh: Double?, _ exportedKwh: Double?) {
            table.add([String(floor), day] + [kwh, exportedKwh].map { $0.map(Self.text) ?? "unknown" })
        }
        for floor in floors {
            for day in floor.days where floors.count <= Self.floorsWithDaysMax {
                add(floor.floor, day.date, day.missing == true ? nil : day.kwh, day.exportedKwh)
            }
            if !floor.days.isEmpty { add(floor.floor, "total", floor.kwh, floor.exportedKwh) }
        }
        let hasDays = floors.contains { !$0.days.isEmpty }
        return understood + (hasDays ? [""] + table.lines + [""] : []) + warnings.map { "warning: \($0)" }
    }

    private static func text(_ kwh: Double) -> String {
        let wh = Int64((kwh * 1_000).rounded())
        return "\(wh / 1_000).\(String(1_000 + wh % 1_000).dropFirst())"
    }
}
