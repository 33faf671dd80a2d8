import Tables

/// A unit that meters report in.
struct MeterUnit: Hashable, Sendable {
    enum Quantity: String, Sendable {
        case energy, power, current, voltage

        /// Whether consumption can be computed from it.
        var isLoad: Bool { self == .energy || self == .power }
        /// The unit of a ``Reading``.
        var baseUnit: MeterUnit { units[0] }
        var units: [MeterUnit] { MeterUnit.all.filter { $0.quantity == self } }
    }

    let symbol: String
    let quantity: Quantity
    /// Values are divided by it. Dividing watts by 1,000 keeps their digits, and multiplying by 0.001 does not.
    let divisor: Double

    static let wattHour = Self("Wh", .energy, 1_000)
    static let watt = Self("W", .power, 1_000)

    private static let all = [
        Self("kWh", .energy, 1), wattHour, Self("MWh", .energy, 0.001), Self("kW", .power, 1), watt,
        Self("MW", .power, 0.001), Self("A", .current, 1), Self("mA", .current, 1_000), Self("V", .voltage, 1),
        Self("kV", .voltage, 0.001),
    ]

    init(_ symbol: String, _ quantity: Quantity, _ divisor: Double) {
        (self.symbol, self.quantity, self.divisor) = (symbol, quantity, divisor)
    }

    /// The unit of a symbol in any case.
    init?(symbol: String) {
        guard let unit = Self.bySymbol[Words.folded(symbol)] else { return nil }
        self = unit
    }

    private static let bySymbol = Dictionary(uniqueKeysWithValues: all.map { ($0.symbol.lowercased(), $0) })
}
