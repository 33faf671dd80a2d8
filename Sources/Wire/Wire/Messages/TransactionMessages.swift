extension Transact {
    /// What a check expects.
    package enum CheckKind: UInt8, Hashable, Sendable {
        case absent = 1
        case version = 2
        case bytes = 3
        /// A value that is equal as JSON. Stored text that is not JSON counts as a string.
        case json = 4
        /// A lease with this token that has not expired.
        case lock = 5
    }

    /// What a write does.
    package enum WriteKind: UInt8, Hashable, Sendable {
        case put = 1
        case delete = 2
        case increment = 3
        /// A put that keeps the expiry of an existing value.
        case replace = 4
    }

    /// What the keys of stored outcomes begin with.
    package static let outcomePrefix = SystemKeys.outcome.prefix

    /// Whether it changes anything if it commits.
    package var hasEffects: Bool { !writes.isEmpty || !batches.isEmpty || !acks.isEmpty }
}

extension Transacted {
    /// Why an entry refuses its transaction.
    public enum Reason: UInt8, Hashable, Sendable {
        case comparisonFailed = 1
        case lockLost = 2
        case staleReceipt = 3
        case notAnInteger = 4
        case overflow = 5
        case belowMinimum = 6
    }
}
