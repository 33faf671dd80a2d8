package import JSON

/// The limits of a floor, or those in which it differs from the building's default. Nil is no limit, or no difference.
package struct FloorThresholds: Equatable, Sendable {
    /// The longest time that a limit can be told to wait, in minutes: a week.
    package static let minutesMax = 10_080.0

    /// Highest power, kW.
    package var kw: Double?
    /// Lowest power, kW. A negative one limits the export.
    package var kwMin: Double?
    /// Highest current, A.
    package var amp: Double?
    /// Lowest current, A.
    package var ampMin: Double?
    /// Lowest voltage, V.
    package var voltMin: Double?
    /// Highest voltage, V.
    package var voltMax: Double?
    /// Highest increase of the register from one reading to the next, kWh.
    package var dkwh: Double?
    /// How long a value must stay beyond a limit to raise an alert. A limit without an entry counts at once.
    package var minutes: [Limit: Double] = [:]
    /// The limits of single phases.
    package var phases: [PhaseName: [Limit: Double]] = [:]

    /// Creates limits without checking them; see ``Thresholds/problems(limits:)``.
    package init(
        kw: Double? = nil, amp: Double? = nil, voltMin: Double? = nil, voltMax: Double? = nil, dkwh: Double? = nil
    ) {
        (self.kw, self.amp, self.voltMin, self.voltMax, self.dkwh) = (kw, amp, voltMin, voltMax, dkwh)
    }

    /// The limits of a building in which none were set.
    ///
    /// 10 kW is the contracted power of a small office floor, 32 A the usual breaker of its feed; 207 to 253 V is
    /// 230 V ±10 % (EN 50160); 0.2 kWh between two readings is 24 kW over 30 s or 12 kW over a minute.
    package static let building = FloorThresholds(kw: 10, amp: 32, voltMin: 207, voltMax: 253, dkwh: 0.2)

    /// The floor's value of a limit.
    package subscript(limit: Limit) -> Double? {
        get {
            switch limit {
            case .kw: kw
            case .kwMin: kwMin
            case .amp: amp
            case .ampMin: ampMin
            case .voltMin: voltMin
            case .voltMax: voltMax
            case .dkwh: dkwh
            }
        }
        set {
            switch limit {
            case .kw: kw = newValue
            case .kwMin: kwMin = newValue
            case .amp: amp = newValue
            case .ampMin: ampMin = newValue
            case .voltMin: voltMin = newValue
            case .voltMax: voltMax = newValue
            case .dkwh: dkwh = newValue
            }
        }
    }

    /// The limit in force on a phase, or on the total if `phase` is nil.
    func value(of limit: Limit, on phase: PhaseName?) -> Double? {
        guard let phase else { return self[limit] }
        return phases[phase]?[limit] ?? (limit.isPerConductor ? self[limit] : nil)
    }

    /// Returns `base` with every value that these limits have in place of its own.
    package func applied(to base: FloorThresholds) -> FloorThresholds {
        var merged = base
        for limit in Limit.allCases { merged[limit] = self[limit] ?? base[limit] }
        merged.minutes.merge(minutes) { _, own in own }
        merged.phases.merge(phases) { inherited, own in inherited.merging(own) { _, own in own } }
        return merged
    }
}

/// The limits of a building: a default and what single floors differ in.
package struct Thresholds: Equatable, Sendable {
    /// Most floors with limits of their own: the document must fit one value of the store (1 MiB).
    package static let maxOverrides = 5_000

    /// Limits of every floor without an override.
    package var standard: FloorThresholds

    /// Overrides by floor.
    package var perFloor: [Int: FloorThresholds]

    /// Limits of a building.
    package init(standard: FloorThresholds = .building, perFloor: [Int: FloorThresholds] = [:]) {
        self.standard = standard
        self.perFloor = perFloor
    }

    /// The limits in force on `floor`.
    package func effective(floor: Int) -> FloorThresholds {
        perFloor[floor]?.applied(to: standard) ?? standard
    }

    /// Every field that cannot be accepted, the default's first, then floor by floor; empty when all are good.
    package func problems(limits: ReadingLimits = ReadingLimits()) -> [FieldError] {
        var problems = Self.problems(of: standard, merged: standard, path: "default", limits: limits)
        if perFloor.count > Self.maxOverrides {
            problems.append(
                FieldError(
                    field: "per_floor", detail: "at most \(Self.maxOverrides) floors, found \(perFloor.count)"))
        }
        for (floor, own) in perFloor.sorted(by: { $0.key < $1.key }) {
            let path = "per_floor.\(floor)"
            if !limits.floors.contains(floor) {
                let range = "\(limits.floors.lowerBound) to \(limits.floors.upperBound)"
                problems.append(FieldError(field: path, detail: "expected a floor from \(range)"))
            }
            problems += Self.problems(of: own, merged: own.applied(to: standard), path: path, limits: limits)
        }
        return problems
    }

    /// Problems of the fields that `given` has; `merged` is what would be in force.
    private static func problems(
        of given: FloorThresholds, merged: FloorThresholds, path: String, limits: ReadingLimits
    ) -> [FieldError] {
        func field(_ limit: Limit, _ phase: PhaseName?) -> String {
            "\(path).\(phase.map { "phases.\($0.rawValue)." } ?? "")\(limit.rawValue)"
        }
        func value(_ limit: Limit, _ phase: PhaseName?) -> Double? {
            phase.map { given.phases[$0]?[limit] } ?? given[limit]
        }
        let places = [nil] + PhaseName.allCases.map(Optional.some)
        var problems = Limit.allCases.flatMap { limit in
            places.compactMap { phase in
                value(limit, phase).flatMap { problem(of: $0, as: limit, field: field(limit, phase), limits: limits) }
            }
        }
        for (lower, upper) in Limit.pairs {
            for phase in places {
                // The field to blame is one that was given here: the phase's own, or else the floor's.
                let candidates = [(lower, phase), (upper, phase), (lower, nil), (upper, nil)]
                let fields = candidates.filter { value($0, $1) != nil }.map(field)
                guard let first = fields.first, !problems.contains(where: { fields.contains($0.field) }),
                    let least = merged.value(of: lower, on: phase), let most = merged.value(of: upper, on: phase),
                    least >= most
                else { continue }
                let reason = "\(lower.rawValue) \(least) is not below \(upper.rawValue) \(most)"
                problems.append(FieldError(field: first, detail: reason + (phase.map { " on \($0.rawValue)" } ?? "")))
            }
        }
        return problems
            + Limit.allCases.compactMap { limit in
                given.minutes[limit].flatMap {
                    FieldError.ofNumber(
                        $0, in: 0...FloorThresholds.minutesMax, field: "\(path).for_minutes.\(limit.rawValue)",
                        unit: "minutes")
                }
            }
    }

    private static func problem(of value: Double, as limit: Limit, field: String, limits: ReadingLimits)
        -> FieldError?
    {
        let unit = limit.metric.unit
        if let problem = FieldError.ofNumber(value, in: limit.range(within: limits), field: field, unit: unit) {
            return problem
        }
        guard limit.isUpper, value <= 0 else { return nil }
        return FieldError(field: field, detail: "expected more than 0 \(unit), found \(value)")
    }
}
