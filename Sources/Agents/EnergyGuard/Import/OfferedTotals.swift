/// The total beside a choice is that of an import, so nothing estimates it.
extension MeterFileRefusal.Choice {
    /// Where the total of a choice comes from.
    enum Total: Equatable, Sendable {
        /// The choice multiplies every value of the present reading by this factor.
        case scaled(Double)
        /// The file is read again with the choice.
        case read
    }

    func showing(kwh: Double) -> Self {
        var choice = self
        choice.meaning = "about \(kwh.thousandths) kWh"
        return choice
    }
}

extension MeterFileSummary {
    /// The drawn energy of all floors.
    var kwh: Double { floors.map(\.kwh).reduce(0, +) }

    /// How often `showTotals` would read the file.
    var trialCount: Int { questions.flatMap(\.choices).count { total(of: $0) == .read } }

    /// A value that is skipped as too large may count in a smaller unit.
    private func total(of choice: MeterFileRefusal.Choice) -> MeterFileRefusal.Choice.Total? {
        choice.total.map { skipped == 0 || $0 == .scaled(1) ? $0 : .read }
    }

    /// Gives the questions' choices their totals. `read` returns nil where it does not try a choice, which then shows none.
    mutating func showTotals(by read: (MeterFileRefusal.Choice) throws -> MeterFileSummary?) throws {
        func priced(_ choice: MeterFileRefusal.Choice) throws -> MeterFileRefusal.Choice {
            switch total(of: choice) {
            case nil: return choice
            case .scaled(let factor): return choice.showing(kwh: kwh * factor)
            case .read:
                do { return try read(choice).map { choice.showing(kwh: $0.kwh) } ?? choice } catch is MeterFileRefusal {
                    return choice
                }
            }
        }
        let answered = try questions.map { MeterFileQuestion(text: $0.text, choices: try $0.choices.map(priced)) }
        warnings.replaceSubrange(questions.indices, with: answered.map(\.warning))
        questions = answered
    }
}
