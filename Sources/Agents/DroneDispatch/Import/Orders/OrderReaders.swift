import ApplicationKit
import CSV
import DroneDispatchRules
import Tables
import TimeZones
import Wire
import WireTransport

/// Reads rows for a replay, in which only the distances between times matter.
struct ReplayReader {
    private let table: OrderTable
    private var times: OrderTimes
    /// Without an order time, each order is placed at its earliest time.
    private let timeField: OrderField

    init(_ table: OrderTable) throws(FileProblem) {
        self.table = table
        times = try OrderTimes(table.table, columns: table.columns, options: table.options)
        guard let field = [OrderField.time, .earliest].first(where: { !table.columns[$0].isEmpty }) else {
            let pairs = ColumnGuess([.time], in: table.table, beside: table.columns.chosen, origin: nil).pairs
            throw FileProblem(
                "has no column for time: name it with \(table.options.offer(pairs)), or place all orders at "
                    + "once with `stormo deliveries import`")
        }
        timeField = field
    }

    /// The order of a row. In a basic table, terms that cannot be read are left out, with a warning.
    mutating func order(in row: TableRow) throws -> (order: RecordedOrder, warning: String?) {
        guard let time = try times.time(timeField, in: row, firstDay: 0) else { throw FileProblem("it has no time") }
        var order = RecordedOrder(timeMs: time.ms, demand: try table.demand(in: row))
        do {
            order.terms = try terms(in: row, orderedAt: time)
            return (order, nil)
        } catch let problem as FileProblem where table.columns.isBasic {
            return (order, "\(problem); the order is placed without reference, priority and window")
        }
    }

    private func terms(in row: TableRow, orderedAt time: OrderTimes.Instant) throws -> DeliveryTerms {
        let window = try times.window(in: row) { times.day(ofMs: time.ms) }
        guard [window.earliest, window.latest].allSatisfy({ $0?.isAnchored ?? time.isAnchored == time.isAnchored })
        else {
            throw FileProblem("only some of its times have an offset: give \(table.options.flag(.timeZone))")
        }
        var terms = try table.terms(in: row)
        terms.earliestMs = window.earliest.map { $0.ms - time.ms }
        terms.latestMs = window.latest.map { $0.ms - time.ms }
        return terms
    }
}

/// Reads rows that are placed now, so their windows must be real times.
struct ImportReader {
    /// An order time may be this far ahead because of a wrong clock, or of an unknown zone.
    private static let (skewMs, zoneSpreadMs): (Int64, Int64) = (3_600_000, 14 * 3_600_000)
    private static let endedStatuses: Words.Vocabulary = """
        cancel* refunded void* delivered fulfilled storn* *erstattet zugestellt *geliefert annullat* rimborsat* consegnat*
        """

    private let table: OrderTable
    private let nowMs: Int64
    private var times: OrderTimes
    /// How often each row has occurred, by its digest: identical rows are different orders.
    private var occurrences: [String: Int] = [:]

    init(_ table: OrderTable, nowMs: Int64) throws(FileProblem) {
        self.table = table
        self.nowMs = nowMs
        times = try OrderTimes(table.table, columns: table.columns, options: table.options)
    }

    mutating func order(in row: TableRow) throws -> OrderFile.Order {
        try checkIsWanted(row)
        let demand = try table.demand(in: row)
        var terms = try table.terms(in: row)
        (terms.earliestMs, terms.latestMs) = try window(in: row)
        guard demand.origin.isValid, demand.destination.isValid, demand.weightKg.isFinite else {
            throw FileProblem("it has a place that is not on earth: expected degrees of latitude and longitude")
        }
        let content = StoredJSON.encode(OrderContent(demand, terms)) + table.text(.time, in: row).utf8
        let digest = Hex.text(Digests.sha256(content).prefix(16))
        occurrences[digest, default: 0] += 1
        return OrderFile.Order(
            line: row.record.line, demand: demand, terms: terms,
            idempotencyKey: "import-\(digest)-\(occurrences[digest] ?? 0)")
    }

    private func checkIsWanted(_ row: TableRow) throws(FileProblem) {
        if row.isHidden { throw FileProblem("the sheet hides it: show it, or leave it out with --skip-invalid") }
        guard let ended = table.columns[.status].first(where: { Words(row[$0.index]).has(Self.endedStatuses) }) else {
            return
        }
        throw FileProblem(
            "\(ended.name) is \(row[ended.index].quoted): leave it out with --skip-invalid, or place it with "
                + table.options.offer("status=none")
        )
    }

    private mutating func window(in row: TableRow) throws -> (earliestMs: Int64?, latestMs: Int64?) {
        let today = times.day(ofMs: nowMs)
        // An unreadable order time matters only if the window needs its day.
        let ordered = Result { try times.time(.time, in: row, firstDay: today) }
        let window = try times.window(in: row) { try ordered.get().map { times.day(ofMs: $0.ms) } ?? today }
        if window.earliest ?? window.latest != nil { try checkZone(of: row) }
        guard window.earliest?.isAnchored != false, window.latest?.isAnchored != false else {
            throw FileProblem(
                table.options.zone == nil
                    ? "its time window has no offset from UTC: give the zone, as in --time-zone Europe/Rome"
                    : "its time window is a number, not a date or a time")
        }
        if window.earliest == nil, let time = try? ordered.get(),
            time.ms > nowMs + (time.isAnchored ? Self.skewMs : Self.zoneSpreadMs)
        {
            let name = table.columns[.time].map(\.name).joined(separator: "+")
            throw FileProblem(
                "its order time is in the future: give \(table.options.offer("earliest=\(name)")) to fly it then, "
                    + "or \(table.options.offer("time=none")) "
                    + "to fly it now")
        }
        return (window.earliest?.ms, window.latest?.ms)
    }

    /// Times without an offset are read in the zone of the flag, so a row must not name another.
    private func checkZone(of row: TableRow) throws(FileProblem) {
        let named = table.text(.timeZone, in: row)
        let filled = [OrderField.earliest, .latest, .window].flatMap { table.columns[$0] }.filter { $0.filled > 0 }
        guard !named.isEmpty, named != table.options.zone?.name, !filled.allSatisfy(\.dates.hasOffsets) else { return }
        throw FileProblem(
            "its time zone is \(named.quoted): give that as --time-zone, or ignore it with "
                + table.options.offer("time_zone=none"))
    }
}
