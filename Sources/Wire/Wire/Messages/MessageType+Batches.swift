extension MessageType {
    /// Whether it is about a single key. Such frames that arrive in a row are handled as one batch.
    package var isBatched: Bool {
        switch self {
        case .readRequest, .readAnswer, .writeRequest, .namedWrite, .writeAnswer, .prepare, .promise, .accept,
            .accepted, .refused,
            .replicaRead, .replicaState:
            true
        default: false
        }
    }
}
