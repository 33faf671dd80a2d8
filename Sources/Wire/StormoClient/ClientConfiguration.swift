package import ClusterAccess
public import Wire
public import WireTransport

/// Settings of a client. Every bound has a counter of its name in `StormoClient.statistics`.
public struct ClientConfiguration: Sendable {
    /// Where nodes may be found at first, `host:port` each.
    public var seeds: [String]
    /// The cluster's name; a cluster of another name refuses.
    public var clusterName: String
    /// What this process proves itself with to the cluster, and what it accepts of nodes.
    public var credentials: Credentials { didSet { credentialFiles = nil } }
    /// The files that ``credentials`` were read from, and from which a running client renews them.
    package var credentialFiles: CredentialFiles?
    /// What this process is.
    public var role: Role
    /// Whether it shares stored formats with the other gateways and agents, and so must speak the nodes' own protocol version.
    package var isPartOfCluster = false
    /// Its name, shown to operators.
    public var name: String
    /// How long `StormoClient.connect` waits for the cluster, in milliseconds.
    public var connectTimeoutMs: UInt64 = 5_000
    /// For a client that reports on the cluster: how long `StormoClient.connect` waits while no seed answers and one is silent, in
    /// milliseconds. Such a client also starts without the silent nodes, once one has answered.
    package var silentSeedsWaitMs: UInt64?
    /// How long an operation may take in all, in milliseconds, retries included. A put of 64 KiB or more may first wait three times as
    /// long for overloaded nodes.
    public var operationTimeoutMs: UInt64 = 2_000
    /// Whether a plain write whose node went away waits until it can be found out what became of it, and is done if it was not: half
    /// a second longer than an operation may take. Else, or when that cannot be found out, it ends as `outcomeUnknown` at once.
    public var findsLostWrites = false
    /// How long a publish may take in all, in milliseconds, retries included: longer than a failover, since a batch may be
    /// sent again without being kept twice.
    public var publishTimeoutMs: UInt64 = 10_000
    /// Requests in flight on one connection before further ones are refused as `overloaded`.
    public var inFlightMax: Int = 16_384
    /// How often the ring and the members are asked for when no message brings them, in milliseconds.
    public var refreshIntervalMs: UInt64 = 1_000
    /// Shortest and longest pause before a lost connection is tried again, in milliseconds; it doubles in between.
    public var reconnectPauseMs: ClosedRange<UInt64> = 50...500
    /// How far ahead a node's clock may be, in milliseconds.
    public var clockDriftMaxMs: UInt64 = 500
    /// How long a consumer's lease of a partition lasts without being renewed, in milliseconds.
    public var sessionLeaseMs: UInt64 = 6_000

    /// Settings with the defaults of the configuration reference.
    public init(seeds: [String], clusterName: String, credentials: Credentials, role: Role, name: String) {
        self.seeds = seeds
        self.clusterName = clusterName
        self.credentials = credentials
        self.role = role
        self.name = name
    }

    /// Settings for a cluster that has a secret and no TLS.
    public init(seeds: [String], clusterName: String, secret: [UInt8], role: Role, name: String) {
        self.init(
            seeds: seeds, clusterName: clusterName, credentials: Credentials(secret: secret), role: role, name: name)
    }

    /// The cluster secret of ``credentials``. Setting it keeps the TLS settings, and does not affect copies of this value.
    public var secret: [UInt8] {
        get { credentials.current.secrets.first ?? [] }
        set {
            var contents = credentials.current
            contents.secrets = [newValue]
            credentials = Credentials(contents)
        }
    }
}
