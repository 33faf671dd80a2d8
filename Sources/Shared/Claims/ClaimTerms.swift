import Wire

/// What one attempt at a request knows before it claims the request's key.
package struct ClaimTerms: Sendable {
    let request: String
    let holder: String
    let number: UInt64
    let isSoleAttempt: Bool
    let isResumable: Bool
    let lengthMs: UInt64
    let renewedLengthMs: UInt64

    /// - Parameters:
    ///   - request: a digest of the request.
    ///   - random: two random numbers, for the attempt's name and the request's number.
    ///   - isSoleAttempt: whether the client promises that no other attempt is on its way, and that none follows a response.
    ///   - isResumable: whether the handler can complete an attempt whose outcome is unknown.
    ///   - lengthMs: the time from the claim until its holder's writes must have settled.
    ///   - renewedLengthMs: the same for a claim that its holder renews.
    package init(
        request: UInt64, random: (UInt64, UInt64), isSoleAttempt: Bool, isResumable: Bool, lengthMs: UInt64,
        renewedLengthMs: UInt64
    ) {
        (self.request, holder, number) = (Hex.fixed(request), Hex.fixed(random.0), max(1, random.1))
        (self.isSoleAttempt, self.isResumable) = (isSoleAttempt, isResumable)
        (self.lengthMs, self.renewedLengthMs) = (lengthMs, renewedLengthMs)
    }
}
