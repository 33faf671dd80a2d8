/// Which state of a key a watch has reported. The states of a key only ever grow: by version, and once more when a value expires.
package struct KeyState: Hashable, Comparable, Sendable {
    /// The version of the value, or of the deletion.
    package let version: Ballot
    /// Whether the key was deleted or has expired.
    package let isGone: Bool

    /// A state by its parts.
    package init(version: Ballot, isGone: Bool) { (self.version, self.isGone) = (version, isGone) }

    /// The state of a cell whose expiry has been judged.
    package init(_ cell: Cell) { self.init(version: cell.version, isGone: cell.content == .tombstone) }

    /// Whether `left` comes before `right` in the life of a key.
    package static func < (left: KeyState, right: KeyState) -> Bool {
        left.version == right.version ? !left.isGone && right.isGone : left.version < right.version
    }
}
