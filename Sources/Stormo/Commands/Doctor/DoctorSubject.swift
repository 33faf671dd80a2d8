import Diagnosis

/// The name of one of `doctor`'s checks. Every kind of problem belongs to one, so none can decide the exit code unseen.
enum DoctorSubject: String {
    case keys, nodes, connections, clocks, disks, storage, topics, queues, latency, redundancy, certificates, versions,
        settings, applications, backups

    init(of kind: Problem.Kind) {
        switch kind {
        case .noRing, .noQuorum, .cutOff, .unfinishedRestore, .transactionStuck, .scheduledOverdue: self = .keys
        case .nodeDown, .nodeReinstalled, .noAnswer, .recovering, .logConflict: self = .nodes
        case .notConnected, .gatewayCutOff: self = .connections
        case .wrongClock: self = .clocks
        case .readOnly, .diskFull, .outcomeBudget, .slowDisk, .dataDirectoryLost, .damagedData: self = .disks
        case .mergesBehind, .deadSpace: self = .storage
        case .noData, .noPrimary, .notWritable, .underReplicated, .topicsUnknown: self = .topics
        case .queueUnavailable, .queueWithoutTopic, .queueLosesRecords, .queueNearRetention, .readerHoldsRecords:
            self = .queues
        case .nodePaused, .inSyncFlapping, .slowRequests, .writesSlowed: self = .latency
        case .sharedHost, .sharedZone: self = .redundancy
        case .certificateExpires, .certificateExpired, .credentialsUnusable: self = .certificates
        case .differentVersions, .wrongVersion: self = .versions
        case .differentSettings, .ignoredZone: self = .settings
        case .applicationStopped: self = .applications
        case .backupFailing: self = .backups
        }
    }
}
