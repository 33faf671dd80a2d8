import Wire

extension Message {
    /// Whether an observer may send it: it changes nothing, and its response has no user's key, record or credential.
    var isOpenToObservers: Bool {
        switch self {
        case .clusterRequest, .statsRequest, .peersRequest, .featuresRequest, .ping, .reachRequest,
            .aboutRequest, .eventsRequest, .historyRequest, .traceRequest, .describeTopics, .offsetRequest,
            .extentsRequest, .topicCopiesRequest, .queueCopiesRequest, .distantRequest:
            true
        case .repairRequest(let request): !request.begin
        case .changeRing(let request): request.dryRun
        case .readRequest(let request): SystemKeys(request.key)?.isOpenToObservers ?? false
        case .scanRequest(let request): SystemKeys(Key(request.prefix))?.isOpenToObservers ?? false
        case .forward(let forward): (try? forward.request())?.isOpenToObservers ?? false
        default: false
        }
    }
}

extension SystemKeys {
    /// Whether the family holds only settings and positions.
    fileprivate var isOpenToObservers: Bool {
        switch self {
        case .topic, .partition, .queue, .group, .groupMember, .timerPause, .restore, .backup: true
        case .slot, .decision, .outcome, .pendingOutcome, .transactionsEnabled, .response, .settingResponse, .lock,
            .term,
            .queueData, .queueLease,
            .timerID, .timer, .scheduleRoom, .gateway, .deduplication:
            false
        }
    }
}
