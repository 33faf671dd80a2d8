import DroneDispatchRules
import JSON
import Tables

/// Translates the class, name and limits of an OpenAir airspace into the properties that all formats share.
enum OpenAirProperties {
    /// The records that an airspace has at most once.
    static let names = ["AC": "class", "AY": "type", "AN": "name", "AI": "id", "AL": "lower", "AH": "upper"]

    private static let heightWords = ["ALT": "MSL", "F": "FT", "AGND": "AGL", "UNLIM": "UNL"]
    /// A lower ceiling above the ground could open the cruise altitude if its publisher meant metres.
    private static let bareCeilingMinFt = 1_000.0
    private static let informationTypes: Set<String> = ["FIR", "UIR", "FIS", "FIS_SECTOR"]
    private static let restrictiveClasses: Set<String> = ["P", "R", "Q", "GP", "CTR"]
    private static let openClasses: Set<String> = ["E", "F", "G"]
    /// A smaller airspace with FIR in its name is not the region itself.
    private static let regionSizeMinM = 100_000.0

    /// - Parameter outline: nil for an airspace that may hold the records of the next one too.
    static func properties(of records: [OpenAirReader.Record], outline: [GeoPoint]?) -> FeatureProperties {
        let written = records.map { _, code, value in
            (names[code] ?? code, code == "AL" || code == "AH" ? height(value) : value)
        }
        // Feet and sea level are the format's defaults, and the lowest reading of a floor.
        let defaults = [("lower_unit", "ft"), ("lower_reference", "msl"), ("upper_reference", "msl")]
        var properties = FeatureProperties(texts: written + defaults)
        if let ceiling = properties[.upper].flatMap({ Length($0, unit: nil) }),
            ceiling.reference != .ground || ceiling.value >= bareCeilingMinFt
        {
            properties.add("upper_unit", .string("ft"))
        }
        if let outline, isInformationRegion(records, outline: outline) {
            properties.add("restriction", .string("NO_RESTRICTION"))
        } else {
            properties.add("kind", .string("no_fly"))
        }
        return properties
    }

    private static func height(_ written: String) -> String {
        let text = written.uppercased()
        let end = text.lastIndex(where: \.isNumber).map(text.index(after:)) ?? text.startIndex
        let words = text[end...].split(separator: " ").map { heightWords[String($0)] ?? String($0) }
        return ([String(text[..<end])] + words).joined(separator: " ")
    }

    private static func isInformationRegion(_ records: [OpenAirReader.Record], outline: [GeoPoint]) -> Bool {
        func value(_ code: String) -> String? { records.first { $0.code == code }?.value.uppercased() }
        let airspaceClass = value("AC") ?? ""
        guard !restrictiveClasses.contains(airspaceClass) else { return false }
        if let type = value("AY") { return informationTypes.contains(type) }
        if informationTypes.contains(airspaceClass) { return true }
        // The original format has no type, so the region is known by a name such as `FIR EHAA`.
        let words = value("AN")?.split(separator: " ") ?? []
        guard openClasses.contains(airspaceClass), words.count == 2, words.contains("FIR"),
            let box = GeoBounds(enclosing: outline)
        else { return false }
        return min(box.widthM, box.heightM) >= regionSizeMinM
    }
}
