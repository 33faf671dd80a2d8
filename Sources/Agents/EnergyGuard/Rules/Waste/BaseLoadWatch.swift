import Wire

/// Finds ``Waste`` in the power of one meter: live for alerts, and in stored consumption for reports. The names are stored.
package struct BaseLoadWatch: Equatable, Codable, Sendable {
    /// How much of the past a finding can depend on.
    package static let memoryMs = (BaseLoadTrend.weeksMax + 1) * 7 * CivilTime.dayMs
    /// Hourly readings suffice; the extra minute allows for jitter.
    static let resolvingGapMs = HourlyLoads.hourMs + 60_000
    /// Solar panels may export nothing for a whole winter.
    private static let exportMemoryHours: Int64 = 240 * 24
    /// A load that has lasted this many days is the new base load.
    private static let episodeDaysMax: Int64 = 21
    /// An episode ends after this many hours without evidence.
    private static let silentHoursMax: Int64 = 72
    /// A watt is below the resolution of meters.
    private static let leastKw = 1e-3

    private var loads = HourlyLoads()
    private var trend = BaseLoadTrend()
    private var episode: WasteEpisode?
    /// Set for the rest of the day on which it was noticed.
    private var drift: Waste?
    /// The local hour that `sum` and `count` belong to.
    private var hour: Int64?
    private var sum = 0.0
    private var count = 0.0
    /// The last local hour in which the meter showed export. Releases before 0.6.0 neither write nor read it.
    private var exportHour: Int64?

    /// The waste that is going on.
    var waste: Waste? { episode?.waste ?? drift }

    /// The waste in a meter's ascending quarters, oldest first. Only measured quarters are evidence.
    package static func findings(in quarters: [QuarterEnergy], calendar: HolidayCalendar, zone: CivilZone) -> [Waste] {
        var watch = BaseLoadWatch()
        var found: [Waste] = []
        for quarter in quarters where quarter.isResolved(byGapMs: resolvingGapMs) {
            let (before, atMs) = (watch.waste, quarter.startMs)
            let kw = quarter.kwh * Double(HourlyLoads.hourMs / QuarterEnergy.lengthMs)
            watch.learn(kw, atMs: atMs, isHoliday: calendar.isHoliday(atMs: atMs, zone: zone), zone: zone)
            if let before, before.range.lowerBound != watch.waste?.range.lowerBound { found.append(before) }
        }
        return found + [watch.waste].compactMap(\.self)
    }

    /// Learns the next power. An hour is judged when a later one begins.
    mutating func learn(_ kw: Double, atMs: Int64, isHoliday: Bool, zone: CivilZone) {
        let now = HourlyLoads.hour(atMs: atMs, zone: zone)
        if let hour, now > hour {
            insert(sum / count, hour: hour)
            // This bridges the hour that clocks skip, and serves meters that report every two hours.
            if now == hour + 2 { insert(sum / count, hour: hour + 1) }
            (sum, count) = (0, 0)
            if now / 24 != hour / 24 { drift = nil }
            if let episode, now - episode.endHour > Self.silentHoursMax { endEpisode(before: hour / 24 + 1) }
            for ended in max(hour, now - 24)..<now { evaluate(hour: ended, zone: zone) }
        }
        if isHoliday { loads.markUnusual(day: now / 24) }
        (hour, sum, count) = (max(now, hour ?? now), sum + kw, count + 1)
    }

    /// Lets a power from before the first one stand for its hour.
    mutating func learn(past kw: Double, atMs: Int64, zone: CivilZone) {
        let past = HourlyLoads.hour(atMs: atMs, zone: zone)
        if let hour, past < hour { insert(kw, hour: past) }
    }

    /// From now on only dark hours count, because clouds change what this meter draws by day.
    mutating func recordExport() { exportHour = hour }

    private mutating func insert(_ kw: Double, hour: Int64) {
        if let exportHour, hour < exportHour + Self.exportMemoryHours, !OffHours.isDark(hour: hour) { return }
        loads.insert(kw, hour: hour)
    }

    private mutating func evaluate(hour: Int64, zone: CivilZone) {
        let day = hour / 24
        episode?.extend(hour: hour, in: loads, zone: zone)
        switch hour % 24 + 1 {
        case OffHours.night.upperBound:
            if day.isMultiple(of: 7) { trend.addWeek(before: day, in: loads) }
            guard let night = OffHours(nightOf: day, in: loads) else { return }
            evaluate(night, day: day, zone: zone)
            drift = episode == nil ? trend.removeDrift(leastKw: Self.leastKw, zone: zone) : nil
        case OffHours.daytime.upperBound where episode == nil:
            if let daytime = OffHours(weekendDay: day, in: loads) { evaluate(daytime, day: day, zone: zone) }
        default: break
        }
    }

    private mutating func evaluate(_ offHours: OffHours, day: Int64, zone: CivilZone) {
        if let episode, episode.isOver(in: offHours) { return endEpisode(before: day) }
        // During an episode, only a further rise is news.
        let raised = (1...3).map { day - $0 }.filter { $0 >= episode?.firstDay ?? day }
            .compactMap { loads.level(day: $0, hours: OffHours.night) }
        let limitKw = max(offHours.limitKw, (raised.max() ?? 0) * (1 + OffHours.toleratedShare))
        if let firstDay = episode?.firstDay, day - firstDay >= Self.episodeDaysMax { episode = nil }
        if offHours.kw > limitKw + Self.leastKw {
            episode = WasteEpisode(offHours, after: episode, in: loads, zone: zone)
        } else {
            episode?.add(offHours, in: loads, zone: zone)
        }
    }

    /// Keeps the episode's days out of what is usual.
    private mutating func endEpisode(before end: Int64) {
        guard let firstDay = episode.take()?.firstDay else { return }
        for day in stride(from: firstDay, to: end, by: 1) { loads.markUnusual(day: day) }
    }
}
