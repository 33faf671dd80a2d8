/// The ratio of a meter's transformers over time. It is 1 before the first step. The names are stored.
package struct TransformerFactors: Equatable, Sendable, Codable {
    /// A ratio that lasts until the next step.
    package struct Step: Equatable, Sendable, Codable {
        package let factor: Double
        /// In milliseconds since 1970; nil for the beginning of time.
        package let fromMs: Int64?
    }

    /// In the order of time.
    package private(set) var steps: [Step] = []

    /// A step without a date replaces all others.
    mutating func add(_ step: Step) {
        steps = steps.filter { step.fromMs != nil && $0.fromMs != step.fromMs } + [step]
        steps.sort { $0.fromMs ?? .min < $1.fromMs ?? .min }
    }

    /// The ratio at a moment, in milliseconds since 1970.
    package func factor(atMs ms: Int64) -> Double { steps.last { $0.fromMs ?? .min <= ms }?.factor ?? 1 }
}

extension Reading {
    /// The reading with the powers and currents of the transformers' primary side. Registers stay as the meter shows them.
    package func scaled(by factor: Double) -> Reading {
        guard factor != 1 else { return self }
        func primary(_ value: Double?) -> Double? { value.map { rounded($0 * factor, 1e6) } }
        var reading = self
        (reading.kw, reading.amp) = (primary(kw), primary(amp))
        reading.phases = phases.map { Phase(kw: primary($0.kw), amp: primary($0.amp), volt: $0.volt) }
        return reading
    }
}

extension AlertCondition.Judgement {
    /// Patterns are learned in the meter's own scale, so that a new factor is no anomaly. Their findings are reported in the true one.
    func scaled(by factor: Double) -> Self {
        guard factor != 1, case .beyond(var finding) = self else { return self }
        func primary(_ value: Double) -> Double { rounded(value * factor, 1e6) }
        finding.value = primary(finding.value)
        finding.expected = finding.expected.map { primary($0.lowerBound)...primary($0.upperBound) }
        finding.readings = finding.readings?.map { .init(timestampMs: $0.timestampMs, value: primary($0.value)) }
        finding.waste?.scale(by: factor)
        return .beyond(finding)
    }
}
