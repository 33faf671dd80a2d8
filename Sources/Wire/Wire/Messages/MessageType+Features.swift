extension MessageType {
    /// The feature without which a peer would close the connection over this message; empty for most.
    package var requiredFeature: ProtocolFeatures {
        switch self {
        case .batchQuery, .batchCopies: .batchRepair
        case .diskProbe, .diskProbed: .diskProbes
        case .featuresRequest, .featureReport: .featureReports
        case .compactRequest: .storageCompaction
        default: isObservation ? .observation : []
        }
    }
}
