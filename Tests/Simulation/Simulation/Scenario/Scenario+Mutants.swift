import NodeCore

extension Scenario {
    /// Whether the scenario has the faults that a mutant needs in order to show. A search skips the others, which matters
    /// for the few mutants that only one scenario in thousands catches.
    package func suits(_ mutant: Mutant) -> Bool {
        switch mutant {
        case .node(.stopForgetsPromises): stopsOnPurpose
        case .node(.evictedPromiseForgotten): limits.replica.unstoredPromisesMax == 2
        case .node(.fastPathWithoutPromise): aim == .promisedPaths
        case .node(.versionBoundIgnored), .node(.boundRefusedWithoutCommit), .node(.earlyRefusalKeepsTurn):
            hasBoundedWrites
        case .node(.slowDiskUnnoticed), .node(.withdrawsWithoutComparing), .node(.withdrawnPrimaryStays):
            hasSlowDisksAtEnd
        case .node(.rollbackKeepsCollected): aim == .collection && kinds.contains(.rolledBackDisks)
        case .node(.lostKeyIsForgotten): kinds.contains(.damagedRegisters)
        case .node(.leadsWithAnotherLog): clusterDrill == .replacedCandidates
        case .node(.answerEpochUnchecked): clusterDrill == .staleAcknowledgements
        case .node(.damagedPrimaryDrops): clusterDrill == .damagedOnlyReplica
        case .node(.scrubSkipsLogs), .node(.replacedByUnverifiedLog): logs?.hasBitRot == true
        case .node(.repairIgnoresPurges): logs?.hasBitRot == true && logs?.purgesMarkers == true
        case .node(.parkedRequestIgnoresEpoch): hasStalledReads && kinds.contains(where: \.changesRing)
        case .node(.batchChecksFirstFrameOnly):
            batchesFrames && weather.lateCopies > 0.03 && clients.joined().count > 300
                && (weather.lateCopyMs.upperBound > limits.operationAgeMaxMs || kinds.contains(where: \.changesRing))
        case .node(.settlesBelowSeen): !clocksAreTame && limits.repair.repairIntervalMs <= 3_000
        case .node(.parkedRequestIgnoresAge): hasStalledReads && limits.operationAgeMaxMs <= 3_000
        case .node(.expiryListedDespitePromise), .node(.expiringPromiseUnstored):
            [OperationKind.putExpiring, .list].allSatisfy { kind in clients.joined().contains { $0.kind == kind } }
        case .node(.scanSkipsSharedZone): zones == 2 && clients.joined().contains { $0.kind == .list }
        case .node(.fullDiskRefusesCoordination), .node(.fullDiskKeepsExpired), .node(.sweepFreesLiveValues):
            DiskPlan(seed: seed).endsFull
        case .node(.fullDiskKeepsTombstones): DiskPlan(seed: seed).endsFull && hasShortGrace
        case .node(.tombstoneGoesBeforeLogs): clusterDrill == .absentReplicas
        case .node(.droppedPromiseUncovered): clusterDrill == .oldPromises
        case .node(.evictionUnreported): clusterDrill == .evictedProducers
        case .node(.liveScanTrustsQuorum): clusterDrill == .minorityDeletions
        case .node(.gapComparedWhole): clusterDrill == .gaps
        case .node(.slowerDiskUnnoticed), .node(.trailingFollowerStaysOut), .node(.trailingLeavesMinority):
            clusterDrill == .unequalDisks
        case .node(.trailsWithoutComparing): clusterDrill == .equalDisks
        case .node(.distanceUnnoticed): clusterDrill == .distantSite
        case .node(.distantClientStarves), .node(.distantTurnNeverEnds): clusterDrill == .distantSite
        case .node(.trailingLeavesOneZone): clusterDrill == .twoSites
        case .node(.distantWithoutComparing), .node(.distantNodeReturnsAtOnce): clusterDrill == .varyingDistances
        case .node(.copyWithoutFloor): clusterDrill == .movedPromises
        case .link(.levelsOntoDeadNode): Outage.isSingleStop(seed: seed)
        case .transaction(let mutation): transactions.map { suits(mutation, $0) } ?? false
        case .vote(let mutation): suits(mutation)
        default: true
        }
    }

    private func suits(_ mutation: TransactionMutation, _ script: TransactionScript) -> Bool {
        switch mutation {
        case .retryLocksNoReads: drills(.starvation)
        case .validationIgnoresExpiry: drills(.skewedExpiries)
        case .refusedMemberCommits: drills(.lateMembers)
        case .foundBatchAnsweredEarly, .unknownCommitRetried: TransactionDrill(seed: seed) != nil
        case .intentIgnoredEarly, .transactionPassesSlots, .unlistedPlanFinished, .releaseIgnoresIntent:
            drills(.earlierPlans)
        case .commitIgnoresHealth: drills(.sickPartitions)
        case .readBeyondEndUnconfirmed, .isolatedPrimaryReportsEnd: drills(.replacedPrimaries)
        case .fullDiskUnreported: drills(.twoFullDisks)
        case .fullDiskRefusesCancellations: drills(.cancellations)
        case .outcomesUnbudgeted: drills(.outcomeBudgets)
        case .refusalNotStored: script.repeats > 0
        default: true
        }
    }

    private func drills(_ kind: TransactionDrill.Kind) -> Bool { TransactionDrill(seed: seed)?.kind == kind }

    private var clusterDrill: ClusterDrill.Kind { ClusterDrill(seed: seed).kind }

    private var hasStalledReads: Bool {
        let disks = DiskPlan(seed: seed)
        return disks.missChance > 0 && disks.stallChance > 0
    }
}
