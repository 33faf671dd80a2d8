import Wire

/// A rule of idempotency keys that builds with `MUTANTS` can break on purpose, to show that the simulator notices it.
package enum ClaimMutation: String, BreakableRule {
    // The writes of two attempts never overlap.
    case takeoverBeforeSettled, holderWritesForEver, renewalIgnoresSuccessor, releaseForgetsWrites
    // A resumed attempt does not repeat what the first has done.
    case resumptionIgnoresLaterWrite, resumesAnyHandler, failedResumptionFreesKey
    // A refusal means that no attempt has acted or will.
    case resumedRefusalReported, refusalFreesKey, partialEffectReportedUnavailable
    // No attempt acts after a response.
    case retriedResponseDeferred, unstoredResponseReported
}
