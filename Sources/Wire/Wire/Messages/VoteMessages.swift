extension VoteAnswer {
    /// What a replica says about an attempt.
    package enum Outcome: UInt8, Hashable, Sendable {
        case voted = 1
        /// It has no vote, and will give none. It may have had one, so this is no refusal.
        case late = 2
        /// A key is locked or has changed, or a rival has the turn.
        case contended = 3
        /// A partition is deleted, or has not taken the records of earlier attempts.
        case partitionUnavailable = 4
        case overloaded = 5
        case readOnly = 6
    }
}

extension VoteUpdate {
    /// What has become of an attempt.
    package enum Verdict: UInt8, Hashable, Sendable {
        case committed = 1
        /// It has committed, majorities have synced its cells, and its records are published.
        case finished = 2
        case aborted = 3
    }
}
