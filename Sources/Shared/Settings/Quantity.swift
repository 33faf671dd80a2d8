/// Text of durations, sizes and numbers as people write them, and back.
package enum Quantity {
    private static let durations: [(suffix: String, ms: UInt64)] = [
        ("d", 86_400_000), ("h", 3_600_000), ("m", 60_000), ("s", 1_000), ("ms", 1),
    ]
    private static let sizes: [(suffix: String, bytes: Int)] = [
        ("GiB", 1 << 30), ("MiB", 1 << 20), ("KiB", 1 << 10), ("B", 1),
    ]

    /// Milliseconds of a text like `250ms` or `1.5h`; a bare number is in `unit`. Nil when it is none.
    package static func durationMs(_ text: String, unit: String) -> UInt64? {
        let digits = text.prefix { $0.isNumber || $0 == "." }
        let suffix = digits.count == text.count ? Substring(unit) : text.dropFirst(digits.count)
        guard let scale = durations.first(where: { $0.suffix == suffix }), let number = Double(digits) else {
            return nil
        }
        let ms = number * Double(scale.ms)
        // Ten thousand years: far above every range, far below where the conversion would trap.
        guard ms.isFinite, ms >= 0, ms < 3.2e14 else { return nil }
        return UInt64(ms.rounded())
    }

    /// A duration in the largest unit that gives a whole number.
    package static func durationText(_ ms: UInt64) -> String {
        guard ms > 0, let scale = durations.first(where: { ms % $0.ms == 0 }) else { return "0s" }
        return "\(ms / scale.ms)\(scale.suffix)"
    }

    /// Bytes of a text like `64MiB` or `65536`. Nil when it is none.
    package static func bytes(_ text: String) -> Int? {
        let digits = text.prefix { $0.isNumber }
        let suffix = digits.count == text.count ? "B" : text.dropFirst(digits.count)
        guard let scale = sizes.first(where: { $0.suffix == suffix }), let number = Int(digits) else { return nil }
        let (bytes, isTooLarge) = number.multipliedReportingOverflow(by: scale.bytes)
        return isTooLarge ? nil : bytes
    }

    /// A size in the largest unit that gives a whole number.
    package static func bytesText(_ bytes: Int) -> String {
        guard bytes > 0, let scale = sizes.first(where: { bytes % $0.bytes == 0 }) else { return "0" }
        return scale.bytes == 1 ? String(bytes) : "\(bytes / scale.bytes)\(scale.suffix)"
    }

    /// A number without a needless fraction.
    package static func numberText(_ number: Double) -> String {
        number == number.rounded() && abs(number) < 1e15 ? String(Int64(number)) : String(number)
    }
}
