import JSON

/// Collects the fields of input documents that a command does not read, so that each is reported once.
struct IgnoredFields: Sendable {
    /// Names that are reported. An input with more has data in its field names.
    private static let namesMax = 20

    private let known: Set<String>
    private var reported: Set<String> = []

    /// `known` are the fields that the command reads or that have no effect.
    init(known: Set<String>) { self.known = known }

    /// Returns a note for each unknown field that no earlier document had.
    mutating func notes(on object: JSONObject, line: Int) -> [String] {
        object.members.compactMap { member in
            guard !known.contains(member.name), reported.count < Self.namesMax else { return nil }
            let name = String(member.name.prefix(64))
            return reported.insert(name).inserted
                ? "line \(line): the field \"\(name)\" is unknown and is ignored" : nil
        }
    }
}
