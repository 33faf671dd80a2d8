import CommandKit

/// Lets a person at a terminal answer the questions about a file.
enum ImportDialogue {
    /// Returns the choice with the typed number, or the typed text as the value of the first choice's option. Nil for no answer.
    static func ask(_ text: String, _ choices: [MeterFileRefusal.Choice]) -> MeterFileRefusal.Choice? {
        guard var own = choices.first else { return nil }
        let takesText = choices.allSatisfy { $0.option == own.option && $0.value != "true" }
        Console.error(text)
        for (index, choice) in choices.enumerated() { Console.error("  \(index + 1)  \(choice)") }
        while true {
            let other = takesText ? ", another value for --\(own.option)," : ","
            Console.errorBytes(Array("Type a number\(other) or nothing to stop: ".utf8))
            let answer = (readLine() ?? "").split(separator: " ").joined(separator: " ")
            if answer.isEmpty { return nil }
            if let number = Int(answer), (1...choices.count).contains(number) { return choices[number - 1] }
            guard takesText, Int(answer) == nil else { continue }
            (own.value, own.meaning) = (answer, "")
            return own
        }
    }
}
