import Tables

/// Why a file is not imported, with the options that would decide.
package struct MeterFileRefusal: Error, Encodable, Equatable, Sendable, CustomStringConvertible {
    /// One way to read the file.
    package struct Choice: Encodable, Equatable, Sendable, CustomStringConvertible {
        private enum CodingKeys: CodingKey {
            case option, value, meaning
        }

        /// One of ``MeterFileOptions/names``.
        package var option: String
        /// `true` for an option without a value.
        package var value: String
        /// What the file then says.
        package var meaning: String
        /// Set if the meaning is to be the choice's energy.
        private(set) var total: Total?

        init(_ option: MeterFileOptions.Name, _ value: String, total: Total) {
            (self.option, self.value, meaning, self.total) = (option.rawValue, value, "", total)
        }

        init(_ option: MeterFileOptions.Name, _ value: String = "true", _ meaning: String) {
            (self.option, self.value, self.meaning) = (option.rawValue, value, meaning)
        }

        package var description: String { meaning.isEmpty ? flag : "\(flag) (\(meaning))" }

        /// The flag as a shell takes it.
        var flag: String {
            guard value != "true" else { return "--\(option)" }
            let isPlain = value.allSatisfy { $0.isLetter || $0.isNumber || "._-+:/=".contains($0) }
            let word =
                isPlain
                ? value
                : value.shellQuoted
            return "--\(option)\(value.hasPrefix("-") ? "=" : " ")\(word)"
        }
    }

    private enum CodingKeys: CodingKey {
        case reason, choices
    }

    static let choicesMax = 12

    package let reason: String
    package let choices: [Choice]
    /// Whether an option is malformed, whatever the file holds.
    package var isUsageError = false

    init(_ reason: String, _ choices: [Choice] = []) {
        self.reason = reason
        self.choices = Array(choices.prefix(Self.choicesMax))
    }

    /// Tries each choice, and drops those that end in a refusal without further choices. Where the others give different energy,
    /// each names its own.
    func verified(by read: (Choice) throws -> MeterFileSummary) throws -> Self {
        var working: [(choice: Choice, result: String?)] = []
        var deadEnd: String?
        for choice in choices {
            do {
                let summary = try read(choice)
                working.append((choice.total == nil ? choice : choice.showing(kwh: summary.kwh), summary.totals))
            } catch let next as Self {
                // A choice that replaces a flag contradicts that flag here.
                if !next.choices.isEmpty || next.isUsageError || next.reason == reason && choice.option != "select" {
                    working.append((choice, nil))
                } else {
                    deadEnd = deadEnd ?? next.reason
                }
            }
        }
        if working.isEmpty, let deadEnd { return Self("\(reason), and no answer helps, because \(deadEnd)") }
        let differ = Set(working.compactMap(\.result)).count > 1
        return Self(
            reason,
            working.map { choice, result in
                var choice = choice
                if differ, choice.meaning.isEmpty { choice.meaning = result ?? "" }
                return choice
            })
    }

    /// Takes over the message of a lower layer.
    init(wrapping error: any Error) { self = error as? Self ?? Self("\(error)") }

    static func usage(_ reason: String) -> Self {
        var refusal = Self(reason)
        refusal.isUsageError = true
        return refusal
    }

    package var description: String {
        choices.isEmpty ? reason : "\(reason): give \(choices.map(\.description).joined(separator: " or "))"
    }
}
