import Settings

extension Setting where Value == Double {
    /// A number of the gateway's global rate limit, or 0.
    static func limit(_ name: String, from least: Double, unit: String, alias: String, _ documentation: String)
        -> Setting
    {
        let positive = number(.gateway, name, default: nil, in: least...10_000_000, unit: unit, documentation)
        return Setting(
            .gateway, name, type: "number", allowed: "0, or \(positive.definition.allowed)", default: nil, unit: unit,
            aliases: [EnvironmentAlias(alias)], documentation + " 0 turns the limit off."
        ) { text throws(ValueProblem) in
            if Double(text) == 0 { return 0 }
            return try positive.parse(text)
        }
    }
}

extension ResolvedSettings {
    /// Nil without a rate, and if the rate or the burst is 0.
    func globalRateLimit() throws(ConfigurationError) -> (rate: Double, burst: Double)? {
        guard let rate = try optional(GatewaySettings.rate) else { return nil }
        let burst = try optional(GatewaySettings.burst) ?? rate
        return rate > 0 && burst > 0 ? (rate, burst) : nil
    }
}
