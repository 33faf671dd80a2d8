import JSON

extension FieldError {
    /// Nil when `value` is a number within `range`, else the problem that `field` has.
    static func ofNumber(_ value: Double, in range: ClosedRange<Double>, field: String, unit: String) -> FieldError? {
        guard value.isFinite else {
            return FieldError(field: field, detail: "expected a finite number of \(unit), found \(value)")
        }
        guard range.contains(value) else {
            return FieldError(
                field: field,
                detail: "expected \(range.lowerBound) to \(range.upperBound) \(unit), found \(value)")
        }
        return nil
    }
}
