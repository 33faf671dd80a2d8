import CommandKit

/// What became of the restrictions in one file.
package struct AirspaceReport: Sendable, Encodable {
    /// What became of one restriction.
    package enum Outcome: String, CaseIterable, Sendable {
        case obeyed
        case later
        case below
        case above
        case outside
        case expired
        case information
        case excepted

        /// Whether the city stores the area. One above the cruise is kept for the day that the cruise is raised.
        var isKept: Bool { [.obeyed, .later, .below, .above].contains(self) }

        fileprivate var words: String {
            switch self {
            case .obeyed: "obeyed now"
            case .later: "obeyed at later times"
            case .below: "below the cruise altitude, closed to take-off and landing"
            case .above: "above the cruise altitude, closed only to higher flights"
            case .outside: "left out, outside the bounds"
            case .expired: "left out, expired"
            case .information: "left out, published as no restriction"
            case .excepted: "left out by --except"
            }
        }
    }

    /// A number of features, and the first of them.
    private struct Group: Encodable {
        var count = 0
        var first: [String] = []

        mutating func add(_ feature: GeoFeature) {
            count += 1
            if first.count < 3 { first.append(feature.label) }
        }

        var list: String {
            first.joined(separator: ", ") + (count > first.count ? " and \(count - first.count) more" : "")
        }
    }

    private let path: String
    private var outcomes: [String: Group] = [:]
    private var notes: [String: Group] = [:]
    /// The areas that are restrictions only because their file has no city.
    private(set) var silentCount = 0

    /// A warning if the file as a whole is not valid now.
    var edition: String?

    private enum CodingKeys: CodingKey { case path, outcomes, notes, edition }

    init(path: String) { self.path = path }

    mutating func add(_ feature: GeoFeature, as outcome: Outcome, notes: [String], isSilent: Bool = false) {
        outcomes[outcome.rawValue, default: Group()].add(feature)
        let isAssumed = isSilent && outcome.isKept
        if isAssumed { silentCount += 1 }
        let assumption = isAssumed ? ["it has no kind and its file has no city, so it is a no-fly area"] : []
        for note in Set(notes + assumption) { self.notes[note, default: Group()].add(feature) }
    }

    /// The number of restrictions with an outcome.
    package func count(_ outcome: Outcome) -> Int { outcomes[outcome.rawValue]?.count ?? 0 }

    var hasNothingInside: Bool { [.obeyed, .later, .below, .above, .expired, .excepted].allSatisfy { count($0) == 0 } }

    /// The report as text; empty for a file without restrictions.
    package var lines: [String] {
        let counts = Outcome.allCases.compactMap { outcome in
            outcomes[outcome.rawValue].map { "  \($0.count) \(outcome.words): \($0.list)" }
        }
        var doubts = notes.sorted { $0.key < $1.key }.map { "  note on \($0.value.list): \($0.key)" }
        if let edition { doubts.insert("  note: \(edition)", at: 0) }
        return counts.isEmpty ? [] : (["\(path):"] + counts + doubts).map(TerminalText.line)
    }
}
