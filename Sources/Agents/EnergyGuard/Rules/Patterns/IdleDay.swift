/// Notices a working day on which the load stays at the level of the days of rest.
///
/// Days of rest and working hours are read from the profile at the start of each day, so a weekend may lie on any days, and a load
/// without a weekly rhythm has no working days.
struct IdleDay: Equatable, Sendable {
    /// A day is idle below this share of the way from the resting load to the usual one.
    private static let idleShare = 0.25
    /// Working days exceed days of rest by at least this share of their load, and by this many times the upper quartile
    /// of the deviations of single days.
    private static let gapShareMin = 0.1
    private static let gapDeviationsMin = 1.5
    /// Days that the profile needs: two weeks.
    private static let daysMin = 14

    /// Bit masks of the weekdays of rest, of today's working half hours, and of those among them that had a value.
    private var restDays: Int64 = 0
    private var workingSlots: Int64 = 0
    private var seenSlots: Int64 = 0
    /// Sums over the steps of today's working hours.
    private var steps = 0.0
    private var load = 0.0
    private var usualLoad = 0.0
    private var restingLoad = 0.0
    /// Set from the middle of an idle day's working hours until the load returns or the day ends.
    private(set) var isIdle = false

    var isWorkingDay: Bool { workingSlots != 0 }

    /// The mean load of the working hours so far, and the range in which it would not be idle.
    var finding: Alert.Finding? {
        guard isIdle else { return nil }
        let (usual, margin) = (usualLoad / steps, max(0, usualLoad - restingLoad) / steps * (1 - Self.idleShare))
        return Alert.Finding(value: load / steps, expected: usual - margin...usual + margin, severity: .info)
    }

    /// A day that cannot be idle.
    init() {}

    /// The start of a weekday, 0 (Monday) to 6.
    init(weekday: Int, profile: SeasonProfile) {
        guard let resting = Self.restDays(of: profile), !resting.contains(weekday) else { return }
        restDays = resting.reduce(0) { $0 | 1 << $1 }
        let loads = (0..<Baseline.slotsPerDay).map { expectedLoads(weekday: weekday, slot: $0, profile) }
        let widest = loads.reduce(0) { max($0, $1.map { $0.usual - $0.resting } ?? 0) }
        for case (let slot, let load?) in loads.enumerated() where load.usual - load.resting > widest / 2 {
            workingSlots |= 1 << slot
        }
    }

    /// Adds a step of the day, which the profile has not learned yet.
    mutating func add(_ value: Double, at place: Baseline.Place, profile: SeasonProfile) {
        guard workingSlots >> place.slot & 1 == 1,
            let (usual, resting) = expectedLoads(weekday: place.weekday, slot: place.slot, profile)
        else { return }
        seenSlots |= 1 << place.slot
        (steps, load) = (steps + 1, load + value)
        (usualLoad, restingLoad) = (usualLoad + usual, restingLoad + resting)
        if isIdle {
            // Forgetting the working hours keeps the day to one alert.
            if value > usual - (usual - resting) * Self.idleShare { self = IdleDay() }
        } else if 2 * seenSlots.nonzeroBitCount > workingSlots.nonzeroBitCount {
            isIdle = value < (usual + resting) / 2 && load - restingLoad < (usualLoad - restingLoad) * Self.idleShare
        }
    }

    private func expectedLoads(weekday: Int, slot: Int, _ profile: SeasonProfile) -> (usual: Double, resting: Double)? {
        guard let usual = profile.means(slot: slot, weekdays: [weekday]).median,
            let resting = profile.means(slot: slot, weekdays: (0..<7).filter { restDays >> $0 & 1 == 1 }).median
        else { return nil }
        return (usual, resting)
    }

    /// The weekdays that are nearer to the quietest one than to the third busiest; nil if chance could explain the difference.
    private static func restDays(of profile: SeasonProfile) -> [Int]? {
        let days = (0..<7).map(profile.dailyMeans)
        let levels = days.compactMap(\.median)
        guard levels.count == 7, days.joined().count >= daysMin else { return nil }
        let sorted = levels.sorted()
        let resting = (0..<7).filter { levels[$0] < (sorted[0] + sorted[4]) / 2 }
        let isOneWeekend = resting.count { !resting.contains(($0 + 1) % 7) } == 1
        guard isOneWeekend, let low = sorted.prefix(resting.count).median,
            let high = sorted.dropFirst(resting.count).median
        else { return nil }
        let deviations = (0..<7).flatMap { day in days[day].map { abs($0 - (resting.contains(day) ? low : high)) } }
        let quartile = deviations.sorted()[deviations.count * 3 / 4]
        // Most weekends lie between Friday and Sunday. Any other needs twice the evidence.
        let chance = gapDeviationsMin * quartile * (resting.allSatisfy { $0 >= 4 } ? 1 : 2)
        return high - low > max(gapShareMin * abs(high), chance) ? resting : nil
    }
}

extension IdleDay {
    /// Its numbers, in the order in which they are stored. A `Double` holds a mask of 48 bits exactly.
    var fields: [Double?] {
        [restDays, workingSlots, seenSlots].map { Double($0) } + [steps, load, usualLoad, restingLoad, isIdle ? 1 : 0]
    }

    /// Reads ``fields``.
    init(_ fields: inout PackedFields) throws {
        restDays = try fields.nextKnownMs()
        (workingSlots, seenSlots) = (try fields.nextKnownMs(), try fields.nextKnownMs())
        (steps, load) = (try fields.nextKnown(), try fields.nextKnown())
        (usualLoad, restingLoad) = (try fields.nextKnown(), try fields.nextKnown())
        isIdle = try fields.nextKnown() != 0 && steps > 0
    }
}
