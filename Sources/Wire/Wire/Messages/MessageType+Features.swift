extension MessageType {
    /// Whether it is about a single key. Such frames that arrive in a row are handled as one batch.
    package var isBatched: Bool {
        switch self {
        case .readRequest, .readAnswer, .writeRequest, .namedWrite, .writeAnswer, .prepare, .promise, .accept,
            .accepted, .refused,
            .replicaRead, .replicaState:
            true
        default: false
        }
    }

    /// The feature without which a peer would close the connection over this message; empty for most.
    package var requiredFeature: ProtocolFeatures {
        switch self {
        case .batchQuery, .batchCopies: .batchRepair
        case .spaceReport: .fourthRelease
        case .diskProbe, .diskProbed: .diskProbes
        case .diskReport, .liveScan: .sixthRelease
        case .linkReport, .topicCopiesRequest, .distanceReport, .distantRequest, .distantNodes: .seventhRelease
        case .changeKeySet, .keySetRequest, .namedWrite, .queueCopiesRequest: .eighthRelease
        case .featuresRequest, .featureReport: .featureReports
        case .clockRequest, .clockReading, .confirmClocks: .fourthRelease
        case .timeRequest, .timeReading: .fifthRelease
        case .extentsRequest, .extents: .fourthRelease
        case .changeInterests, .signalRequest, .signals, .deleteIncarnation: .fourthRelease
        case .compactRequest: .storageCompaction
        case .transact, .transacted, .hold, .held, .release, .publishTagged: .transactions
        case .pin, .pinned, .keepPin, .unpin, .scanPin, .fetchPin, .pinnedLog: .backupPins
        default: isObservation ? .observation : []
        }
    }
}
