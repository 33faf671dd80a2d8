package import JSON

extension FieldError: CustomStringConvertible {
    /// `field: detail`.
    package var description: String { "\(field): \(detail)" }
}

extension [FieldError] {
    /// All errors on one line.
    package var summary: String { map(\.description).joined(separator: "; ") }
}
