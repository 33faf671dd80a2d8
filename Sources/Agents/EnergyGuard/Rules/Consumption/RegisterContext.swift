/// Decides how many days on one side of a range are read in order to tell a register's faults from consumption.
package struct RegisterContext: Sendable {
    /// Days with a moving register: a wrong register may return within a week.
    private static let movingDays = 8
    /// The same including days on which it stood still.
    private static let daysMax = 400

    private var days = 0
    private var values: Set<Double> = []

    package init() {}

    /// Whether a further day could still change the result within the range.
    package var needsMore: Bool { values.count <= Self.movingDays && days < Self.daysMax }

    /// Counts a day outside the range. One without a register has no fault to explain, and counts like one on which it has moved.
    package mutating func add(day: MeterSamples) {
        days += 1
        values.insert(day.drawn.samples.last?.kwh ?? -Double(days))
    }
}
