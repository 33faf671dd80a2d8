/// Counts the energy of a raised base load, from its first off-hours until a night is usual again. The names are stored.
struct WasteEpisode: Equatable, Codable, Sendable {
    /// A night has returned once its excess is under this share of the base load, or of the first excess if that is larger.
    private static let returnShare = 0.15

    private(set) var waste: Waste
    /// The local day on which the load left its base, counted from 1970.
    let firstDay: Int64
    private let baseKw: Double
    /// The excess of the last off-hours.
    private var excessKw = 0.0
    /// The local hour after the last one that is counted.
    private(set) var endHour: Int64

    /// A further rise during an `earlier` episode is measured from the same base.
    init(_ raised: OffHours, after earlier: WasteEpisode?, in loads: HourlyLoads, zone: CivilZone) {
        firstDay = earlier?.firstDay ?? raised.hours.lowerBound / 24
        baseKw = min(earlier?.baseKw ?? .infinity, raised.usualKw)
        endHour = earlier?.endHour ?? raised.hours.lowerBound - 12
        waste = Waste(raised.kind, kw: raised.kw, usualKw: baseKw)
        add(raised, in: loads, zone: zone)
    }

    func isOver(in night: OffHours) -> Bool { night.kw - baseKw < Self.returnShare * max(baseKw, waste.kw - baseKw) }

    /// Counts raised off-hours, and the hours directly before them that show the same excess.
    mutating func add(_ raised: OffHours, in loads: HourlyLoads, zone: CivilZone) {
        excessKw = raised.kw - baseKw
        var first = max(endHour, raised.hours.lowerBound)
        while first > endHour, visibleExcess(hour: first - 1, in: loads) != nil { first -= 1 }
        for hour in first..<max(first, raised.hours.upperBound) {
            let kw = raised.hours ~= hour ? loads[hour].map { $0 - baseKw } : visibleExcess(hour: hour, in: loads)
            waste.add(kw: kw ?? 0, hours: hour..<hour + 1, zone: zone)
        }
        endHour = raised.hours.upperBound
    }

    /// Counts the hour after the counted ones if the excess goes on. A night is left to be judged as a whole.
    mutating func extend(hour: Int64, in loads: HourlyLoads, zone: CivilZone) {
        guard hour == endHour, !OffHours.night.contains(hour % 24), let kw = visibleExcess(hour: hour, in: loads)
        else { return }
        waste.add(kw: kw, hours: hour..<hour + 1, zone: zone)
        endHour += 1
    }

    /// Work may add to the load of other hours, so they count for no more than the off-hours did.
    private func visibleExcess(hour: Int64, in loads: HourlyLoads) -> Double? {
        guard let kw = loads[hour], let usual = loads.usual(hour: hour, before: firstDay), kw - usual > excessKw / 2
        else { return nil }
        return min(kw - usual, excessKw)
    }
}
