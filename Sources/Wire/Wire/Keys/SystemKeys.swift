/// The families of replicated system keys, by prefix. No switch here has a default, so a new family has to state every rule.
package enum SystemKeys: String, CaseIterable, Sendable {
    /// The plans of 0.3.0 to 0.8.0, which `SlotMigration` finishes.
    case slot = "txn/"
    case outcome = "txn-outcome/"
    /// Releases up to 0.8.0 wrote these. Nothing reads them.
    case pendingOutcome = "txn-pending/"
    case decision = "txn-decision/"
    /// Holds `SlotMarker`. Clusters that ran 0.3.0 to 0.8.0 also have the bare prefix, which nothing reads.
    case transactionsEnabled = "txn-enabled"
    case response = "idempotent/"
    /// The same for a deletion or a setting, which is the way out of a full disk.
    case settingResponse = "idempotent-setting/"
    case lock = "lock/"
    case term = "term/"
    case queue = "queue/"
    case queueData = "queue-data/"
    case queueLease = "queue-lease/"
    case group = "group/"
    case groupMember = "group-member/"
    case timerID = "timer-id/"
    case timer = "timer/"
    case timerPause = "timer-pause/"
    case scheduleRoom = "schedule-room"
    case restore = "restore"
    case topic = "topic/"
    case partition = "partition/"
    case gateway = "gateway/"
    case deduplication = "queue-dedup/"
    case backup = "backup/"

    /// What a replica with a full disk stores beside deletions, which it takes of every key.
    package enum FullDiskRule: Sendable {
        /// Freeing space depends on these registers.
        case always
        /// Small registers that keep work going. They may grow by a bounded amount.
        case withinAllowance
        /// The registers of transactions that only delete or acknowledge, and the claims of settings. They have an allowance of their own.
        case forTransactions
        case deletionsOnly
    }

    /// How a backup holds a family.
    package enum BackupRule: Sendable {
        /// Key by key and unchanged, like the keys of users.
        case copied
        /// The backup selects or converts the content, and a restore writes new registers from it.
        case rebuilt
        /// The registers mean nothing in another cluster.
        case omitted
    }

    /// The heading under which operators see a family's disk space.
    package enum Account: String, CaseIterable, Sendable {
        case outcomes, timers, queues, coordination
    }

    /// What ends the registers of a family (docs/operations/storage.md). Their tombstones go after `node.grace`.
    package enum End: Sendable {
        /// Each is written with a time to live.
        case expiry
        /// Each is deleted with its queue, topic, group or schedule, or when its work is done.
        case deletion
        /// Some stay, but no more than the cluster's nodes and accounts need. The others expire or are deleted.
        case constantRest
    }

    /// The families by the first byte of their names.
    private static let prefixes = (0...UInt8.max).map { initial in
        allCases.filter { $0.rawValue.utf8.first == initial }.map { (family: $0, bytes: $0.prefix) }
    }

    /// Nil for a user's key, a node's own, and a family of a later release.
    package init?(_ key: Key) {
        guard key.isSystem, key.bytes.count > 1,
            let entry = Self.prefixes[Int(key.bytes[1])].first(where: { key.bytes.starts(with: $0.bytes) })
        else { return nil }
        self = entry.family
    }

    package var prefix: [UInt8] { [0] + rawValue.utf8 }

    /// Returns the key that has `name` after the family's prefix.
    package func key(_ name: String = "") -> Key { .system(rawValue + name) }

    /// Coordinators refuse a client's write by the same rule, before any replica sees it.
    package var onFullDisk: FullDiskRule {
        switch self {
        case .topic, .partition, .transactionsEnabled, .decision: .always
        case .lock, .term, .queue, .queueData, .queueLease, .group, .groupMember, .timerPause, .restore, .backup,
            .gateway:
            .withinAllowance
        case .slot, .outcome, .pendingOutcome, .settingResponse: .forTransactions
        case .response, .timer, .timerID, .scheduleRoom, .deduplication: .deletionsOnly
        }
    }

    /// Copied families are saved in the order of the cases, so a restored timer finds its id.
    package var inBackup: BackupRule {
        switch self {
        case .outcome, .queueData, .timerID, .timer: .copied
        case .slot, .queue, .group, .topic, .gateway: .rebuilt
        case .pendingOutcome, .decision, .transactionsEnabled, .response, .settingResponse, .lock, .term, .queueLease,
            .groupMember, .timerPause,
            .scheduleRoom, .restore, .partition, .deduplication, .backup:
            .omitted
        }
    }

    /// `LeftoverDrill` holds each family to it.
    package var end: End {
        switch self {
        case .outcome, .response, .settingResponse, .lock, .term, .queueLease, .groupMember, .deduplication, .decision:
            .expiry
        case .pendingOutcome, .queue, .queueData, .group, .timerID, .timer, .timerPause, .restore, .topic, .partition:
            .deletion
        case .slot, .transactionsEnabled, .scheduleRoom, .gateway, .backup: .constantRest
        }
    }

    package var account: Account {
        switch self {
        case .outcome, .pendingOutcome, .response, .settingResponse: .outcomes
        case .timer, .timerID, .scheduleRoom: .timers
        case .queue, .queueData, .queueLease, .deduplication: .queues
        case .slot, .decision, .transactionsEnabled, .lock, .term, .group, .groupMember, .timerPause, .restore, .topic,
            .partition,
            .gateway, .backup:
            .coordination
        }
    }
}
