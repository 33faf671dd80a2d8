import Glibc

/// How many standard deviations a series strays from its time of day in ordinary operation.
///
/// Lifts and kettles stray much further than a normal distribution allows, so a fixed limit would report them every day. The
/// tolerance is twice the second highest daily peak, so that one outlier does not hide the next. Peaks fade as an ``Envelope`` does.
struct OutlierTolerance: Equatable, Sendable {
    /// Logarithms of the deviations: today's peak, and the two highest of earlier days.
    private var today = 0.0
    private var highest = 0.0
    private var second = 0.0

    var deviations: Double { 2 * exp(second) }

    /// Learns how many standard deviations a step lies from similar days, if that is known.
    mutating func learn(deviations: Double?) {
        let fading = 1 - 1 / Envelope.memorySteps
        (highest, second) = (highest * fading, second * fading)
        if let deviations, deviations > 1 { today = max(today, log(deviations)) }
    }

    mutating func endDay() { (today, highest, second) = (0, max(highest, today), max(second, min(highest, today))) }
}

extension OutlierTolerance {
    /// Its numbers, in the order in which they are stored.
    var fields: [Double?] { [today, highest, second] }

    /// Reads ``fields``.
    init(_ fields: inout PackedFields) throws {
        (today, highest, second) = (try fields.nextKnown(), try fields.nextKnown(), try fields.nextKnown())
    }
}
