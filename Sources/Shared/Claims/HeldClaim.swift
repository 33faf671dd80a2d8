package import Wire

/// The claim of an attempt that runs: how long it may write, what it leaves in the register, and what its client is told.
package struct HeldClaim: Sendable {
    /// How the handler has ended.
    package enum Outcome: Sendable {
        case succeeded(StoredResponse)
        /// `coversEarlierAttempts` says that the refusal is also true of them, as that of an invalid request is.
        case refused(StoredResponse, coversEarlierAttempts: Bool)
        /// The last step did nothing, and another attempt may succeed.
        case unavailable
        case unknown
    }

    /// A change of the claim's register. It is made on the claim's ``HeldClaim/condition``.
    package enum Change: Sendable {
        case store(StoredClaim)
        case delete
    }

    /// What the client is told.
    package enum Report: Sendable {
        case outcome
        /// The change may be made after the response.
        case outcomeAtOnce
        /// Without the change another attempt could still act, so the outcome is then reported as unknown.
        case outcomeIfStored
        case unknown
    }

    /// Nil unless an earlier attempt may have acted.
    package let resumption: Resumption?
    private let terms: ClaimTerms
    private var claim: StoredClaim
    private var version: Ballot
    private var isSuperseded = false

    init(_ claim: StoredClaim, version: Ballot, _ terms: ClaimTerms) {
        resumption = claim.since.map { Resumption(since: $0) }
        (self.claim, self.version, self.terms) = (claim, version, terms)
        self.claim.since = claim.start(storedAt: version)
    }

    /// See ``StoredClaim/number``.
    package var number: UInt64 { claim.number }

    /// Holds until another attempt changes the register.
    package var condition: Condition { .version(version) }

    /// The attempt may send a write only if that takes effect by this millisecond of the cluster's time, or never. An attempt that
    /// cannot be resumed has no limit, because its retries are told that the outcome is unknown.
    package var writesUntilMs: UInt64 {
        terms.isResumable && !ClaimMutation.holderWritesForEver.isOn ? claim.settledMs : .max
    }

    /// The claim to store for a later `writesUntilMs`. Its length may exceed the first one, after a node has restarted with a longer timeout.
    package func renewal(at now: HybridTime, lengthMs: UInt64) -> StoredClaim {
        var renewed = claim
        renewed.settledMs = now.milliseconds + lengthMs
        return renewed
    }

    /// Records that a renewal is stored.
    package mutating func confirm(_ renewed: StoredClaim, storedAt version: Ballot) {
        if version > self.version { (claim, self.version) = (renewed, version) }
    }

    /// Takes what a refused change has found. Returns whether the claim is still this attempt's, as after a renewal whose response was
    /// lost, so that the change can be made again.
    package mutating func recover(from found: (bytes: [UInt8], version: Ballot)?) -> Bool {
        let stored = found.flatMap { StoredClaim($0.bytes) }
        let isOwn = stored?.holder == claim.holder && stored?.response == nil
        guard let found, isOwn || ClaimMutation.renewalIgnoresSuccessor.isOn else {
            isSuperseded = true
            return false
        }
        version = max(version, found.version)
        return true
    }

    /// Decides how the attempt ends.
    /// - Parameters:
    ///   - hasApplied: whether one of its writes is known to have taken effect.
    ///   - settledMs: the time after which none of them does.
    package func close(after outcome: Outcome, hasApplied: Bool, settledMs: UInt64) -> (change: Change, report: Report)
    {
        // The next attempt waits only for the writes that were sent.
        var released = claim
        released.settledMs = ClaimMutation.releaseForgetsWrites.isOn ? 0 : settledMs
        let isResumed = resumption != nil
        switch outcome {
        case .succeeded(let response) where response.body.count > StoredResponse.bodyBytesMax:
            released.oversizedStatus = response.status
            return (.store(released), .outcome)
        case .succeeded(let response): return store(response)
        case .refused(_, coversEarlierAttempts: false) where isResumed && !ClaimMutation.resumedRefusalReported.isOn:
            return (.store(released), .unknown)
        case .refused(let response, _):
            // An attempt that is still on its way could act once the cause of the refusal has gone.
            return ClaimMutation.refusalFreesKey.isOn ? (.delete, .outcome) : store(response)
        case .unavailable:
            let mayHaveActed = hasApplied || isResumed && !ClaimMutation.failedResumptionFreesKey.isOn
            let isUnknown = hasApplied && !ClaimMutation.partialEffectReportedUnavailable.isOn
            return (mayHaveActed && terms.isResumable ? .store(released) : .delete, isUnknown ? .unknown : .outcome)
        case .unknown: return (.store(released), .outcome)
        }
    }

    /// Whether the client must be told that the outcome is unknown, once the change has been tried.
    package func isUnknown(_ report: Report, isStored: Bool) -> Bool {
        if report == .unknown { return true }
        guard !isStored, !ClaimMutation.unstoredResponseReported.isOn else { return false }
        return isSuperseded || report == .outcomeIfStored
    }

    private func store(_ response: StoredResponse) -> (change: Change, report: Report) {
        var answered = claim
        answered.response = response
        if resumption == nil, terms.isSoleAttempt || ClaimMutation.retriedResponseDeferred.isOn {
            return (.store(answered), .outcomeAtOnce)
        }
        return (.store(answered), terms.isResumable ? .outcomeIfStored : .outcome)
    }
}
