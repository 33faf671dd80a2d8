import Wire

/// Something that needs action.
package struct Problem: Encodable, Sendable, Hashable {
    /// What it is, for scripts.
    package enum Kind: String, Encodable, Sendable, CaseIterable {
        case noRing = "no_ring"
        case noQuorum = "no_quorum"
        case cutOff = "cut_off"
        case gatewayCutOff = "gateway_cut_off"
        case nodeDown = "node_down"
        case nodeReinstalled = "node_reinstalled"
        case sharedHost = "shared_host"
        case sharedZone = "shared_zone"
        case noAnswer = "no_answer"
        case readOnly = "read_only"
        case recovering = "recovering"
        case wrongClock = "wrong_clock"
        case notConnected = "not_connected"
        case noData = "no_data"
        case noPrimary = "no_primary"
        case notWritable = "not_writable"
        case underReplicated = "under_replicated"
        case topicsUnknown = "topics_unknown"
        case diskFull = "disk_full"
        case outcomeBudget = "outcome_budget"
        case slowDisk = "slow_disk"
        case certificateExpires = "certificate_expires"
        case certificateExpired = "certificate_expired"
        case credentialsUnusable = "credentials_unusable"
        case differentVersions = "different_versions"
        case wrongVersion = "wrong_version"
        case differentSettings = "different_settings"
        case ignoredZone = "ignored_zone"
        case unfinishedRestore = "unfinished_restore"
        case dataDirectoryLost = "data_directory_lost"
        case damagedData = "damaged_data"
        case nodePaused = "node_paused"
        case inSyncFlapping = "in_sync_flapping"
        case slowRequests = "slow_requests"
        case writesSlowed = "writes_slowed"
        case logConflict = "log_conflict"
        case queueUnavailable = "queue_unavailable"
        case queueWithoutTopic = "queue_without_topic"
        case queueLosesRecords = "queue_loses_records"
        case queueNearRetention = "queue_near_retention"
        case readerHoldsRecords = "reader_holds_records"
        case transactionStuck = "transaction_stuck"
        case scheduledOverdue = "scheduled_overdue"
        case mergesBehind = "merges_behind"
        case deadSpace = "dead_space"
        case backupFailing = "backup_failing"
        /// Only `stormo doctor` looks for it.
        case applicationStopped = "application_stopped"

        /// How bad it is.
        package var severity: Severity {
            switch self {
            case .noRing, .noQuorum, .noData, .noPrimary, .notWritable, .certificateExpired, .queueUnavailable,
                .gatewayCutOff:
                .down
            default: .degraded
            }
        }
    }

    /// What it is, for scripts.
    package let kind: Kind
    /// What is wrong, in a few words.
    package let text: String
    /// What to do about it: a command where there is one.
    package let fix: String
    /// Whether it ends by itself, mostly within a second.
    package let isPassing: Bool

    package init(_ kind: Kind, _ text: String, fix: String, isPassing: Bool = false) {
        self.kind = kind
        self.text = text
        self.fix = fix
        self.isPassing = isPassing
    }

    private enum CodingKeys: CodingKey { case kind, text, fix }

    /// Both on one line.
    package var line: String { "\(text): \(fix)" }
}

extension Problem {
    /// The only problem that a gateway knows of while it reaches no node.
    package static let gatewayCutOff = Problem(
        .gatewayCutOff, "this gateway reaches no node, so the state of the cluster is unknown",
        fix: "run 'stormo status' on another host; if that works, check the network of this gateway")

    /// How a node is started again that is down or hangs.
    static func start(_ member: RingMember) -> String {
        member.address.hasPrefix("127.")
            ? "'stormo up' starts it again once its process has ended: kill one that hangs"
            : "start it again (systemctl restart \(unit(of: member)))"
    }

    /// The systemd unit that runs a node.
    static func unit(of member: RingMember) -> String {
        NodeName(member.name).number.map { "stormo-node@\($0)" } ?? "stormo-node"
    }

    /// What to do about the certificate of a node that ends or has ended.
    static func renewal(on node: String) -> String {
        "renew it with 'stormo cert renew' and copy it to \(node), which takes it over by itself"
    }
}
