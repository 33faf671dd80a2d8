import Tables

/// Tables that stand side by side in one file, each with times of its own. A value must never get the time of another table.
enum SideTables {
    private struct Part {
        let stamp: StampColumns
        var columns: [TableColumn]
    }

    /// Two clocks that show the same moment differ by no more than this.
    private static let zonesApartMs: Int64 = 14 * 3_600_000

    /// Returns the columns of the table that the flags name; all columns if the file has one table.
    static func columns(of table: Table, options: MeterFileOptions) throws(MeterFileRefusal) -> [TableColumn] {
        let parts = parts(of: table)
        guard parts.count > 1 else { return table.columns }
        var named: [TableColumn] = []
        for flag in [MeterFileOptions.Name.time] + MeterFileOptions.quantities.map(\.key) {
            if let text = options.column(flag) { named += try table.columns(of: flag, text) }
        }
        let chosen = parts.filter { !Set($0.columns.map(\.index)).isDisjoint(with: named.map(\.index)) }
        if chosen.count == 1 { return chosen[0].columns }
        let reason = "the file has \(parts.count) tables side by side, each with its own times"
        guard chosen.isEmpty else { throw MeterFileRefusal(reason + ": name the columns of one") }
        throw MeterFileRefusal(
            reason,
            parts.map { part in
                let times = Set(StampColumns.all(in: part.columns, isNamed: false).flatMap(\.columns).map(\.index))
                let names = part.columns.filter { times.contains($0.index) }.map(table.uniqueName)
                return .init(.time, names.joined(separator: "+"))
            })
    }

    /// A further table begins with a time that follows values, and has a value for each of its rows.
    private static func parts(of table: Table) -> [Part] {
        let stamps = StampColumns.all(in: table.columns, isNamed: false)
        let times = Set(stamps.flatMap(\.columns).map(\.index))
        func holdsLoad(_ column: TableColumn) -> Bool {
            !times.contains(column.index) && 2 * column.numbers > column.filled
                && ChannelMeaning([column.name]).mayBeLoad
        }
        let starts = stamps.filter {
            2 * ($0.changes + 1) > $0.date[0].filled && !Words($0.name).has(MeterVocabulary.bookkeeping)
        }
        guard let first = starts.first else { return [] }
        var parts = [Part(stamp: first, columns: [])]
        for column in table.columns {
            let open = parts[parts.count - 1]
            if let stamp = starts.first(where: { $0.date[0].index == column.index }),
                stamp.role != .end || open.stamp.role == .end,
                open.columns.contains(where: { $0.index > open.stamp.date[0].index && holdsLoad($0) }),
                let value = table.columns[column.index...].first(where: holdsLoad),
                value.numbers <= 2 * (stamp.changes + 1),
                differ(stamp, open.stamp, in: table.sample)
            {
                parts.append(Part(stamp: stamp, columns: []))
            }
            parts[parts.count - 1].columns.append(column)
        }
        return parts
    }

    /// Whether two columns of times are not the same moments, perhaps by the clocks of two zones.
    private static func differ(_ one: StampColumns, _ other: StampColumns, in rows: [TableRow]) -> Bool {
        [DateText.Order.dayFirst, .monthFirst].allSatisfy { order in
            let distances = rows.compactMap { row -> Int64? in
                guard let ms = one.read(row, dayAbove: nil, order: order)?.localMs else { return nil }
                return other.read(row, dayAbove: nil, order: order).map { abs($0.localMs - ms) }
            }
            guard let least = distances.min(), let most = distances.max() else { return true }
            return most > (one.name == other.name ? 60_000 : zonesApartMs) || most - least > 3_600_000
        }
    }
}
