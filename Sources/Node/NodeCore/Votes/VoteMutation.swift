import Wire

/// A rule of votes that builds with `MUTANTS` can break on purpose, to show that the simulator notices it. The groups are the
/// sections of docs/internals/transactions.md.
package enum VoteMutation: String, BreakableRule {
    // Plan.
    case planTrustsExpiry, answerUnconfirmed, staleKeysNeverRead
    // Vote.
    case voteBeforeSync, voteIgnoresLock, voteIgnoresCell, voteComparesVersions, voteIgnoresPromise, voteIgnoresExpiry
    case voteIgnoresKeyOrder, voteIgnoresDeletedTopic, voteIgnoresTurn, crashForgetsAttempts
    // Decide.
    case fastPathOnMajority, slowAttemptCommitsFast, jointFastPath, abortAfterOneRefusal, lateCountsAsRefusal
    // Commit and finish.
    case commitReplacesNewerCell, finishBeforeStored, finishBeforePublished, finishWithoutCells, abortFinishedEarly
    // Plain operations.
    case acceptIgnoresWriteLock, acceptIgnoresReadLock, readIgnoresLock, prepareIgnoresLock, scanIgnoresLock
    case collectionIgnoresVotes, plainWriterClaimsNoTurn, plainWriterIgnoresTurn
    // Records.
    case publishIgnoresHorizon, horizonIgnoresVotes, horizonSetsNoFence, deletionIgnoresHorizon, replayIgnoresVotes
    // Recovery.
    case questionSetsNoFence, recoveryCommitsMinority, recoverySkipsDecision, recoveryNeedsAllVotes, votesNeverRecovered
    // Copies and backups.
    case copyIgnoresVotes, copyDropsOpenVotes, damagedVoteIgnored, backupSkipsVotes, backupIgnoresHorizon
}
