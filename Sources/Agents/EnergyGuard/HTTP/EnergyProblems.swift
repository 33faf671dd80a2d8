package import Gateway
import JSON

extension EnergyInputError: ProblemConvertible {
    /// The problem that HTTP clients get. The body has been found to be JSON before.
    package var problem: Problem {
        switch self {
        case .malformed(let detail): .invalidBody([FieldError(field: "body", detail: detail)])
        case .invalid(let problems): .invalidBody(problems)
        }
    }
}
