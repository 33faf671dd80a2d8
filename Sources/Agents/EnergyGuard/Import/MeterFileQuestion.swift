import EnergyGuardRules

/// A guess that the file does not prove. The page and a terminal ask it. A script gets the guess, and the question as a warning.
package struct MeterFileQuestion: Encodable, Equatable, Sendable {
    /// What is unknown, and what is assumed, in sentences.
    package let text: String
    /// Each ends the question, and shows its total or its first interval.
    package let choices: [MeterFileRefusal.Choice]

    var warning: String { "\(text) Answer with \(choices.map(\.description).joined(separator: " or "))." }
}

extension Findings {
    mutating func ask(_ text: String, _ choices: [MeterFileRefusal.Choice]) {
        questions.append(MeterFileQuestion(text: text, choices: Array(choices.prefix(MeterFileRefusal.choicesMax))))
    }

    /// A column cannot hold both the energy of each interval and its mean power.
    mutating func askForOneRole(in options: MeterFileOptions) {
        guard let usage = options.column(.usage), let power = options.column(.meanPower),
            ColumnChoice(usage).name == ColumnChoice(power).name
        else { return }
        ask(
            "--usage and --mean-power name the same column. It is taken as the energy of each interval.",
            [.init(.usage, usage, "without --mean-power"), .init(.meanPower, power, "without --usage")])
    }

    /// Is called for a file whose times are local.
    mutating func askForZone(unlessGivenIn options: MeterFileOptions) {
        guard options.isZoneAssumed else { return }
        ask(
            "Neither the file nor energy.time-zone names a time zone such as Europe/Rome, so times are taken as \(options.zone.name).",
            [.init(.timeZone, "UTC", "")])
    }
}
