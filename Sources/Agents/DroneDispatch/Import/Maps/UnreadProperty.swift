import JSON
import Tables

/// A property without a known meaning that looks like a limit of its area, by its name or by its value.
struct UnreadProperty {
    private static let lengths: Words.Vocabulary = """
        *radius* radie *buffer* *puffer* dist distan* *abstand* *afstand* *avstand* raio straal sade promien polomer umkreis range reach diam*
        """
    private static let heights: Words.Vocabulary = """
        alt altitud* altura altezza *height* *ceil* *floor* lower* upper* bottom top base ele elev* vertical* *hohe* *hoehe* \
        *hoogte* *hojde* *hoyde* *korkeus* hauteur plafond plancher quota *untergrenze *obergrenze agl amsl msl
        """
    private static let times: Words.Vocabulary = """
        *time* date* *datum* hour* valid* start* end begin* until expir* effective period* schedule* season* *zeit* horaire* orari*
        """
    /// The size of the thing itself, which is not a distance to keep from it.
    private static let sizes: Words.Vocabulary = "len leng* perimeter area width"
    /// These have numbers of ten digits that are not times.
    private static let identifiers: Words.Vocabulary = "*id *ids ref node* way* *phone* tel fax area"
    /// A longer text is prose, in which a length may mean anything.
    private static let valueCharactersMax = 40

    let key: String
    /// The length in metres, if it may be a radius.
    private(set) var radiusM: Double?
    private let kind: String
    private let meanings: String

    var note: String {
        "\(key) looks like a \(kind) and is not read: map it with --property '\(key)=MEANING' (\(meanings) or ignore)"
    }

    static func all(in properties: FeatureProperties) -> [UnreadProperty] {
        let unread = properties.entries.filter { $0.field == nil || $0.field == .unclearAltitude }.flatMap(\.leaves)
        // In a property of another name, `NM` and `MI` are more often regions than units.
        let units =
            [properties.text(.unit), properties.text(.radiusUnit)]
            + unread.map(\.text).filter { $0?.lowercased() == "km" }
        let bareUnitM = units.compactMap { $0.flatMap(Length.metres(inUnit:)) }.reduce(1, max)
        return unread.compactMap { UnreadProperty($0, bareUnitM: bareUnitM) }
    }

    /// `bareUnitM` is the largest unit that a number without one may have.
    private init?(_ entry: FeatureProperties.Entry, bareUnitM: Double) {
        let text = String(((entry.value["value"] ?? entry.value).scalarText ?? entry.text ?? "").prefix(300))
        let hasTime = Self.hasTime(entry.value, countsSeconds: !Words(entry.key).has(Self.identifiers))
        guard hasTime || text.contains(where: \.isNumber) else { return nil }
        key = String(entry.key.prefix(80))
        let name = Words(entry.key)
        let suffixes = name.list.dropFirst().suffix(1).filter(Length.isQualifier)
        let whole = Length(FeatureProperties.Entry(key: key, value: entry.value, suffixes: suffixes), unit: nil)
        let namesLength = name.has(Self.lengths)
        let isTime = name.has(Self.times) || hasTime
        let length = whole ?? Self.length(within: text, suffixes: suffixes, needsUnit: !namesLength || isTime)
        if name.has(Self.heights) || length?.reference != nil {
            (kind, meanings) = ("height", "lower, upper")
        } else if length?.unitM != nil || (length != nil && namesLength) {
            (kind, meanings) = ("length", "radius, radius_km")
            if let length, namesLength || !name.has(Self.sizes), text.count <= Self.valueCharactersMax {
                radiusM = length.value * (length.unitM ?? bareUnitM)
            }
        } else if isTime {
            (kind, meanings) = ("time", "start, end")
        } else {
            return nil
        }
    }

    /// The largest length in a text. `1.500 m` and `1-3 km` count with their larger reading.
    private static func length(within text: String, suffixes: [String], needsUnit: Bool) -> Length? {
        let words = text.split { $0.isWhitespace || "()=:;".contains($0) }.flatMap { word -> [Substring] in
            word.first?.isNumber == true ? word.split { "-–".contains($0) } : [word]
        }
        func read(_ candidate: String) -> Length? {
            Length(FeatureProperties.Entry(key: "", value: .string(candidate), suffixes: suffixes), unit: nil)
        }
        func metres(_ length: Length) -> Double { length.value * (length.unitM ?? 1) }
        let found = words.indices.filter { words[$0].first?.isNumber == true }.compactMap { index in
            // The longest form is `2 000 m`.
            let phrases = [3, 2, 1].map { words[index...].prefix($0).joined(separator: " ") }
            return phrases.compactMap { read($0) ?? read($0.filter { !".,".contains($0) }) }.first
        }
        return found.filter { !needsUnit || $0.unitM != nil }.max { metres($0) < metres($1) }
    }

    /// Whether a value has a date, a time of day or a Unix time, at any depth.
    private static func hasTime(_ value: JSONValue, countsSeconds: Bool) -> Bool {
        switch value {
        case .array(let elements): return elements.contains { hasTime($0, countsSeconds: countsSeconds) }
        case .object(let object): return object.members.contains { hasTime($0.value, countsSeconds: countsSeconds) }
        default:
            let text = String(value.scalarText?.prefix(300) ?? "")
            let numbers = text.split { !$0.isNumber && !$0.isLetter && !".+".contains($0) }.compactMap { Double($0) }
            return hasDate(text)
                || numbers.contains { (1e12..<2e12).contains($0) || countsSeconds && (1e9..<2e9).contains($0) }
        }
    }

    private static func hasDate(_ text: String) -> Bool {
        let shape = String(
            text.map { (character: Character) -> Character in
                character.isNumber ? "9" : character == "." || character == "/" ? "-" : character
            })
        return ["9999-99-99", "9-99-9999", "9-9-9999", "9:99", "99999999T99"].contains { shape.contains($0) }
    }
}
