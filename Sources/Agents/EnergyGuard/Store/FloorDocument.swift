/// A floor as people see it, under `energy:floor:{n}`: it is there once the floor has reported.
package struct FloorDocument: Equatable, Sendable, Codable {
    /// Bytes of a name, at most: a line on the page.
    package static let nameBytesMax = 100

    /// What people call it.
    package var name: String?
    /// Whether the page leaves it out.
    package var hidden: Bool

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
    }
}
