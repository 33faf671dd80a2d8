/// What both sides of a connection know beyond the first release of the protocol, one bit each.
public struct ProtocolFeatures: OptionSet, Hashable, Sendable {
    /// The bits as `hello` and `challenge` carry them.
    public let rawValue: UInt64

    public init(rawValue: UInt64) { self.rawValue = rawValue }

    // generated: features
    /// Frames may carry the trace that they belong to (frame.md).
    public static let traceContext = ProtocolFeatures(rawValue: 1 << 0)
    /// The messages of the group *Observation* are known.
    public static let observation = ProtocolFeatures(rawValue: 1 << 1)
    /// The messages `marks`, `logQuery` and `logState` are known.
    public static let rollback = ProtocolFeatures(rawValue: 1 << 2)
    /// A node keeps replicas on different hosts when it lays out a ring or places partitions.
    public static let hosts = ProtocolFeatures(rawValue: 1 << 4)
    /// A node takes `forward`.
    public static let forwarding = ProtocolFeatures(rawValue: 1 << 7)
    /// The messages `batchQuery` and `batchCopies` are known.
    public static let batchRepair = ProtocolFeatures(rawValue: 1 << 8)
    /// A `writeRequest` may carry the flag that bounds its version (frame.md).
    public static let boundedWrites = ProtocolFeatures(rawValue: 1 << 10)
    /// The messages `diskProbe` and `diskProbed` are known.
    public static let diskProbes = ProtocolFeatures(rawValue: 1 << 11)
    /// The messages `featuresRequest` and `featureReport` are known.
    public static let featureReports = ProtocolFeatures(rawValue: 1 << 12)
    /// The message `compactRequest` is known.
    public static let storageCompaction = ProtocolFeatures(rawValue: 1 << 13)
    /// The messages of the group *Transactions* and cells with intents are known.
    public static let transactions = ProtocolFeatures(rawValue: 1 << 14)
    /// The messages of the group *Backups* are known.
    public static let backupPins = ProtocolFeatures(rawValue: 1 << 15)
    /// The messages and stored formats that release 0.4.0 adds are known.
    public static let fourthRelease = ProtocolFeatures(rawValue: 1 << 16)
    /// The messages and stored formats that release 0.5.0 adds are known.
    public static let fifthRelease = ProtocolFeatures(rawValue: 1 << 17)
    /// The messages and stored formats that release 0.6.0 adds are known.
    public static let sixthRelease = ProtocolFeatures(rawValue: 1 << 18)
    /// The messages and stored formats that release 0.7.0 adds are known.
    public static let seventhRelease = ProtocolFeatures(rawValue: 1 << 19)
    /// The messages and stored formats that release 0.8.0 adds are known.
    public static let eighthRelease = ProtocolFeatures(rawValue: 1 << 20)
    // end of generated

    /// What this program knows.
    public static let known: ProtocolFeatures = [
        .traceContext, .observation, .rollback, .hosts, .forwarding, .batchRepair,
        .boundedWrites, .diskProbes, .featureReports, .storageCompaction, .transactions, .backupPins, .fourthRelease,
        .fifthRelease, .sixthRelease, .seventhRelease, .eighthRelease,
    ]
}
