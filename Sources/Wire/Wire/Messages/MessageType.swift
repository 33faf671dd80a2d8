/// The number of a message on the wire. Numbers never change their meaning; retired ones stay reserved.
///
/// The lists are made from `proto-spec/messages.json` by `proto-spec/generate.py`.
package enum MessageType: UInt16, Sendable, Hashable, CaseIterable {
    // generated: types
    // Handshake and errors.
    case hello = 1
    case challenge = 2
    case proof = 3
    case welcome = 4
    case error = 5

    // The cluster.
    case clusterRequest = 16
    case clusterState = 17
    case statsRequest = 18
    case stats = 19
    case peersRequest = 20
    case peers = 21
    case featuresRequest = 22
    case featureReport = 23
    case compactRequest = 24

    // Backups.
    case pin = 25
    case pinned = 26
    case keepPin = 27
    case unpin = 28
    case scanPin = 29
    case fetchPin = 30
    case pinnedLog = 31

    // Keys, between client and coordinator.
    case readRequest = 32
    case readAnswer = 33
    case writeRequest = 34
    case writeAnswer = 35
    case scanRequest = 36
    case scanAnswer = 37
    case watchRequest = 38
    case watchAnswer = 39
    case namedWrite = 62
    case changeKeySet = 46
    case keySetRequest = 47

    // Transactions.
    case transact = 40
    case transacted = 41
    case publishTagged = 45

    // Votes.
    case voteRequest = 144
    case voteAnswer = 145
    case voteQuery = 146
    case voteUpdate = 147
    case horizonRequest = 148
    case horizon = 149
    case votesRequest = 150
    case votesPage = 151
    case waitsRequest = 152
    case waits = 153

    // Topics, between client and node.
    case createTopic = 48
    case describeTopics = 49
    case topics = 50
    case deleteTopic = 51
    case deleted = 52
    case produce = 53
    case produced = 54
    case fetch = 55
    case fetched = 56
    case offsetRequest = 57
    case offsetAnswer = 58
    case alterTopic = 59
    case electPrimary = 60
    case elected = 61
    case forward = 63

    // Keys, between coordinator and replica.
    case prepare = 64
    case promise = 65
    case accept = 66
    case accepted = 67
    case refused = 68
    case replicaRead = 69
    case replicaState = 70
    case replicaScan = 71
    case liveScan = 88
    case replicaPage = 72
    case subscribe = 73
    case subscribed = 74
    case changedKeys = 75

    // Queues.
    case changeInterests = 76
    case signalRequest = 77
    case signals = 78
    case deleteIncarnation = 79

    // Topics, between primary and follower.
    case append = 80
    case appended = 81
    case reconfigured = 82
    case logQuery = 83
    case logState = 84
    case batchQuery = 85
    case batchCopies = 86
    case spaceReport = 87
    case linkReport = 89

    // Ring and membership.
    case bootstrapRequest = 96
    case bootstrapVote = 97
    case gossip = 98
    case ringRequest = 99
    case ringState = 100
    case rangesTransferred = 101
    case changeRing = 102
    case ringPlan = 103
    case forgetMember = 104
    case done = 105
    case diskProbe = 106
    case diskProbed = 107
    case distanceReport = 90
    case distantRequest = 91
    case distantNodes = 92
    case diskReport = 111

    // Time.
    case confirmClocks = 110

    // Copies and comparisons between replicas.
    case rangeRequest = 112
    case rangePage = 113
    case treeRequest = 114
    case tree = 115
    case collect = 116
    case collected = 117
    case repairRequest = 118
    case repairStatus = 119
    case marks = 120

    // Listings.
    case extentsRequest = 121
    case extents = 122
    case topicCopiesRequest = 123
    case queueCopiesRequest = 124

    // Time and dates.
    case timeRequest = 126
    case timeReading = 127
    case timeSteps = 93

    // Observation.
    case ping = 128
    case pong = 129
    case reachRequest = 130
    case reach = 131
    case aboutRequest = 132
    case about = 133
    case eventsRequest = 134
    case events = 135
    case historyRequest = 136
    case history = 137
    case tapRequest = 138
    case tapped = 139
    case countRequest = 140
    case counts = 141
    case traceRequest = 142
    case spans = 143
    // end of generated

    /// The greatest body that this message may have, in bytes, after decompression. It is checked against the header
    /// before a byte of the body is read.
    package var bodyBytesMax: Int {
        switch self {
        // generated: bodies
        case .clusterRequest, .statsRequest, .peersRequest, .featuresRequest, .compactRequest, .pin, .keepPin,
            .unpin, .fetchPin, .keySetRequest, .voteQuery, .voteUpdate, .horizon, .votesRequest, .waitsRequest,
            .offsetRequest, .offsetAnswer, .elected, .subscribed, .signalRequest, .reconfigured, .logQuery,
            .logState, .batchQuery, .spaceReport, .ringRequest, .rangesTransferred, .done, .diskProbe,
            .diskProbed, .distanceReport, .distantRequest, .diskReport, .confirmClocks, .repairRequest,
            .repairStatus, .timeRequest, .ping, .pong, .reachRequest, .aboutRequest, .eventsRequest,
            .historyRequest, .countRequest, .traceRequest:
            64
        case .hello, .challenge, .proof, .welcome, .error, .scanPin, .watchRequest, .voteAnswer, .horizonRequest,
            .electPrimary, .subscribe, .deleteIncarnation, .linkReport, .changeRing, .forgetMember,
            .distantNodes, .rangeRequest, .treeRequest, .marks, .topicCopiesRequest, .queueCopiesRequest,
            .timeReading, .timeSteps, .tapRequest:
            4_096
        case .gossip:
            1_048_576
        case .readRequest, .scanRequest, .createTopic, .describeTopics, .deleteTopic, .deleted, .produced,
            .fetch, .alterTopic, .prepare, .promise, .refused, .replicaRead, .replicaScan, .liveScan, .appended,
            .bootstrapVote, .extentsRequest, .extents:
            1_052_672
        case .clusterState, .stats, .peers, .featureReport, .pinned, .pinnedLog, .readAnswer, .writeRequest,
            .writeAnswer, .scanAnswer, .watchAnswer, .namedWrite, .changeKeySet, .transact, .transacted,
            .publishTagged, .voteRequest, .votesPage, .waits, .topics, .produce, .fetched, .forward, .accept,
            .accepted, .replicaState, .replicaPage, .changedKeys, .changeInterests, .signals, .append,
            .batchCopies, .bootstrapRequest, .ringState, .ringPlan, .rangePage, .tree, .collect, .collected,
            .reach, .about, .events, .history, .tapped, .counts, .spans:
            16_777_216
        // end of generated
        }
    }

    /// Whether it is part of the agreement between nodes: from anybody else it could take promises or cut logs.
    package var isBetweenNodes: Bool {
        switch self {
        // generated: partners
        case .publishTagged, .voteRequest, .voteQuery, .voteUpdate, .horizonRequest, .votesRequest, .prepare,
            .accept, .replicaRead, .replicaScan, .liveScan, .subscribe, .changedKeys, .append, .appended,
            .reconfigured, .logQuery, .logState, .batchQuery, .batchCopies, .spaceReport, .linkReport,
            .bootstrapRequest, .bootstrapVote, .ringRequest, .ringState, .rangesTransferred, .diskProbe,
            .diskProbed, .distanceReport, .diskReport, .rangeRequest, .treeRequest, .collect, .marks:
            true
        default: false
        // end of generated
        }
    }
}
