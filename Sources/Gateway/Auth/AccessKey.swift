/// The credentials with which a token's program signs SQS requests. A gateway needs the secret itself to check a signature.
package struct AccessKey: Sendable, Hashable, CustomStringConvertible {
    package let id: String
    package let secret: String

    static let idPrefix = "STORMO"

    /// Makes a key. It has only letters and digits, because programs put it into URLs.
    package static func random() -> AccessKey {
        func text(_ count: Int, of alphabet: String) -> String {
            String((0..<count).compactMap { _ in alphabet.randomElement() })
        }
        let (digits, capitals) = ("0123456789", "ABCDEFGHIJKLMNOPQRSTUVWXYZ")
        return AccessKey(
            id: idPrefix + text(14, of: digits + capitals),
            secret: text(40, of: digits + capitals + capitals.lowercased()))
    }

    /// Omits the secret, so that no log can show it.
    package var description: String { id }
}
