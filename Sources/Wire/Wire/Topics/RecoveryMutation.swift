/// A rule of restores, resizes and unclean elections that builds with `MUTANTS` can break on purpose, to show that the simulator notices it.
package enum RecoveryMutation: String, CaseIterable, Sendable {
    // Every read gives the same answer before a backup and after its restore.
    case restoreRenewsTimes, retentionIgnoresRestore
    // Every acknowledged job is delivered, purged or counted as lost.
    case queueIgnoresCut, cutKeepsCachedRecords, cutLossUncounted, primaryFreesByOldPosition
    case oldReceiptSettlesNewMessage, copyExpiresUnsettled
    // A repeated publish is stored once or called unknown.
    case retryTrustsTrimmedLog
    // A partition that was changed into a shape behaves like one that was created in it.
    case minimumNeverRises, minimumNeverFalls, minimumRisesBeforeCopy, alterationUnannounced

    #if MUTANTS
        /// The rule that is broken in this task and those that it starts; nil for none.
        @TaskLocal package static var broken: RecoveryMutation?
        /// Whether this rule is broken.
        package var isOn: Bool { Self.broken == self }
    #else
        /// Other builds break no rule.
        package var isOn: Bool { false }
    #endif
}
