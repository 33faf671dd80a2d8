import Wire

/// What is usual on one floor: for each half hour of the week, count, mean and spread of each metric.
///
/// It learns from one observation after the other. What is not newer than the newest one learned changes nothing, so
/// observations may come again, from anywhere, and the baseline is the same: exactly the one that a single pass
/// over all of them gives, to the last bit. Observations of holidays are skipped.
package struct Baseline: Equatable, Sendable {
    /// Half hours of a day.
    package static let slotsPerDay = 48

    /// Half hours of a week: the most buckets that there are.
    package static let bucketCount = 7 * slotsPerDay

    /// One half hour of the week, by metric.
    package struct Bucket: Equatable, Sendable {
        private var kw = RunningStatistics()
        private var amp = RunningStatistics()
        private var volt = RunningStatistics()
        private var dkwh = RunningStatistics()

        /// A half hour of which nothing is known.
        package init() {}

        /// What is known of one metric.
        package subscript(metric: Metric) -> RunningStatistics {
            get {
                switch metric {
                case .kw: kw
                case .amp: amp
                case .volt: volt
                case .dkwh: dkwh
                }
            }
            set {
                switch metric {
                case .kw: kw = newValue
                case .amp: amp = newValue
                case .volt: volt = newValue
                case .dkwh: dkwh = newValue
                }
            }
        }
    }

    /// A half hour of the week.
    package struct Place: Hashable, Sendable {
        /// Number of the half hour in the week, from Monday 00:00: 0 to 335.
        package let index: Int

        /// The half hour of a number; nil when the week has no such.
        package init?(index: Int) {
            guard (0..<Baseline.bucketCount).contains(index) else { return nil }
            self.index = index
        }

        /// The half hour that a moment (ms since 1970) lies in, by the clocks of a zone.
        package init(ms: Int64, zone: CivilZone) {
            index = CivilTime.halfHourOfWeek(localMs: zone.localMs(atMs: ms))
        }

        /// The half hour so many later, or earlier, in a week without end.
        func advanced(by halfHours: Int) -> Place {
            Place(cyclic: index + halfHours)
        }

        /// The same half hour on Sunday, when offices are as empty as on holidays.
        var onSunday: Place { Place(cyclic: 6 * Baseline.slotsPerDay + slot) }

        private init(cyclic: Int) {
            index = (cyclic % Baseline.bucketCount + Baseline.bucketCount) % Baseline.bucketCount
        }

        /// Weekday, 0 (Monday) to 6.
        package var weekday: Int { index / Baseline.slotsPerDay }

        /// Half hour of the day, 0 to 47.
        package var slot: Int { index % Baseline.slotsPerDay }
    }

    /// The half hours of one weekday, which are stored together.
    package struct Day: Equatable, Sendable {
        /// Time of the newest observation learned, ms since 1970; nil for none.
        package private(set) var throughMs: Int64?
        /// The same of observations from before the floor's first reading.
        package private(set) var pastThroughMs: Int64?
        private var buckets: [Bucket?] = Array(repeating: nil, count: Baseline.slotsPerDay)

        /// A day of which nothing is known up to a moment.
        package init(throughMs: Int64? = nil, pastThroughMs: Int64? = nil) {
            self.throughMs = throughMs
            self.pastThroughMs = pastThroughMs
        }

        /// What is known of a half hour, 0 to 47; nil for nothing. Stored days are put together through it.
        package subscript(slot: Int) -> Bucket? {
            get { buckets[slot] }
            set { buckets[slot] = newValue }
        }

        fileprivate mutating func learn(_ observation: Observation, slot: Int) {
            if let throughMs, observation.timestampMs <= throughMs { return }
            throughMs = observation.timestampMs
            add(observation, slot: slot)
        }

        fileprivate mutating func learn(past observation: Observation, slot: Int) {
            if let pastThroughMs, observation.timestampMs <= pastThroughMs { return }
            pastThroughMs = observation.timestampMs
            add(observation, slot: slot)
        }

        private mutating func add(_ observation: Observation, slot: Int) {
            guard !observation.isHoliday else { return }
            var bucket = buckets[slot] ?? Bucket()
            for metric in Metric.allCases {
                if let value = observation[metric] { bucket[metric].addBounded(value) }
            }
            buckets[slot] = bucket
        }
    }

    /// The time zone that defines weekdays and half hours.
    package let zoneName: String

    /// Time of the first observation learned, ms since 1970; nil for none.
    package private(set) var sinceMs: Int64?

    /// Time of the newest observation learned, ms since 1970; nil for none.
    package private(set) var throughMs: Int64?

    private var days = Array(repeating: Day(), count: 7)

    /// An empty baseline. With `throughMs` it is one that shall not learn again what came up to that moment.
    package init(zoneName: String = CivilZone.utc.name, sinceMs: Int64? = nil, throughMs: Int64? = nil) {
        self.zoneName = zoneName
        self.sinceMs = sinceMs
        self.throughMs = throughMs
    }

    /// What is known of a half hour; nil for nothing.
    package subscript(place: Place) -> Bucket? { days[place.weekday][place.slot] }

    /// A weekday, 0 (Monday) to 6. Stored baselines are put together through it.
    package subscript(weekday weekday: Int) -> Day {
        get { days[weekday] }
        set { days[weekday] = newValue }
    }

    /// The half hours of which something is known, in the order of the week.
    package var places: [Place] {
        (0..<Self.bucketCount).compactMap(Place.init).filter { self[$0] != nil }
    }

    /// Learns one observation; false when it is not newer than what has been learned, and nothing has changed. A day that was stored
    /// when the rest was not yet has learned some already.
    @discardableResult
    package mutating func learn(_ observation: Observation, zone: CivilZone = .utc) -> Bool {
        if let throughMs, observation.timestampMs <= throughMs { return false }
        throughMs = observation.timestampMs
        if sinceMs == nil { sinceMs = observation.timestampMs }
        let place = Place(ms: observation.timestampMs, zone: zone)
        days[place.weekday].learn(observation, slot: place.slot)
        return true
    }

    /// Learns an observation from before the floor's first reading, as a backfill brings them. These have an order of their own: one that is
    /// not newer than the last of them on its weekday is skipped.
    package mutating func learn(past observation: Observation, zone: CivilZone) {
        let place = Place(ms: observation.timestampMs, zone: zone)
        days[place.weekday].learn(past: observation, slot: place.slot)
        guard days[place.weekday].pastThroughMs == observation.timestampMs else { return }
        sinceMs = min(sinceMs ?? .max, observation.timestampMs)
    }
}
