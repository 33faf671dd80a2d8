import EnergyGuardRules

/// The times for which a file has no data of one floor, ascending and in milliseconds since 1970.
struct MissingTimes: Equatable, Sendable {
    private(set) var drawn: [Range<Int64>] = []
    private(set) var exported: [Range<Int64>] = []

    /// Times that meet, or that begin and end in one quarter of an hour, are joined, which bounds the lists.
    mutating func add(_ gap: Range<Int64>, of flow: EnergyFlow) {
        func add(to gaps: inout [Range<Int64>]) {
            guard let last = gaps.last,
                last.upperBound == gap.lowerBound
                    || last.lowerBound / QuarterEnergy.lengthMs == gap.upperBound / QuarterEnergy.lengthMs
            else { return gaps.append(gap) }
            gaps[gaps.count - 1] = last.lowerBound..<gap.upperBound
        }
        if flow == .drawn { add(to: &drawn) } else { add(to: &exported) }
    }

    /// Whether a direction has no data at all in a time.
    func covers(_ time: Range<Int64>, of flow: EnergyFlow) -> Bool {
        let later = (flow == .drawn ? drawn : exported).within(time.upperBound..<Int64.max, by: \.upperBound)
        return later.first.map { $0.lowerBound <= time.lowerBound } ?? false
    }
}
