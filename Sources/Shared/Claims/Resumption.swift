package import Wire

/// What an attempt knows about the earlier ones at its request, whose outcome is unknown and whose writes have settled.
package struct Resumption: Sendable {
    /// What a key's version and content say about the earlier attempts.
    package enum Verdict: Sendable {
        /// No other client has written after an earlier attempt, so the write may be made.
        case unchanged
        /// The key is as the request leaves it.
        case done
        /// A write could repeat that of an earlier attempt over another client's.
        case unknown
    }

    /// A time during the first attempt, before its writes. A conditional write can still get an earlier version, from a ballot that
    /// was promised in advance. The write after it cannot.
    package let since: Ballot

    /// For attempts that began at `since`.
    package init(since: Ballot) { self.since = since }

    /// Judges the result of a serial read. `version` is nil for a key that has no cell.
    package func verdict(on version: Ballot?, holdsEffect: Bool) -> Verdict {
        guard let version, version > since else { return .unchanged }
        return holdsEffect ? .done : ClaimMutation.resumptionIgnoresLaterWrite.isOn ? .unchanged : .unknown
    }
}
