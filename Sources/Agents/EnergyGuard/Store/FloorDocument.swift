/// A floor as people see it, under `energy:floor:{n}`: it is there once the floor has reported.
package struct FloorDocument: Equatable, Sendable, Codable {
    /// Bytes of a name, at most: a line on the page.
    package static let nameBytesMax = 100

    /// What people call it.
    package var name: String?
    /// Whether the page leaves it out.
    package var hidden: Bool
    /// The times of the first and the last reading of its imports, in milliseconds since 1970; nil if it has none.
    package var imported: ClosedRange<Int64>?

    /// A floor without a name.
    package init(name: String? = nil, hidden: Bool = false) {
        self.name = name
        self.hidden = hidden
    }

    /// Reads the document; what is missing is as it was before anybody named the floor.
    package init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        name = try container.decodeIfPresent(String.self, forKey: .name)
        hidden = try container.decodeIfPresent(Bool.self, forKey: .hidden) ?? false
        imported = try container.decodeIfPresent(ClosedRange<Int64>.self, forKey: .imported)
    }

    /// Whether the floor's newest reading comes from a file, so that no further one is expected.
    package func isImported(newestMs: Int64?) -> Bool { imported.map { newestMs ?? .min <= $0.upperBound } ?? false }
}
