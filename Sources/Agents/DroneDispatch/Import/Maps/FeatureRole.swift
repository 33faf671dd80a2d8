import JSON
import Tables

/// What a feature is for the fleet.
enum FeatureRole {
    case bounds
    case zone
    case chargePoint
    case restriction
    /// Published airspace that only informs, such as an ED-318 zone of the type `NO_RESTRICTION`.
    case information
}

/// What a feature says about its role. This is the only place that decides roles, and it makes a zone or a charge
/// point only of a feature that declares itself one or has no sign of a restriction.
struct RoleEvidence {
    /// How strongly a property suggests a restriction.
    private enum Strength: Comparable {
        /// A name or another free text mentions one.
        case wording
        /// The feature is a kind of site that drones avoid, such as an aerodrome or a prison.
        case site
        /// The property states a restriction, or has a meaning only for airspace.
        case rule
    }

    private static let restrictions: Words.Vocabulary = """
        no_fly* nofly* no_flight* no_drone* nodrone* no_go nogo keep_out keepout nfz frz tfr notam geozone* airspace* \
        prohibit* restrict* forbid* banned exclusion req_authori* *verbot* *sperrgebiet* *sperrzone* *beschrankung* \
        interdi* vietat* divieto prohibid* proibi* restringid* verboden ed_r ed_d li_p li_r lf_p lf_r
        """
    /// These words mean a restriction only as the value of a property such as `type`.
    private static let categories: Words.Vocabulary = "conditional uspace u_space danger* ctr atz geofence"
    private static let sites: Words.Vocabulary = """
        aeroway aerodrome airport airfield airstrip heliport helipad runway military barracks prison hospital police \
        embassy nuclear plant substation nature_reserve protected_area national_park stadium school kindergarten \
        courthouse diplomatic landing_site
        """
    private static let flying: Words.Vocabulary = "drone* uas uav fly* flight* overfl*"
    private static let permissions: Words.Vocabulary = "no_restriction* norestriction"
    /// OpenAIP's flight information regions and sectors, which cover whole countries from the ground up.
    private static let informationTypes: Set<String> = ["10", "11", "33"]

    private var declared: FeatureRole?
    private var unknownKind: String?
    private var sign: (strength: Strength, property: String)?
    private var isInformation = false
    private var isProhibition = false
    private let hasOnlyPoints: Bool

    init(_ feature: GeoFeature) {
        hasOnlyPoints = feature.hasOnlyPoints
        let parts = (try? feature.parts.get()) ?? []
        let isOpenAIP = feature.properties[.icaoClass] != nil
        for entry in feature.properties.entries + parts.flatMap(\.properties.entries) {
            if entry.field == .kind { declare(entry.text ?? "") }
            if entry.field == .places, hasOnlyPoints { declared = declared ?? .chargePoint }
            if entry.field == .category, let text = entry.text {
                let words = Words(text)
                if words.has(Self.permissions) || isOpenAIP && Self.informationTypes.contains(text) {
                    isInformation = true
                } else if words.has(Self.restrictions) {
                    isProhibition = true
                }
            }
            // Reading every text of a national file would take longer than parsing it.
            guard sign?.strength != .rule, let strength = strength(of: entry) else { continue }
            if sign.map({ $0.strength < strength }) ?? true {
                sign = (strength, "\(entry.key.prefix(40))\(entry.text.map { ": \($0.prefix(60))" } ?? "")")
            }
        }
    }

    /// Whether features describe a city and not only airspace. Points with nothing to say are charge points in the
    /// GeoJSON of a city, but pins in Google Earth, and gates or masts among OpenStreetMap's sites.
    static func describeCity(_ all: [RoleEvidence], isKML: Bool) -> Bool {
        all.contains { $0.declared != nil && $0.declared != .restriction }
            || !isKML && !all.contains { $0.sign?.strength == .site }
                && all.contains { $0.hasOnlyPoints && $0.isSilent }
    }

    /// Whether the feature states its role.
    var isDeclared: Bool { declared != nil }

    /// Whether the feature is a charge point if its file is a city's.
    var isChargePoint: Bool { (try? role(inCity: true)) == .chargePoint }

    /// Whether nothing in the feature says what it is.
    var isSilent: Bool { declared == nil && sign == nil && !isInformation }

    /// Throws for a feature that may be a restriction and may be a part of the city.
    func role(inCity isCity: Bool) throws(FileProblem) -> FeatureRole {
        if let declared {
            guard declared != .restriction, let sign, sign.strength == .rule else { return declared }
            throw FileProblem(
                "it is marked as a part of the city, but \"\(sign.property)\" marks a restriction: "
                    + "set its kind to no_fly, or remove that property")
        }
        if isInformation, !isProhibition { return .information }
        if !isCity || sign?.strength ?? .wording > .wording { return .restriction }
        if let sign {
            throw FileProblem(
                "\"\(sign.property)\" suggests a restriction: set its kind to no_fly, or to "
                    + (hasOnlyPoints ? "charge_point" : "zone"))
        }
        if hasOnlyPoints { return .chargePoint }
        guard let unknownKind else { return .zone }
        throw FileProblem("its kind is \"\(unknownKind.prefix(60))\": expected no_fly, zone or bounds")
    }

    private mutating func declare(_ kind: String) {
        let words = Words(kind)
        guard declared != .restriction else { return }
        switch words.list.joined() {
        case _ where words.has(Self.restrictions) && !words.has(Self.permissions): declared = .restriction
        case "bounds" where !hasOnlyPoints: declared = .bounds
        case "zone" where !hasOnlyPoints: declared = .zone
        case "chargepoint": declared = .chargePoint
        default: unknownKind = kind
        }
    }

    private func strength(of entry: FeatureProperties.Entry) -> Strength? {
        let text = entry.text?.lowercased() ?? ""
        let key = Words(entry.key)
        if ["false", "no"].contains(text) {
            return key.has(Self.flying) && !key.has(Self.restrictions) ? .wording : nil
        }
        if ["0", "0.0", "none", "n"].contains(text), entry.field != .lower { return nil }
        switch entry.field {
        case .authority, .periods, .icaoClass: return .rule
        // A charge point may be on a floor, and a drawn polygon may remember the circle that it was made from.
        case .lower, .upper, .unclearAltitude: return hasOnlyPoints ? nil : .rule
        case .radius: return hasOnlyPoints ? .rule : nil
        case .category, .kind:
            let words = Words(entry.text ?? "")
            if words.has(Self.restrictions) || words.has(Self.categories) { return .rule }
            // Leaflet exports a circle as its centre, and drops the radius.
            if hasOnlyPoints, words.list == ["circle"] { return .rule }
            if words.has(Self.sites) { return .site }
        default: break
        }
        if key.has(Self.restrictions) { return ["true", "yes", "1"].contains(text) ? .rule : .wording }
        if key.has("aeroway military") { return .site }
        if hasOnlyPoints ? key.has("*radius*") : ["closed", "gesperrt", "chiuso"].contains(text) { return .wording }
        return Self.mentionsRestriction(entry.value) ? .wording : nil
    }

    private static func mentionsRestriction(_ value: JSONValue) -> Bool {
        switch value {
        case .string(let text):
            let words = Words(text)
            return words.has(restrictions) && !words.has(permissions)
        case .array(let elements): return elements.contains(where: mentionsRestriction)
        case .object(let object):
            return object.members.contains { Words($0.name).has(restrictions) || mentionsRestriction($0.value) }
        case .null, .bool, .number: return false
        }
    }
}
