import Gateway
import JSON

extension Schema {
    /// Validates a stored document or a file as the gateway validates a request.
    func read(_ json: JSONValue) throws(EnergyInputError) -> BodyValue { try BodyReview(json, against: self).input() }
}

extension BodyReview {
    /// Returns the value, or throws its errors.
    func input() throws(EnergyInputError) -> BodyValue {
        guard errors.isEmpty else { throw .invalid(errors) }
        return valid
    }
}
