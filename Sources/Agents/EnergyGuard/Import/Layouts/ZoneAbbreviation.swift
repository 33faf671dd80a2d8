import ApplicationKit
import EnergyGuardRules
import Wire

/// The European zones as headers abbreviate them, as in `MTU (CET/CEST)`.
enum ZoneAbbreviation {
    private static let regions: [(standard: Substring, summer: Substring, zone: String)] = [
        ("CET", "CEST", "Europe/Brussels"), ("MEZ", "MESZ", "Europe/Berlin"), ("EET", "EEST", "Europe/Helsinki"),
        ("WET", "WEST", "Europe/Lisbon"), ("GMT", "BST", "Europe/London"),
    ]
    /// 2020-01-01, when all of them had standard time.
    private static let winterMs: Int64 = 1_577_836_800_000

    /// `CET` alone is written for clocks with and without summer time, so the `given` zone stands if its standard time agrees.
    /// Returns nil where an offset from UTC in the text is more precise.
    static func zone(in text: String, given: CivilZone) -> CivilZone? {
        let words = Set(text.split { !$0.isLetter })
        guard let region = regions.first(where: { words.contains($0.standard) }),
            let zone = try? ZoneFile.zone(named: region.zone)
        else { return nil }
        if words.contains(region.summer) { return zone }
        guard words.isDisjoint(with: ["UTC", "GMT"]) else { return nil }
        return given.offsetSeconds(atMs: winterMs) == zone.offsetSeconds(atMs: winterMs) ? given : zone
    }
}
