import JSON
import Tables

/// The properties of a feature, found by their meaning and not by their spelling.
struct FeatureProperties {
    /// A property that has a meaning for the fleet. The raw value lists its names.
    enum Field: String, CaseIterable {
        case kind
        case id = "id identifier"
        case name = "name title zone_name"
        case places
        case category = """
            type restriction class category variant zone_type type_code local_type shape sub_type status layer \
            amenity landuse leisure boundary power building fclass other_tags
            """
        case icaoClass = "icao_class"
        case authority = "zone_authority restriction_conditions u_space_class regulation_exemption"
        case radius = "radius m_radius circle_radius buffer raggio rayon"
        case radiusUnit = "radius_unit radius_units radius_uom"
        case unit = "uom uom_dimensions unit units"
        case lower = "lower lower_limit lower_val lower_altitude floor lower_ceiling"
        case lowerUnit = "lower_uom lower_unit lower_limit_unit"
        case lowerReference = "lower_reference lower_vertical_reference lower_code lower_ref"
        case upper = "upper upper_limit upper_val upper_altitude ceiling upper_ceiling"
        case upperUnit = "upper_uom upper_unit upper_limit_unit"
        case upperReference = "upper_reference upper_vertical_reference upper_code upper_ref"
        /// These may limit the area, or the height at which drones may fly in it.
        case unclearAltitude = "min_altitude min_alt altitude_min alt_min max_altitude max_alt altitude_max alt_max"
        case periods = "limited_applicability applicability"
        case permanent
        case start = "start_date_time start begin starts_at start_date valid_from active_from effective_from"
        case end = "end_date_time end ends_at end_date valid_to valid_until active_until expires expires_at until"
        case schedule = "schedule daily_period"
        case days = "day days"
        case startTime = "start_time"
        case endTime = "end_time"

        var isLength: Bool { [.radius, .lower, .upper, .unclearAltitude].contains(self) }
    }

    struct Entry {
        let key: String
        let value: JSONValue
        var field: Field?
        /// The unit and the reference that end the name of a length, as in `floor_ft_agl`.
        var suffixes: [String] = []

        /// The entry itself, or for an unknown object its members, named as in `limits.top`. A value with its unit stays whole.
        var leaves: [Entry] {
            guard field == nil, value["value"] == nil, case .object(let object)? = value.elements.first else {
                return [self]
            }
            return object.members.flatMap { Entry(key: "\(key).\($0.name)", value: $0.value).leaves }
        }

        /// The value as text. Of an ED-318 text in several languages it is the first.
        var text: String? { value.scalarText ?? value.elements.first.flatMap { ($0["text"] ?? $0).scalarText } }
    }

    /// The entries that have a value, in the order of precedence.
    private(set) var entries: [Entry] = []

    private init(entries: [Entry]) { self.entries = entries }

    init(texts: [(String, String)] = []) { for (key, text) in texts { add(key, .string(text)) } }

    /// Takes the members of an object, apart from the named ones.
    init(_ object: JSONValue?, except: Set<String> = []) {
        guard case .object(let object)? = object else { return }
        for member in object.members where !except.contains(member.name) { add(member.name, member.value) }
    }

    mutating func add(_ key: String, _ value: JSONValue) {
        if case .null = value { return }
        if case .string(let text) = value, text.allSatisfy(\.isWhitespace) { return }
        let words = Words(key).list
        if case .object = value, Self.containers.contains(words.joined()) {
            entries += Self(value).entries
            return
        }
        let stem = words.prefix { !Length.isQualifier($0) }
        let length = Self.fields[stem.joined()].flatMap { $0.isLength ? $0 : nil }
        entries.append(
            Entry(
                key: key, value: value, field: length ?? Self.fields[words.joined()],
                suffixes: length == nil ? [] : Array(words.dropFirst(stem.count))))
    }

    static func isKnown(_ name: String) -> Bool { Self(texts: [(name, "1")]).entries.first?.field != nil }

    /// Gives the mapped properties their meanings, and precedence over the others.
    func applying(_ mappings: [PropertyMapping]) -> Self {
        var (mapped, rest) = (Self(), Self())
        for entry in entries {
            // Only the first element of a list would be read, so a list is mapped as a whole or not at all.
            let isWhole = entry.value.elements.count > 1 || mappings.contains { $0.matches(entry) }
            for leaf in isWhole ? [entry] : entry.leaves {
                guard let mapping = mappings.first(where: { $0.matches(leaf) }) else {
                    rest.entries.append(leaf)
                    continue
                }
                if let meaning = mapping.meaning { mapped.add(meaning, leaf.value) }
            }
        }
        return mapped.falling(backOn: rest)
    }

    /// These properties, and those of `other` where these are silent.
    func falling(backOn other: Self) -> Self { Self(entries: entries + other.entries) }

    subscript(_ field: Field) -> Entry? { entries.first { $0.field == field } }

    /// The text of a field, cut to a length that suits messages and stored documents.
    func text(_ field: Field) -> String? { self[field]?.text.map { String($0.prefix(Self.textMax)) } }

    private static let textMax = 200

    /// Objects whose members count as properties of the feature.
    private static let containers: Set<String> = ["tags", "layer", "extent", "options", "uaszone"]

    /// Every name without its separators, also as a shapefile cuts it to ten characters.
    private static let fields: [String: Field] = {
        let whole = Field.allCases.flatMap { field in field.rawValue.split(separator: " ").map { (String($0), field) } }
        let cut = whole.flatMap { name, field in
            [name, name.filter { $0 != "_" }].map { (String($0.prefix(10)), field) }
        }
        return Dictionary((whole + cut).map { name, field in (name.filter { $0 != "_" }, field) }) { first, _ in first }
    }()
}

extension JSONValue {
    /// A string, a number or a boolean as it was written.
    var scalarText: String? {
        switch self {
        case .string(let text): text
        case .number(let number): number.text
        case .bool(let value): "\(value)"
        case .null, .array, .object: nil
        }
    }

    /// The elements of an array. Publishers often write one element without its array, or null for none.
    var elements: [JSONValue] {
        switch self {
        case .array(let elements): elements
        case .null: []
        default: [self]
        }
    }
}
