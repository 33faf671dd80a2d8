/// A rule of restores, resizes and unclean elections that builds with `MUTANTS` can break on purpose, to show that the simulator notices it.
package enum RecoveryMutation: String, BreakableRule {
    // Every read gives the same answer before a backup and after its restore.
    case restoreRenewsTimes, retentionIgnoresRestore
    // Every acknowledged job is delivered, purged or counted as lost.
    case queueIgnoresCut, cutKeepsCachedRecords, cutLossUncounted, primaryFreesByOldPosition
    case oldReceiptSettlesNewMessage, copyExpiresUnsettled
    // A repeated publish is stored once or called unknown.
    case retryTrustsTrimmedLog
    // A partition that was changed into a shape behaves like one that was created in it.
    case minimumNeverRises, minimumNeverFalls, minimumRisesBeforeCopy, alterationUnannounced
}
