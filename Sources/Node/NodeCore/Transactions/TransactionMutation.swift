import Wire

/// A rule of transactions that builds with `MUTANTS` can break on purpose, to show that the simulator notices it. `VoteMutation` has
/// those of the votes.
package enum TransactionMutation: String, BreakableRule {
    // Requests.
    case ackIgnoresToken, ackAcceptsSettled, refusalNotStored, unknownCommitRetried
    // Requests without effects.
    case validationIgnoresVersion, validationIgnoresExpiry, retryLocksNoReads
    // Records.
    case publishTrustsProducerTable, foundBatchAnsweredEarly
    // Groups.
    case memberMissesEarlierWrites, membersShareVersion, memberIgnoresOutcome, groupReordersRecords,
        refusedMemberCommits
    // Sick partitions and full disks.
    case commitIgnoresHealth, readBeyondEndUnconfirmed, isolatedPrimaryReportsEnd
    case fullDiskUnreported, fullDiskRefusesCancellations, outcomesUnbudgeted
    // Plans of earlier releases.
    case intentIgnoredEarly, transactionPassesSlots, unlistedPlanFinished, releaseIgnoresIntent
}
