import HTTPTypes
import StormoClient
import Wire

extension SQSError {
    /// Translates any failure of the gateway or the cluster.
    init(translating error: any Error) {
        if let error = error as? SQSError {
            self = error
            return
        }
        let problem = Pipeline.problem(of: error)
        let kind: Kind =
            switch (problem.status.code, problem.code) {
            case (404, _), (_, "topic_deleted"): .queueDoesNotExist
            case (401, _), (403, _): .accessDenied
            case (429, _): .requestThrottled
            case (408, _), (503, _), (504, _), (_, "not_in_sync"): .serviceUnavailable
            case (500..., _): .internalFailure
            default: .invalidParameterValue
            }
        self.init(kind, problem.description)
    }

    static func noQueue(_ name: String) -> Self { Self(.queueDoesNotExist, "the queue \(quoted(name)) does not exist") }

    /// The gateway's counter for such a refusal.
    var counter: GatewayCounter? {
        switch status {
        case 403: .callsRefused
        case 429: .requestsLimited
        case 500: .unexpectedErrors
        default: nil
        }
    }
}
