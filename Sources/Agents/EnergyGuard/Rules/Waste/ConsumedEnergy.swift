/// Computes what the loads behind each meter consumed, in which waste is sought.
///
/// A meter with solar panels behind it draws more under clouds, so its consumption is its import, plus the generation that it
/// did not export. Where that is unknown, only its dark hours count. The caller passes the nodes of a walk in reverse, as for
/// ``BuildingReport``.
package struct ConsumedEnergy: Sendable {
    private struct Generation {
        /// Nil without a generator.
        var output: LoadProfile?
        /// False if a meter was not read, or exports the energy of a generator that has no meter.
        var isComplete = true
        var exports = false

        mutating func add(_ other: Generation) {
            if let more = other.output {
                output = output ?? LoadProfile()
                output?.add(more)
            }
            isComplete = isComplete && other.isComplete
            exports = exports || other.exports
        }
    }

    private let range: Range<Int64>
    private let zone: CivilZone
    /// By depth, the generation of the nodes whose parent has not been added yet.
    private var sums: [Int: Generation] = [:]

    /// Quarters outside `range` are ignored.
    package init(in range: Range<Int64>, zone: CivilZone) {
        self.range = range
        self.zone = zone
    }

    /// Adds the next node, and returns its consumption in ascending quarters. `quarters` is nil for a sum, and for an unread meter.
    package mutating func add(_ visit: MeterTree.Visit, quarters: MeterQuarters?) -> [QuarterEnergy] {
        let below = sums.removeValue(forKey: visit.depth + 1)
        var own = below ?? Generation()
        defer { sums[visit.depth, default: Generation()].add(own) }
        guard let floor = visit.node.floor else { return [] }
        guard let quarters else {
            own.isComplete = false
            return []
        }
        let meter = LoadProfile(floor: floor, quarters, isReversed: visit.isReversed, in: range)
        own.exports = own.exports || meter.exported.contains { $0.kwh > 0 }
        guard own.exports || own.output != nil || visit.isReversed else { return meter.drawn }
        let dark = meter.drawn.filter { OffHours.isDark(hour: HourlyLoads.hour(atMs: $0.startMs, zone: zone)) }
        if visit.isGenerator(isLeaf: below == nil, profiles: [meter]) {
            own = Generation(output: meter.output, exports: true)
            return dark
        }
        if own.output == nil { own.isComplete = false }
        guard own.isComplete, let output = own.output, let consumed = meter.consumption(with: output) else {
            return dark
        }
        // Many inverters report nothing at night.
        return consumed.filter { $0.isResolved(byGapMs: BaseLoadWatch.resolvingGapMs) }.completed(by: dark)
    }
}
