import Wire

/// The direction in which energy passes a meter. Each has a register of its own.
package enum EnergyFlow: Sendable {
    case drawn
    case exported

    /// The other direction.
    package var opposite: Self { self == .drawn ? .exported : .drawn }
}

/// Everything of a meter's readings that consumption is computed from.
package struct MeterSamples: Equatable, Sendable, Codable {
    /// The register of energy drawn from the grid.
    package var drawn: RegisterSamples
    /// The register of energy fed into the grid.
    package var exported: RegisterSamples
    /// The power of readings that have no register of drawn energy.
    package var power: PowerSamples

    /// Creates a collection; a kind that is nil has no samples.
    package init(drawn: RegisterSamples? = nil, exported: RegisterSamples? = nil, power: PowerSamples? = nil) {
        self.drawn = drawn ?? RegisterSamples()
        self.exported = exported ?? RegisterSamples()
        self.power = power ?? PowerSamples()
    }

    /// Merges collections, given in any order.
    package init(merging parts: [MeterSamples]) {
        drawn = RegisterSamples(parts.flatMap(\.drawn.samples))
        exported = RegisterSamples(parts.flatMap(\.exported.samples))
        power = PowerSamples(parts.flatMap(\.power.samples))
    }

    /// The register of one direction.
    package subscript(flow: EnergyFlow) -> RegisterSamples { flow == .drawn ? drawn : exported }

    /// The number of samples of all kinds.
    package var count: Int { drawn.samples.count + exported.samples.count + power.samples.count }

    /// The times of the first and the last sample, in milliseconds since 1970; nil without samples.
    package var span: ClosedRange<Int64>? {
        let registers = [drawn.samples.first, drawn.samples.last, exported.samples.first, exported.samples.last]
        return ClosedRange(
            enclosing: registers.map { $0?.atMs } + [power.samples.first?.atMs, power.samples.last?.atMs])
    }

    /// Adds a reading that counts at `atMs`. A register that shows an error code adds nothing.
    package mutating func insert(_ reading: Reading, atMs: Int64) {
        let kw = reading.kw ?? 0
        if let kwh = reading.registerKwh { drawn.insert(.init(atMs: atMs, kwh: kwh, kw: max(0, kw))) }
        if let kwh = reading.exportedKwh { exported.insert(.init(atMs: atMs, kwh: kwh, kw: max(0, -kw))) }
        if reading.kwh == nil, reading.kw != nil { power.insert(.init(atMs: atMs, kw: kw)) }
    }

    /// Drops the samples that `other` has.
    package mutating func subtract(_ other: Self) {
        drawn.subtract(other.drawn)
        exported.subtract(other.exported)
        power = PowerSamples(Set(power.samples).subtracting(other.power.samples))
    }

    /// Divides the samples by day (UTC), counted from 1970.
    package var days: [Int64: MeterSamples] {
        var days: [Int64: MeterSamples] = [:]
        func day(_ atMs: Int64) -> Int64 { CivilTime.floorDivide(atMs, CivilTime.dayMs) }
        for sample in drawn.samples { days[day(sample.atMs), default: Self()].drawn.insert(sample) }
        for sample in exported.samples { days[day(sample.atMs), default: Self()].exported.insert(sample) }
        for sample in power.samples { days[day(sample.atMs), default: Self()].power.insert(sample) }
        return days
    }
}

extension ClosedRange<Int64> {
    /// The smallest range that contains all known values; nil if none is known.
    package init?(enclosing values: [Int64?]) {
        let known = values.compactMap(\.self)
        guard let first = known.min(), let last = known.max() else { return nil }
        self = first...last
    }

    /// The smallest range that contains all known ranges; nil if none is known.
    package init?(enclosing ranges: [ClosedRange<Int64>?]) {
        self.init(enclosing: ranges.flatMap { [$0?.lowerBound, $0?.upperBound] })
    }
}
