import NodeCore
import Wire

/// What the clients of a scenario use.
package enum Workload: CaseIterable, Sendable {
    /// Keys and locks.
    case registers
    /// Topics.
    case logs
    /// Topics, keys and transactions, of which backups are taken.
    case backups
    /// Registers of consumer groups.
    case groups
    /// The register of a work queue.
    case queues
    /// Transactions over keys, a lock, a queue and topics with retention.
    case transactions
    /// Delayed records and a schedule. `TimerRun` takes only the seed from the scenario.
    case timers
    /// The cluster's time under wrong clocks. `ClockRun` takes only the seed from the scenario.
    case clocks
    /// Puts and publishes with write ids. `RetryRun` takes only the seed from the scenario.
    case retries
    /// Conditional writes and delayed records whose versions name their calls. `RetryRun` takes only the seed from the scenario.
    case names
    /// Requests with idempotency keys through gateways that die and freeze. `RetryRun` takes only the seed from the scenario.
    case claims
    /// Restores, unclean elections and late retries. `RecoveryRun` takes only the seed from the scenario.
    case recoveries
    /// Resized rings and altered topics. `ShapeRun` takes only the seed from the scenario.
    case shapes
    /// Stopped nodes and cut links among many nodes. `OutageRun` takes only the seed from the scenario.
    case outages
    /// A zone that is lost and replaced. `SiteRun` takes only the seed from the scenario.
    case sites
    /// Scripts of ageing, unequal disks and moving promises. `ClusterDrill` takes only the seed from the scenario.
    case drills
    /// Watches of keys and a prefix, beside transactions, expiries and changes of the ring. `WatchRun` takes only the seed.
    case watches
    /// Queues and groups that lag behind the default retention. `ReaderRun` takes only the seed from the scenario.
    case readers

    var hasLogs: Bool { self == .logs || self == .transactions || self == .backups }

    /// The one that should notice that a rule is broken.
    package init(of mutant: Mutant) {
        switch mutant {
        case .queue: self = .queues
        case .vote(.backupSkipsVotes): self = .backups
        case .transaction, .vote: self = .transactions
        case .retry(.namedWriteTakesPromisedPath), .retry(.namedVersionBelowBase), .retry(.overwriteProvesMissing),
            .retry(.twoChangesProveMissing), .retry(.refusalGetsName), .retry(.forgottenWriteCountsAsMissing):
            self = .names
        case .retry: self = .retries
        case .link, .gossip: self = .outages
        case .site: self = .sites
        case .claim: self = .claims
        case .recovery(.minimumNeverRises), .recovery(.minimumNeverFalls), .recovery(.minimumRisesBeforeCopy),
            .recovery(.alterationUnannounced):
            self = .shapes
        case .recovery: self = .recoveries
        case .node(.damagedPrimaryDrops), .node(.answerEpochUnchecked), .node(.leadsWithAnotherLog): self = .drills
        case .node(.retentionIgnoresReaders), .node(.failedCensusCounts): self = .readers
        case .timer: self = .timers
        case .node(let mutation) where Mutation.ofClocks.contains(mutation): self = .clocks
        case .node(let mutation) where Mutation.ofDrills.contains(mutation): self = .drills
        case .node(let mutation) where Mutation.ofBackups.contains(mutation): self = .backups
        case .node(let mutation):
            self =
                Mutation.ofLogs.contains(mutation) ? .logs : Mutation.ofGroups.contains(mutation) ? .groups : .registers
        }
    }
}
