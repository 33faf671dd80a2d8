/// What people have decided about a building's alerts.
package struct BuildingRules: Equatable, Sendable {
    /// The limits.
    package var thresholds: Thresholds
    /// What nobody wants to hear of for some time.
    package var silences: [Silence]
    /// The days on which the building is closed.
    package var calendar = HolidayCalendar()
    /// The transformer ratios of the floors that have any.
    package var factors: [Int: TransformerFactors] = [:]

    /// Rules with these values.
    package init(thresholds: Thresholds = Thresholds(), silences: [Silence] = []) {
        self.thresholds = thresholds
        self.silences = silences
    }

    /// Whether alerts of this floor and type are silenced at a moment, ms since 1970.
    func isSilenced(piano: Int, type: AlertType, atMs: Int64) -> Bool {
        silences.contains { $0.covers(piano: piano, type: type.rawValue, at: atMs) }
    }
}
