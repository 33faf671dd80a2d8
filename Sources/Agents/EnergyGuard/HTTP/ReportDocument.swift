import EnergyGuardRules
import JSON

/// The response of `GET /building/report`.
struct ReportDocument {
    let part: BuildingPart
    let range: ReportRange
    let period: ConsumptionPeriod
    let periods: [Range<Int64>]
    let currency: String?
    let rows: [BuildingReport.Row]

    func writeMembers(to writer: inout JSONWriter) {
        writer.member("time_zone", range.zone.name)
        writer.members(of: range.current, zone: range.zone)
        writer.member("ongoing", range.due != range.current)
        writer.optionalObject("previous", range.previous) {
            $0.members(of: $1, zone: range.zone)
            $0.member("compared_until", time(range.previousDue.upperBound))
        }
        writer.optionalObject("preceding", range.preceding) { $0.members(of: $1, zone: range.zone) }
        writer.member("currency", currency)
        writer.member("by", period.rawValue)
        writer.objects("periods", periods) { $0.members(of: $1, zone: range.zone) }
        writer.objects("nodes", rows) { writer, row in
            writer.members(of: row.visit, in: part)
            write(row.current, restPeriods: row.restPeriods, itemized: row.visit.depth == 0, to: &writer)
            writer.member("change", row.change.map { ($0 * 10_000).rounded() / 10_000 })
            writer.optionalObject("previous", row.previous) { write($1, restPeriods: [], itemized: false, to: &$0) }
            writer.objects("review", row.review) { write($1, to: &$0) }
            writer.member("review_count", row.reviewCount)
            if !row.periods.isEmpty { writer.objects("periods", row.periods) { $0.members(of: $1) } }
        }
    }

    private func write(
        _ figures: BuildingReport.Figures, restPeriods: [LoadProfile.Total], itemized: Bool, to writer: inout JSONWriter
    ) {
        writer.members(of: figures.total)
        writer.member("base_load_kw", figures.baseLoadKw?.thousandths)
        writer.optionalObject("peak", figures.peak) {
            $0.member("kw", $1.kw.thousandths)
            $0.member("at", time($1.atMs))
            $0.member("complete", $1.isComplete)
        }
        writer.optionalObject("cost", figures.bill) { writer, bill in
            writer.member("total", bill.total)
            writer.member("complete", bill.isComplete)
            if itemized { writer.objects("lines", bill.lines) { write($1, to: &$0) } }
        }
        writer.optionalObject("rest", figures.rest) { writer, rest in
            writer.members(of: rest)
            if !restPeriods.isEmpty { writer.objects("periods", restPeriods) { $0.members(of: $1) } }
        }
        writer.optionalObject("solar", figures.solar) {
            $0.member("generated_kwh", $1.generatedKwh?.thousandths)
            $0.member("self_consumed_kwh", $1.selfConsumedKwh?.thousandths)
            $0.member("consumption_kwh", $1.consumptionKwh?.thousandths)
            $0.member("saving", $1.saving)
            $0.member("complete", $1.isComplete)
        }
        writer.name("missing")
        writer.array { for floor in figures.missingFloors { $0.integer(floor) } }
    }

    private func write(_ item: ReviewItem, to writer: inout JSONWriter) {
        writer.members(of: item.range, zone: range.zone)
        writer.member("quality", item.quality.rawValue)
        writer.member("cause", item.cause.rawValue)
        writer.member("kwh", item.drawn.countedKwh.thousandths)
        func writeCorrection(_ name: String, _ kwh: KeyPath<ReviewItem.Amount, Double>?) {
            writer.optionalObject(name, kwh) { writer, kwh in
                writer.member("kind", "energy")
                writer.members(of: item.range, zone: range.zone)
                writer.member("kwh", item.drawn[keyPath: kwh].thousandths)
                if let exported = item.exported { writer.member("exported_kwh", exported[keyPath: kwh].thousandths) }
            }
        }
        writeCorrection("accept", \.countedKwh)
        writeCorrection("reject", item.stakeKwh.thousandths > 0 ? \.alternativeKwh : nil)
    }

    private func write(_ line: Bill.Line, to writer: inout JSONWriter) {
        writer.member("kind", line.kind.rawValue)
        if let band = line.band { writer.member("band", band) }
        if let name = line.name { writer.member("name", name) }
        if let period = line.period { writer.members(of: period, zone: range.zone) }
        writer.member("quantity", line.quantity.thousandths)
        writer.member("price", line.price)
        if let atMs = line.atMs {
            writer.member("at", time(atMs))
            writer.member("share", (line.share * 1e6).rounded() / 1e6)
        }
        writer.member("amount", line.amount + 0)
    }

    private func time(_ ms: Int64) -> String { EnergyTime.text(ms, zone: range.zone) }
}

extension JSONWriter {
    /// Writes a member that is an object, or null if there is no value.
    mutating func optionalObject<Value>(_ key: String, _ value: Value?, _ members: (inout JSONWriter, Value) -> Void) {
        name(key)
        guard let value else { return null() }
        object { members(&$0, value) }
    }

    /// Writes a member that is an array of objects.
    mutating func objects<Value>(
        _ key: String, _ values: [Value], _ members: (inout JSONWriter, Value) -> Void
    ) {
        name(key)
        array { writer in
            for value in values { writer.object { members(&$0, value) } }
        }
    }

    mutating func members(of visit: MeterTree.Visit, in part: BuildingPart) {
        members(node: visit.node, parent: visit.parent)
        member("name", part.name(of: visit.node))
        member("depth", visit.depth)
    }

    mutating func members(of range: Range<Int64>, zone: CivilZone) {
        member("from", EnergyTime.text(range.lowerBound, zone: zone))
        member("to", EnergyTime.text(range.upperBound, zone: zone))
    }

    fileprivate mutating func members(of total: LoadProfile.Total) {
        member("kwh", total.kwh?.thousandths)
        if let kwh = total.exportedKwh { member("exported_kwh", kwh.thousandths) }
        member("complete", total.isComplete)
        member("quality", total.quality.rawValue)
    }
}
