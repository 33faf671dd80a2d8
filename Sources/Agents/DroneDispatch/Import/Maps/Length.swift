import CSV
import DroneDispatchRules
import JSON
import Tables

/// A radius or a vertical limit as files write it: `450`, `0,45 km`, `400' AGL`, `FL 95`, `GND`, or OpenAIP's object.
struct Length {
    /// Infinite for `UNL`.
    private(set) var value: Double
    /// The metres in one unit; nil if the file names none.
    private(set) var unitM: Double?
    private(set) var reference: AltitudeBand.Reference?
    /// A flight level is a pressure, whose height changes with the weather.
    private(set) var isPressure = false

    private static let unitsM = table([
        "m meter meters metre metres metri": 1.0, "ft feet foot": 0.3048, "fl": 30.48, "nm nmi nautical": 1_852,
        "km kilometer kilometers kilometre kilometres": 1_000, "mi mile miles": 1_609.344,
    ])
    private static let references: [String: AltitudeBand.Reference] = table([
        "agl gnd sfc asfc ground surface": .ground, "amsl msl asl std fl": .seaLevel, "wgs": .ellipsoid,
    ])

    /// Whether a word at the end of a property's name qualifies a length, as in `radius_in_km`.
    static func isQualifier(_ word: String) -> Bool { word == "in" || unitsM[word] != nil || references[word] != nil }

    /// Returns nil for a word that is not a unit.
    static func metres(inUnit name: String) -> Double? { unitsM[name.lowercased()] }

    /// Reads a property. `unit` and `reference` apply where neither its value nor its name has one.
    /// Returns nil for an unknown word, and for a number such as `1.500` whose value depends on the locale.
    init?(_ entry: FeatureProperties.Entry, unit: FeatureProperties.Entry?, reference: FeatureProperties.Entry? = nil) {
        let written = entry.value["value"] ?? entry.value
        guard let (number, words) = Self.split(written) else { return nil }
        value = number
        let own = words + entry.suffixes + Self.words(ofOpenAIP: entry.value)
        guard apply(own), unitM != nil || apply(Words(unit?.text ?? "").list),
            self.reference != nil || apply(Words(reference?.text ?? "").list)
        else { return nil }
    }

    private mutating func apply(_ words: [String]) -> Bool {
        for word in words where word != "84" {
            guard Self.isQualifier(word) else { return false }
            unitM = unitM ?? Self.unitsM[word]
            reference = reference ?? Self.references[word]
            isPressure = isPressure || word == "fl" || word == "std"
        }
        return true
    }

    private static func split(_ written: JSONValue) -> (number: Double, words: [String])? {
        if case .number(let number) = written { return number.double.isFinite ? (number.double, []) : nil }
        guard var text = written.scalarText?.prefix(100).lowercased() else { return nil }
        text = text.replacing("wgs84", with: "wgs")
        guard let first = text.firstIndex(where: { $0.isNumber || $0 == "-" || $0 == "." }),
            let last = text.lastIndex(where: \.isNumber), first <= last
        else {
            let words = Words(text)
            if words.has("unl unlimited unltd") { return (.infinity, []) }
            return words.has("gnd sfc ground surface") ? (0, words.list) : nil
        }
        guard let number = NumberText(String(text[first...last])), let value = number.value(.point),
            value == number.value(.comma)
        else { return nil }
        return (value, Words(text[..<first] + " " + text[last...].dropFirst().replacing("'", with: " ft ")).list)
    }

    /// OpenAIP numbers its units and references. Other publishers use the same object with names.
    private static func words(ofOpenAIP object: JSONValue) -> [String] {
        let unit = object["unit"]?.scalarText.map { ["0": "m", "1": "ft", "6": "fl"][$0] ?? $0 }
        let datum = (object["referenceDatum"] ?? object["reference"])?.scalarText
        let reference = datum.map { ["0": "gnd", "1": "msl", "2": "std"][$0] ?? $0 }
        return Words("\(unit ?? "") \(reference ?? "")").list
    }

    private static func table<Value>(_ lists: KeyValuePairs<String, Value>) -> [String: Value] {
        Dictionary(
            uniqueKeysWithValues: lists.flatMap { list, value in list.split(separator: " ").map { (String($0), value) }
            })
    }
}
