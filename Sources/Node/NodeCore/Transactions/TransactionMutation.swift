import Wire

/// A rule of transactions that builds with `MUTANTS` can break on purpose, to show that the simulator notices it. The groups are
/// the steps of docs/internals/transactions.md.
package enum TransactionMutation: String, BreakableRule {
    // Hold.
    case slotReusedWhileCommitted, intentChangesVersion, intentReplacesIntent
    // Plan.
    case plannedCellWithoutBase, plannedVersionIsAttempt, ackIgnoresToken, ackAcceptsSettled
    case outcomeStoredAfterwards, refusalNotStored
    // Validate.
    case validationSkipsHeld, validationSkipsUnheld, validationIgnoresVersion, validationIgnoresIntents
    case validationIgnoresExpiry, validationStartsEarly
    // Commit.
    case commitUnconditional, unknownCommitReleases, unknownCommitRetried
    // Publish.
    case publishBeforeCommit, publishTrustsProducerTable, searchStartsAtLogEnd, foundBatchAnsweredEarly
    case wokenNodeRepublishes, latePublishTaken, unreleasedPlanRepublishes
    // Release.
    case releaseBeforePublish, releaseIgnoresBase, releaseWithoutCommit, slotFreedBeforeRelease
    // Groups.
    case memberMissesEarlierWrites, membersShareVersion, memberIgnoresOutcome, groupBasesOnMember, groupReordersRecords
    case refusedMemberCommits
    // Streaks.
    case holdDropsCarriedRelease, failedHoldCountsAsRelease, waitersNeverRecall
    // Operations that meet an intent.
    case readSkipsUndecided, readTrustsFreeSlot, readIgnoresBase, readReportsPlannedExpiry, readWaitsForRelease
    case scanSkipsHeldTombstone, comparisonIgnoresIntent, hintIgnoresIntent, youngerNeverYields, retryHoldsNoReads
    // Recovery and repair.
    case abortSkipsSlot, noSweep, repairDropsIntent, collectorDropsIntent, transferDropsIntent
    // Sick partitions and full disks.
    case commitIgnoresHealth, batchesNeverDeferred, deferredBatchNotStored, barrierIgnored, barrierLiftedUnchecked
    case replayIgnoresDeferred, readBeyondEndUnconfirmed, isolatedPrimaryReportsEnd
    case fullDiskUnreported, fullDiskRefusesCancellations, outcomesUnbudgeted
}
