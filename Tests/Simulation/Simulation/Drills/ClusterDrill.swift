import NodeCore
import Wire

/// A script for a rule of ageing, unequal disks, distances, moving promises or logs, which random faults hardly reach. The seeds take the kinds in turn.
struct ClusterDrill {
    enum Kind: CaseIterable {
        case absentReplicas, oldPromises, evictedProducers, deadKeys, minorityDeletions, leftovers, gaps
        case unequalDisks, equalDisks
        case movedPromises, movedPromisesOfFive
        case distantSite, twoSites, varyingDistances
        case damagedOnlyReplica, staleAcknowledgements, replacedCandidates
    }

    /// With these, the periods of a node pass in seconds.
    static var shortLimits: CoreLimits {
        var limits = CoreLimits()
        (limits.operationTimeoutMs, limits.operationAgeMaxMs, limits.clockDriftMaxMs) = (400, 400, 20)
        (limits.virtualNodes, limits.repair.hintRetryPauseMs, limits.coordinator.roundTimeoutMs) = (2, 100, 50)
        return limits
    }

    let seed: UInt64

    var kind: Kind { Kind.allCases[Int(seed % UInt64(Kind.allCases.count))] }
    /// Counts the seeds of one kind.
    var variant: UInt64 { seed / UInt64(Kind.allCases.count) }
    var key: Key { Key("\(seed)-0") }

    func run() -> RunResult { RunResult(failures: play().map { [Failure(check: "\(kind)", detail: $0)] } ?? []) }

    /// Returns what went wrong.
    private func play() -> String? {
        let ageing = AgeingDrill(seed: seed, limits: Self.shortLimits)
        return switch kind {
        case .absentReplicas: deleteTopicWithoutReplica()
        case .oldPromises: collectStoredPromise()
        case .evictedProducers: ageing.evictProducers()
        case .deadKeys: ageing.listAmongDeadKeys()
        case .minorityDeletions: ageing.listDeletionOfMinority()
        case .leftovers: LeftoverDrill(seed: seed, limits: Self.shortLimits).run()
        case .gaps: ageing.returnWithinGap()
        case .unequalDisks: publishBesideSlowerDisk()
        case .equalDisks: slowAllDisks()
        case .movedPromises: moveUnstoredPromise(replicas: 3)
        case .movedPromisesOfFive: moveUnstoredPromise(replicas: 5)
        case .distantSite: publishBesideDistantSite() ?? competeFromDistantSite()
        case .twoSites: publishFromOneSite()
        case .varyingDistances: varyDistances()
        case .damagedOnlyReplica: damageOnlyReplica()
        case .staleAcknowledgements: acknowledgeUnderEarlierEpoch()
        case .replacedCandidates: replaceLogDuringElection()
        }
    }
}
