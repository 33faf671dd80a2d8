/// Small helpers for text.
package enum Text {
    /// Without white space at both ends.
    package static func trimmed(_ text: some StringProtocol) -> String {
        var part = Substring(text)
        while let first = part.first, first.isWhitespace { part.removeFirst() }
        while let last = part.last, last.isWhitespace { part.removeLast() }
        return String(part)
    }

    /// Filled up with spaces to a width, in characters.
    package static func padded(_ text: String, _ width: Int, right: Bool = false) -> String {
        let space = String(repeating: " ", count: max(0, width - text.count))
        return right ? space + text : text + space
    }

    /// A number with a fixed count of digits behind the point.
    package static func fixed(_ number: Double, digits: Int) -> String {
        guard number.isFinite else { return "-" }
        var scale: Double = 1
        for _ in 0..<digits { scale *= 10 }
        let scaled = (abs(number) * scale).rounded()
        guard scaled < 9e18 else { return String(number) }
        let whole = UInt64(scaled)
        let sign = number < 0 && whole > 0 ? "-" : ""
        guard digits > 0 else { return sign + String(whole) }
        let fraction = String(whole % UInt64(scale))
        return sign + String(whole / UInt64(scale)) + "." + String(repeating: "0", count: digits - fraction.count)
            + fraction
    }

    /// A time as a person would say it, in the two largest units: 45s, 2m30s, 1h20m, 3d4h.
    package static func duration(ms: UInt64) -> String {
        let seconds = (ms + 500) / 1_000
        switch seconds {
        case ..<60: return "\(seconds)s"
        case ..<3_600: return "\(seconds / 60)m" + (seconds % 60 == 0 ? "" : "\(seconds % 60)s")
        case ..<86_400: return "\(seconds / 3_600)h" + (seconds / 60 % 60 == 0 ? "" : "\(seconds / 60 % 60)m")
        default: return "\(seconds / 86_400)d" + (seconds / 3_600 % 24 == 0 ? "" : "\(seconds / 3_600 % 24)h")
        }
    }

    /// A short time with the digits that matter: 0.21 ms, 14.2 ms, 1250 ms.
    package static func time(ms: Double) -> String { fixed(ms, digits: ms < 10 ? 2 : ms < 100 ? 1 : 0) + " ms" }

    /// A number with its noun: 1 write, 2,000 writes. `plural` replaces the noun with an s.
    package static func counted(_ number: UInt64, _ noun: String, plural: String? = nil) -> String {
        "\(grouped(Double(number))) \(number == 1 ? noun : plural ?? "\(noun)s")"
    }

    /// A size as a person would say it: 512 B, 45.3 MiB.
    package static func size(bytes: UInt64) -> String {
        var size = Double(bytes)
        var unit = 0
        let units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"]
        while size >= 1_024, unit < units.count - 1 {
            size /= 1_024
            unit += 1
        }
        return "\(fixed(size, digits: unit == 0 ? 0 : 1)) \(units[unit])"
    }

    /// A value for a table; `?` when it is not known, which is not the same as none.
    package static func known<Value>(_ value: Value?, _ text: (Value) -> String = { "\($0)" }) -> String {
        value.map(text) ?? "?"
    }

    /// A whole number with its thousands apart.
    package static func grouped(_ number: Double) -> String {
        let digits = Array(fixed(number, digits: 0))
        var text = ""
        for (index, digit) in digits.enumerated() {
            if index > 0, (digits.count - index) % 3 == 0, digits[index - 1] != "-" { text += "," }
            text.append(digit)
        }
        return text
    }
}
