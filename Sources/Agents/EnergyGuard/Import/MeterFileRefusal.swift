import Tables

/// Why a file is not imported, with the options that would decide.
package struct MeterFileRefusal: Error, Equatable, Sendable, CustomStringConvertible {
    /// One way to read the file.
    package struct Choice: Encodable, Equatable, Sendable, CustomStringConvertible {
        /// One of ``MeterFileOptions/names``.
        package var option: String
        /// `true` for an option without a value.
        package var value: String
        /// What the file then says.
        package var meaning: String

        init(_ option: MeterFileOptions.Name, _ value: String, _ meaning: String = "") {
            (self.option, self.value, self.meaning) = (option.rawValue, value, meaning)
        }

        package var description: String { meaning.isEmpty ? flag : "\(flag) (\(meaning))" }

        /// The flag as a shell takes it.
        var flag: String {
            guard value != "true" else { return "--\(option)" }
            let isPlain = value.allSatisfy { $0.isLetter || $0.isNumber || "._-+:/=".contains($0) }
            return "--\(option)\(value.hasPrefix("-") ? "=" : " ")\(isPlain ? value : value.shellQuoted)"
        }
    }

    static let choicesMax = 12
    private static let trialsOfChoiceMax = 3

    package let reason: String
    package let choices: [Choice]
    /// Whether an option is malformed, whatever the file holds.
    package let isUsageError: Bool

    init(_ reason: String, _ choices: [Choice] = [], isUsageError: Bool = false) {
        (self.reason, self.isUsageError) = (reason, isUsageError)
        self.choices = Array(choices.prefix(Self.choicesMax))
    }

    /// Whether the file has a series of readings, of which only the unit, the zone or the meaning of its times is open.
    var asksOnlyForConvention: Bool {
        [MeterFileOptions.Name.unit, .timeZone, .stamps].contains { $0.rawValue == choices.first?.option }
    }

    /// Tries each choice. One that ends in an import names its total, and one that ends in a refusal without choices is dropped.
    func verified(by read: ([Choice]) throws -> MeterFileSummary) throws -> Self {
        let stamps = MeterFileOptions.Name.stamps.rawValue
        // Later questions get their first answer, which the text names unless it leaves the total as it is.
        func totals(after taken: [Choice]) throws -> String {
            do {
                let named = taken.dropFirst().filter { $0.option != stamps }.map(\.flag)
                return try read(taken).totals + (named.isEmpty ? "" : " with \(named.joined(separator: " "))")
            } catch let next as Self where taken.count < Self.trialsOfChoiceMax {
                if let first = next.choices.first, first.option == stamps { return try totals(after: taken + [first]) }
                guard let first = next.choices.first, let text = try? totals(after: taken + [first]) else { throw next }
                return text
            }
        }
        var working: [Choice] = []
        var deadEnd: String?
        for var choice in choices {
            do {
                choice.meaning += (choice.meaning.isEmpty ? "about " : ", about ") + (try totals(after: [choice]))
            } catch let next as Self {
                // No total can be named without the floor, so that is asked for first.
                if next == .withoutFloor { return next }
                guard !next.choices.isEmpty else {
                    deadEnd = deadEnd ?? next.reason
                    continue
                }
            }
            working.append(choice)
        }
        if working.isEmpty, let deadEnd { return Self("\(reason), and no answer helps, because \(deadEnd)") }
        return Self(reason, working)
    }

    /// Takes over the message of a lower layer.
    init(wrapping error: any Error) {
        guard let mismatch = error as? TextEncoding.Mismatch, !mismatch.readings.isEmpty else {
            self = error as? Self ?? Self("\(error)")
            return
        }
        self.init(mismatch.reason, mismatch.readings.map { Choice(.encoding, $0.name, $0.word) })
    }

    static func usage(_ reason: String) -> Self { Self(reason, isUsageError: true) }

    package var description: String {
        choices.isEmpty ? reason : "\(reason): give \(choices.map(\.description).joined(separator: " or "))"
    }
}
