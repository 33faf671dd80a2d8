import CSV
import EnergyGuardRules

/// The consumption of all nodes of the meter tree as CSV, with one line per node and period.
///
/// A node's energy includes that of the nodes under it, so only lines with the same parent may be added up.
enum ConsumptionTable {
    /// Begins with a byte order mark, without which Excel does not read names as UTF-8.
    static func text(_ rows: [BuildingReport.Row], of part: BuildingPart, periods: [Range<Int64>], zone: CivilZone)
        -> String
    {
        func name(_ node: MeterTree.Node) -> String {
            CSVCell.escaped(part.name(of: node) ?? node.floor.map { "Floor \($0)" } ?? "Building")
        }
        let times = periods.map {
            "\(EnergyTime.text($0.lowerBound, zone: zone)),\(EnergyTime.text($0.upperBound, zone: zone))"
        }
        var text = "\u{FEFF}kind,floor,name,parent,level,from,to,kwh,exported_kwh,complete,quality\r\n"
        func append(_ totals: [LoadProfile.Total], of node: String) {
            for (time, total) in zip(times, totals) {
                let energy = [total.kwh, total.exportedKwh].map { $0.map { "\($0.thousandths)" } ?? "" }
                text += "\(node),\(time),\(energy[0]),\(energy[1]),\(total.isComplete),\(total.quality.rawValue)\r\n"
            }
        }
        for row in rows {
            let (node, depth) = (row.visit.node, row.visit.depth)
            let kindAndFloor = node.floor.map { "meter,\($0)" } ?? "sum,"
            append(row.periods, of: "\(kindAndFloor),\(name(node)),\(row.visit.parent.map(name) ?? ""),\(depth)")
            append(row.restPeriods, of: "rest,,\(CSVCell.escaped("Unmetered rest")),\(name(node)),\(depth + 1)")
        }
        return text
    }
}
