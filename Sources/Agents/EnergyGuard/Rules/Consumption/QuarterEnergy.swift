/// The energy used in a quarter of an hour. Every local hour of every time zone begins at a quarter.
package struct QuarterEnergy: Equatable, Sendable {
    /// The length of a quarter.
    package static let lengthMs: Int64 = 900_000

    /// How the register's value at a quarter's start or end is known.
    package enum Border: Sendable {
        /// The samples start or end inside the quarter, so part of its energy is missing.
        case unknown
        /// It is interpolated between samples that are over an hour apart.
        case estimated
        /// A sample lies on the border, or the samples around it are at most an hour apart.
        case measured
    }

    /// The quarter's first moment, in milliseconds since 1970.
    package var startMs: Int64
    /// Never negative.
    package var kwh: Double
    /// The border at `startMs`.
    package var start: Border
    /// The border to the next quarter.
    package var end: Border

    /// Creates a quarter.
    package init(startMs: Int64, kwh: Double, start: Border, end: Border) {
        (self.startMs, self.kwh, self.start, self.end) = (startMs, kwh, start, end)
    }

    /// Whether the samples cover only a part of the quarter.
    package var isPartial: Bool { start == .unknown || end == .unknown }
}
