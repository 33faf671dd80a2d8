import Wire

/// Random draws that are the same to the last bit on every machine.
///
/// They need logarithms and powers, which differ in their last bits from one C library to the next. So these are worked
/// out here with `+ − × ÷ √` alone, whose results IEEE 754 lays down.
struct Draws {
    private var generator: SplitMix64

    init(seed: UInt64) { generator = SplitMix64(seed: seed) }

    /// Evenly between 0 and 1, without 1.
    mutating func share() -> Double { Double(generator.next() >> 11) / Double(1 << 53) }

    /// Evenly within a range.
    mutating func value(in range: ClosedRange<Double>) -> Double {
        range.lowerBound + share() * (range.upperBound - range.lowerBound)
    }

    /// A time between events that know nothing of each other.
    mutating func exponential(mean: Double) -> Double { -mean * Exact.logarithm(1 - share()) }

    /// A direction: a point on the circle of radius 1 (Marsaglia 1972).
    mutating func direction() -> (x: Double, y: Double) {
        while true {
            let (x, y) = (value(in: -1...1), value(in: -1...1))
            let square = x * x + y * y
            if square > 0, square < 1 { return (x / square.squareRoot(), y / square.squareRoot()) }
        }
    }

    /// From the standard normal distribution (the polar method, Marsaglia and Bray 1964).
    mutating func normal() -> Double {
        while true {
            let (x, y) = (value(in: -1...1), value(in: -1...1))
            let square = x * x + y * y
            if square > 0, square < 1 { return x * (-2 * Exact.logarithm(square) / square).squareRoot() }
        }
    }

    /// Half of the draws lie below `median`, and the larger the `spread`, the heavier the tail above.
    mutating func logNormal(median: Double, spread: Double) -> Double {
        median * Exact.exponential(spread * normal())
    }

    /// How busy a range of time is against the mean: a gamma distribution of mean 1 and variance 1 / `shape`.
    mutating func busyness(shape: Int) -> Double {
        (0..<shape).reduce(0) { sum, _ in sum + exponential(mean: 1) } / Double(shape)
    }

    /// An index, each as likely as its weight says.
    mutating func index(weights: [Double]) -> Int {
        var left = share() * weights.reduce(0, +)
        for (index, weight) in weights.enumerated() {
            left -= weight
            if left < 0 { return index }
        }
        return weights.count - 1
    }
}

/// Functions worked out with `+ − × ÷` alone.
enum Exact {
    private static let ln2 = 0.693147180559945309

    /// The natural logarithm of a number above zero.
    static func logarithm(_ number: Double) -> Double {
        // number = part · 2^power, with a part near 1, for which the series of artanh ends soon.
        var (part, power) = (number.significand, Double(number.exponent))
        if part > 1.4142135623730951 { (part, power) = (part / 2, power + 1) }
        let base = (part - 1) / (part + 1)
        var (term, sum) = (base, 0.0)
        for divisor in stride(from: 1.0, through: 31, by: 2) {
            sum += term / divisor
            term *= base * base
        }
        return 2 * sum + power * ln2
    }

    /// e to the power of a number.
    static func exponential(_ number: Double) -> Double {
        let power = (number / ln2).rounded()
        let rest = number - power * ln2
        var (term, sum) = (1.0, 1.0)
        for divisor in stride(from: 1.0, through: 18, by: 1) {
            term *= rest / divisor
            sum += term
        }
        return Double(sign: .plus, exponent: Int(power), significand: sum)
    }

    /// A number above zero to any power.
    static func power(_ number: Double, _ exponent: Double) -> Double { exponential(exponent * logarithm(number)) }
}

/// Writes a number with a fixed count of decimals.
func decimals(_ number: Double, _ count: Int) -> String {
    let scale = (0..<count).reduce(1) { scale, _ in scale * 10 }
    let scaled = Int((number * Double(scale)).rounded())
    let (whole, fraction) = (scaled.magnitude / UInt(scale), String(scaled.magnitude % UInt(scale)))
    let sign = scaled < 0 ? "-" : ""
    guard count > 0 else { return "\(sign)\(whole)" }
    return "\(sign)\(whole).\(String(repeating: "0", count: count - fraction.count))\(fraction)"
}
