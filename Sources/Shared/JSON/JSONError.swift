/// Why a text is not JSON, and where.
package struct JSONError: Error, Sendable, Hashable, CustomStringConvertible {
    /// How many bytes into the text.
    package let offset: Int
    /// What was expected or found there.
    package let reason: String

    /// One line for people.
    package var description: String { "\(reason) at byte \(offset)" }
}
