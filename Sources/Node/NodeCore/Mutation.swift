import Wire

/// A rule of the protocol that can be broken on purpose, one at a time, in builds made with `MUTANTS`: a simulation must
/// notice each of them, or the rule is not tested. In every other build nothing can be broken, and the checks cost nothing.
package enum Mutation: String, BreakableRule {
    // Registers.
    /// A read answers with what it found though a majority does not hold it.
    case readSkipsWriteBack
    /// A read answers though its write-back was refused.
    case readAnswersAfterRefusedWriteBack
    /// A refused comparison is answered without committing what it is based on.
    case refusalWithoutCommit
    /// An overwrite whose accept is in doubt is simply proposed again.
    case blindRetry
    /// An overwrite that is done with a later one is answered before that one is.
    case overwrittenAnsweredEarly
    /// An accept below the promise is taken.
    case acceptIgnoresPromise
    /// An accept is decided without the stored state although that may have a higher ballot.
    case acceptsAllUnread
    /// A promise from memory is forgotten: in a crash, at a stop, or by a full table.
    case lostPromisesUncovered, stopForgetsPromises, evictedPromiseForgotten
    /// A promise from memory leaves before the ceiling on disk covers it.
    case promiseBeforeCeiling
    /// An accept that reads no stored state also ignores the promises in memory.
    case unreadAcceptIgnoresPromise
    /// The first promise after an expiring value is given from memory, where scans do not see it.
    case expiringPromiseUnstored
    /// A scan does without a whole zone, although two replicas of a key may be in it.
    case scanSkipsSharedZone
    /// Replies leave before their state is durable.
    case answerBeforeDurable
    /// Reads leave before the state they report is durable.
    case readBeforeDurable
    /// The ok to a duplicate leaves before the first one is durable.
    case duplicateBeforeDurable
    /// Every refusal of an accept is counted as one that says for certain that it was never taken.
    case anyRefusalDefinite
    /// The one-round-trip path is used without knowing that its ballot is promised.
    case fastPathWithoutPromise
    /// The ballot of the one-round-trip path is used by two operations.
    case fastBallotReused
    /// A comparison that fails on the one-round-trip path is answered from memory.
    case fastMismatchFromMemory
    /// The one-round-trip path is used for a change that needs the value, although only its version is remembered.
    case fastPathWithoutValue
    /// A bounded write gets a version after its bound.
    case versionBoundIgnored
    /// A bounded write is refused while a minority may still hold its proposal.
    case boundRefusedWithoutCommit
    /// An operation that ends before its first round keeps its key's turn.
    case earlyRefusalKeepsTurn
    /// A node stays in service although its syncs are overdue.
    case slowDiskUnnoticed
    /// A node withdraws although its peers' disks are as slow as its own.
    case withdrawsWithoutComparing
    /// The ok to a duplicate counts as a promise of the next ballot.
    case duplicatePromises
    /// A compare-and-set compares accepted ballots in place of versions.
    case comparesAcceptedBallots
    /// A value that is accepted again takes the new ballot as its version.
    case reacceptChangesVersion
    /// A node begins after a restart where its clock is, and may give out a ballot again.
    case ballotsReused
    /// A tombstone is dropped when a majority has confirmed it.
    case tombstoneOnMajority
    /// A tombstone is dropped though its promise is fresh.
    case tombstoneWithFreshPromise
    /// Requests are taken however old they are.
    case noRefusalByAge
    /// Only a majority moves the cluster's time, also at a start.
    case minorityMovesTime, loneNodeSetsTime, loneFloorMovesTime, startIgnoresRunningNodes
    /// The time follows the hosts at a bounded rate, and no leap. The time of day follows a leap, and dated timers once it has lasted.
    case slewIsUnbounded, leapFollowedAtOnce, leapNeverFollowed, timeOfDayStaysAhead, leapStepsTime, startForgetsLead
    /// A node that missed an operator's confirmation puts the same leap on probation again.
    case confirmationUndone
    /// The nodes have one time, which never goes back.
    case nodesDriftApart, timeForgetsFloor
    /// The time steps only before a node serves, and retention doubts the step.
    case wokenNodeServes, pausedNodeServes, lateFloorStepsTime, outageAgesAtOnce, withdrawnOutageAges
    /// A step of the time ends nothing that precedes it before its probation, and nothing by the part that was taken back.
    case outageCountsAtOnce, sleepCountsAtOnce, catchUpCountsAtOnce, stepNeverTakenBack, stepNeverCounts
    /// All nodes know the same steps, which revive nothing.
    case startForgetsSteps, stepsStayLocal, nodeAheadServes, loneCatchUpIsDoubted, stepBeginsAtEarliestNode
    case confirmationEndsAtOnce
    /// A new owner takes its copy from replicas that do not know the joint epoch yet.
    case copyBeforeJointEpoch
    /// A new owner copies from one replica.
    case copyFromOneReplica
    /// While the ring changes only the new replica set is asked.
    case noOldQuorumWhileJoint
    /// A new owner copies cells without the promises.
    case copyWithoutPromises
    /// A replica takes requests of another epoch.
    case epochForgotten
    /// A holder counts its lease from the reply.
    case leaseFromReply
    /// A holder keeps its lease to its end, without a margin for the other clocks.
    case leaseWithoutMargin
    /// A replica that lost its state votes as if it had not.
    case stateLossVotes
    /// The keys of a damaged range are dropped instead of being recovered from the other replicas.
    case lostKeyIsForgotten
    /// A cell seen at a replica is proposed again under a ballot below the one it was seen with.
    case settlesBelowSeen
    /// A replica that fails to read a register answers as if it had none.
    case failedReadIsEmpty
    /// A replica with a full disk refuses deletions too.
    case fullDiskRefusesDeletions
    /// A node with a full disk refuses changes of locks, queues and consumer groups.
    case fullDiskRefusesCoordination
    /// A node with a full disk does not free expired values.
    case fullDiskKeepsExpired
    /// A node with a full disk does not collect tombstones.
    case fullDiskKeepsTombstones
    /// The sweep frees the newest value of a key because one replica's older value has expired.
    case sweepFreesLiveValues
    /// A request that waited for the disk is served although the ring epoch has changed meanwhile.
    case parkedRequestIgnoresEpoch
    /// A request that waited for the disk is served although it has become too old meanwhile.
    case parkedRequestIgnoresAge
    /// The frames of a batch are served by the epoch and the time of the first one.
    case batchChecksFirstFrameOnly
    /// A replica lists an expired value as gone although it has promised a change that may have found the value alive.
    case expiryListedDespitePromise
    /// A node ignores a peer's mark that its disk has not reached.
    case rollbackUnnoticed
    /// A node votes before it has checked its peers' marks.
    case votesBeforeMarks
    /// A node that was rolled back takes the ballot ceiling of the old image for its promise floor.
    case rollbackKeepsCeiling
    /// A node that was rolled back keeps cells that the other replicas have deleted and collected.
    case rollbackKeepsCollected

    // Logs.
    /// A follower acknowledges before its sync.
    case appendedBeforeDurable
    /// A new primary drops what is above the high watermark it knows.
    case electedDropsTail
    /// A new primary serves its whole log at once.
    case electedServesEnd
    /// A new primary serves at the high watermark it knew, before it has committed what it inherited.
    case electedServesOldWatermark
    /// A replica truncates by its own high watermark.
    case truncatesByWatermark
    /// A batch at an offset that is there already is taken for the same one.
    case duplicateOffsetUnchecked
    /// A follower acknowledges its end, not what matched.
    case acknowledgesEnd
    /// A primary takes answers of any epoch.
    case answerEpochUnchecked
    /// A follower answers under an epoch that is not durable yet.
    case epochNotDurable
    /// A follower takes appends of a lower epoch.
    case lowerEpochTaken
    /// A primary that restarts goes on in its old epoch.
    case restartKeepsEpoch
    /// The growth of the in-sync set counts only once its change is known.
    case growthCountsLate
    /// The shrinking of the in-sync set counts as soon as it is proposed.
    case shrinkCountsEarly
    /// A change of the sets that timed out is taken as done.
    case timedOutChangeDone
    /// A change of the sets that timed out is settled by a read of the old version.
    case timedOutChangeSettledByRead
    /// An election of unknown outcome is taken as won.
    case unknownElectionWon
    /// A change of the sets compares the epoch in place of the version.
    case setComparesEpoch
    /// A replica joins the in-sync set below the high watermark.
    case joinsBelowWatermark
    /// A replica joins the in-sync set below the end that the log had at the election.
    case joinsBelowElectionEnd
    /// A lost log comes back under its old log id.
    case lostLogKeepsID
    /// A duplicate publish is answered before it is committed.
    case duplicateAnsweredEarly
    /// A batch that leaves a gap in its producer's sequence is taken.
    case sequenceGapsTaken
    /// What is remembered of producers is not cut with the log.
    case producerTableNotCut
    /// Compaction goes up to the log's end.
    case compactsAboveWatermark
    /// Compaction takes the newest record of a key too.
    case compactsNewest
    /// A reader takes answers of a lower epoch than it has seen.
    case readerIgnoresEpoch
    /// Replicas that go are removed before those that come belong to the in-sync set.
    case movesBeforeInSync
    /// A node keeps its copy of a partition that other nodes have.
    case copyElsewhereKept
    /// A damaged copy is kept, though another replica is primary.
    case damagedCopyKept
    /// A primary gives up its damaged copy at once, also when no other has it.
    case damagedPrimaryDrops
    /// The scrub reads keys only, so damage in a follower's log stays.
    case scrubSkipsLogs
    /// A damaged batch is replaced by a copy from which, or after which, compaction has purged deletion markers.
    case repairIgnoresPurges
    /// A damaged log is given up for that of a primary which may be damaged too.
    case replacedByUnverifiedLog
    /// A node that has given up its log while it was elected leads with the next one.
    case leadsWithAnotherLog
    /// Retention goes beyond the high watermark.
    case retentionAboveWatermark
    /// The default retention deletes what a queue or a group needs, or does so when it cannot list them.
    case retentionIgnoresReaders, failedCensusCounts
    /// A follower deletes records by itself.
    case followerTrims
    /// A log that could not be read once is given up as damaged.
    case failedReadIsDamage
    /// A follower with a full disk does not help a new primary to commit what it inherited.
    case fullFollowerStaysSilent
    /// A log that was rolled back keeps its id, and with it its place in the in-sync set.
    case rolledBackLogKeepsID
    /// A replica becomes primary after a restart without comparing its log with the others.
    case electsWithoutComparing
    /// A follower truncates records that it knows to be committed.
    case truncatesCommitted
    /// No replica takes over from a primary that has withdrawn.
    case withdrawnPrimaryStays

    // Ageing.
    /// The tombstone of a topic is collected while an absent node still has one of its logs.
    case tombstoneGoesBeforeLogs
    /// A stored promise without a cell is dropped before the floor covers it.
    case droppedPromiseUncovered
    /// A partition forgets producers without having announced it.
    case evictionUnreported
    /// A listing omits dead keys although only a quorum has responded.
    case liveScanTrustsQuorum
    /// A replica whose log ends within a gap takes that gap for a conflict.
    case gapComparedWhole

    // Unequal disks.
    /// A node does not trail although its disk is slower than the others, or trails although they are as slow.
    case slowerDiskUnnoticed, trailsWithoutComparing
    /// A trailing follower stays out of the in-sync set when it is needed, or leaves a minority in it.
    case trailingFollowerStaysOut, trailingLeavesMinority
    /// A trailing follower leaves an in-sync set whose other members may stand on one site.
    case trailingLeavesOneZone
    /// A node does not trail although it is far from the others, or trails although they are as far from each other.
    case distanceUnnoticed, distantWithoutComparing
    /// A distant node returns as soon as its link is quick for a moment.
    case distantNodeReturnsAtOnce
    /// A distant client gets no turn at a busy key, or one that outlasts its retry by far.
    case distantClientStarves, distantTurnNeverEnds

    // Promises that move with their keys.
    /// A new owner lacks the floor that covers unstored promises.
    case copyWithoutFloor

    // Backups.
    /// A node acknowledges changes between its pin and the end of the pause.
    case pinDoesNotPause
    /// A pin stays usable after its pause has timed out.
    case pinOutlivesPause
    /// A log is compacted while a backup reads it.
    case pinnedLogCompacted
    /// A pinned log is served after it was truncated or replaced.
    case pinIgnoresTruncation
    /// A pinned log ends at the high watermark that its replica knows.
    case pinEndsAtWatermark
    /// A backup reads keys from fewer nodes than a quorum.
    case backupWithoutQuorum
    /// A backup counts a node that is recovering its keys.
    case backupCountsRecovering
    /// A backup reads a log that is not in the in-sync set.
    case backupReadsAnyLog
    /// A restarted follower takes its log for complete at a new primary's high watermark.
    case watermarkConfirmsLog
    /// A backup appends a plan's batch although the log has it.
    case backupRepeatsBatches

    // Consumer groups.
    /// A member that has lost its partition commits all the same.
    case groupTokenUnchecked
    /// Members keep their leases to the end, and take those of others at once then.
    case groupLeaseWithoutMargin
    /// A member commits a position before one that is committed.
    case groupCommitGoesBack
    /// A member commits before it hands on.
    case groupCommitsFirst

    /// The rules of registers and of the ring.
    package static let ofRegisters = Array(allCases.prefix { $0 != .appendedBeforeDurable })

    /// The rules of topics.
    package static let ofLogs = Array(
        allCases.drop { $0 != .appendedBeforeDurable }.prefix { $0 != .tombstoneGoesBeforeLogs })

    /// The rules of ageing, unequal disks and moving promises, which only scripts reach.
    package static let ofDrills = Array(
        allCases.drop { $0 != .tombstoneGoesBeforeLogs }.prefix { $0 != .pinDoesNotPause })

    /// The rules of backups.
    package static let ofBackups = Array(allCases.drop { $0 != .pinDoesNotPause }.prefix { $0 != .groupTokenUnchecked })

    /// The rules of consumer groups.
    package static let ofGroups = Array(allCases.drop { $0 != .groupTokenUnchecked })

    /// The rules of the cluster's time.
    package static let ofClocks: [Mutation] = [
        .minorityMovesTime, .loneNodeSetsTime, .loneFloorMovesTime, .startIgnoresRunningNodes, .slewIsUnbounded,
        .leapFollowedAtOnce, .leapStepsTime, .startForgetsLead, .leapNeverFollowed, .timeOfDayStaysAhead,
        .nodesDriftApart, .timeForgetsFloor, .wokenNodeServes, .pausedNodeServes, .lateFloorStepsTime,
        .outageAgesAtOnce, .withdrawnOutageAges, .confirmationUndone, .outageCountsAtOnce, .sleepCountsAtOnce,
        .catchUpCountsAtOnce, .stepNeverTakenBack, .stepNeverCounts, .startForgetsSteps, .stepsStayLocal,
        .nodeAheadServes, .loneCatchUpIsDoubted, .stepBeginsAtEarliestNode, .confirmationEndsAtOnce,
    ]
}
