package import Wire

/// The clocks of a gateway.
package struct ClaimTime: Sendable {
    let cluster: HybridTime
    let wallMs: UInt64

    /// `cluster` is the stamp that a request to a node would get now.
    package init(cluster: HybridTime, wallMs: UInt64) { (self.cluster, self.wallMs) = (cluster, wallMs) }
}

/// The header `Idempotency-Scope`: what a client promises about its key.
package enum ClaimScope: Sendable {
    /// The client may use the key again after a response.
    case caller
    /// The client repeats the request only if it gets no response.
    case retries
    /// The same, and an earlier attempt may still be under way.
    case retried

    /// Any other value means `caller`.
    package init(header: String?) {
        self = header == "retries" ? .retries : header == "retried" ? .retried : .caller
    }
}

/// What one attempt at a request knows before it claims the request's key.
package struct ClaimTerms: Sendable {
    let request: String
    let holder: String
    let number: UInt64
    let scope: ClaimScope
    let isResumable: Bool
    let lengthMs: UInt64

    /// - Parameters:
    ///   - request: a digest of the request.
    ///   - random: two random numbers, for the attempt's name and the request's number.
    ///   - isResumable: whether the handler can complete an attempt whose outcome is unknown.
    ///   - lengthMs: the time from a claim or its renewal until its holder's writes must have settled.
    package init(request: UInt64, random: (UInt64, UInt64), scope: ClaimScope, isResumable: Bool, lengthMs: UInt64) {
        (self.request, holder, number) = (Hex.fixed(request), Hex.fixed(random.0), max(1, random.1))
        (self.scope, self.isResumable, self.lengthMs) = (scope, isResumable, lengthMs)
    }
}
