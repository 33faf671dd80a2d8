package import Wire

/// Takes an attempt from its arrival to the claim of its idempotency key, or to the response of another attempt
/// (docs/internals/clients.md).
package struct ClaimAcquisition: Sendable {
    /// The result of the last `store` or `read`.
    package enum Input: Sendable {
        /// The claim is stored under this version.
        case stored(Ballot)
        /// The register holds this value; nil for none.
        case found((bytes: [UInt8], version: Ballot)?)
    }

    /// What the gateway does next.
    package enum Action: Sendable {
        case store([UInt8], if: Condition)
        case read(afterMs: UInt64)
        case execute(HeldClaim)
        case replay(StoredResponse)
        case fail(Failure)
    }

    /// Why an attempt neither runs nor gets a stored response.
    package enum Failure: Sendable {
        /// The key belongs to another request.
        case keyReused
        /// An earlier attempt has no response. It still runs, or the handler cannot resume it.
        case unfinished
        case oversized(status: Int)
        /// Other attempts keep claiming and freeing the key.
        case contended
    }

    private static let pauseMs: UInt64 = 100
    private static let storesMax = 8
    /// A holder can renew its claim for as long as it works. Another attempt waits for this many lengths of a claim.
    private static let lengthsWaitedMax: UInt64 = 3

    private let terms: ClaimTerms
    private var proposed: StoredClaim?
    private var stores = 0
    private var waitedMs: UInt64 = 0
    private var reachesAllNodes = false

    /// Begins an attempt. Its first input is `found(nil)`, because most keys are new.
    package init(_ terms: ClaimTerms) { self.terms = terms }

    /// Records that every node has admitted this gateway. None can then apply a write of a holder with an earlier protocol.
    package mutating func recordAllNodesReached() { reachesAllNodes = true }

    /// Returns the next action. `now` is the stamp that a request to a node would get.
    package mutating func handle(_ input: Input, at now: HybridTime) -> Action {
        switch input {
        case .stored(let version):
            guard let proposed else { preconditionFailure("a claim is stored only after it was proposed") }
            return .execute(HeldClaim(proposed, version: version, terms))
        case .found(nil): return propose(after: nil, if: .absent, at: now)
        case .found(let found?):
            guard var other = StoredClaim(found.bytes) else {
                return propose(after: nil, if: .version(found.version), at: now)
            }
            guard other.request == terms.request else {
                guard other.response?.refusesInvalidRequest == true else { return .fail(.keyReused) }
                return propose(after: nil, if: .version(found.version), at: now)
            }
            if let response = other.response { return .replay(response) }
            let isSettled = now.milliseconds > other.settledMs || other.isOfEarlierProtocol && reachesAllNodes
            guard isSettled || ClaimMutation.takeoverBeforeSettled.isOn else { return wait() }
            guard terms.isResumable || ClaimMutation.resumesAnyHandler.isOn else {
                return .fail(other.oversizedStatus.map { .oversized(status: $0) } ?? .unfinished)
            }
            other.since = other.start(storedAt: found.version)
            return propose(after: other, if: .version(found.version), at: now)
        }
    }

    private mutating func wait() -> Action {
        waitedMs += Self.pauseMs
        guard waitedMs <= Self.lengthsWaitedMax * terms.renewedLengthMs else { return .fail(.unfinished) }
        return .read(afterMs: Self.pauseMs)
    }

    private mutating func propose(after earlier: StoredClaim?, if condition: Condition, at now: HybridTime) -> Action {
        stores += 1
        guard stores <= Self.storesMax else { return .fail(.contended) }
        var claim = StoredClaim(request: terms.request, holder: terms.holder, number: earlier?.number ?? terms.number)
        (claim.since, claim.begun) = (earlier?.since, earlier == nil ? now : nil)
        claim.settledMs = now.milliseconds + terms.lengthMs
        proposed = claim
        return .store(claim.bytes, if: condition)
    }
}
