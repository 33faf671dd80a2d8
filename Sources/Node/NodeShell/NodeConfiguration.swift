package import Membership
package import NodeCore
package import NodeStorage
package import WireTransport

/// What a node keeps for those who look at it.
package struct ObservationConfiguration: Sendable {
    /// The program's version.
    package var version = ""
    /// The settings in force, without secrets.
    package var settings: [(name: String, value: String)] = []
    /// Requests that take longer are recorded, in milliseconds; 0: none.
    package var slowRequestMs: UInt64 = 200
    /// Recorded spans of each kind, at most.
    package var spansMax = 20_000
    /// Requests a second that are recorded when they ask for it, at most.
    package var tracesPerSecond = 100
    /// Events that are kept.
    package var eventsMax = 500
    /// What looking at frames may take of the event loop's time, in percent.
    package var tapPercent = 1
}

/// Settings of a node process.
package struct NodeConfiguration: Sendable {
    /// The node's name, unique in the cluster.
    package var name: String
    /// The cluster's name.
    package var clusterName: String
    /// What the node proves itself with to others, and what it accepts of them.
    package var credentials: Credentials
    /// Where it listens, `host:port`; port 0 takes any free one.
    package var listen: String
    /// Where others reach it, `host:port`; nil for the address it listens on.
    package var advertise: String?
    /// Nodes that may be found at first, `host:port` each.
    package var seeds: [String]
    /// The failure domain it stands in.
    package var zone = ""
    /// What the operator says about the data directory at this start.
    package var origin = DirectoryOrigin.unstated
    /// Bounds and times of the core.
    package var core = CoreLimits()
    /// Times of the membership.
    package var membership = MembershipConfiguration()
    /// The data directory and its bounds.
    package var storage: StorageConfiguration
    /// What it keeps for those who look at it.
    package var observation = ObservationConfiguration()
    /// Connections that it takes at a time, those of other nodes included.
    package var connectionsMax = 10_000
    /// Of these, places that only nodes get.
    package var connectionsKeptForNodes = 256
    /// Bytes of answers that may wait for clients to read them. As many may wait for other nodes.
    package var unreadBytesMax = 64 << 20
    /// Connections that may be in their handshake at a time.
    package var handshakesMax = 256
    /// How long a stopping node may take to answer what is in flight, in milliseconds.
    package var drainTimeoutMs: UInt64 = 2_000
    /// How long clients may take at a stop to close their connections, in milliseconds. Stormo's own do at once; others
    /// are not waited for longer.
    package var clientsLeaveMs: UInt64 = 500
    /// How long a starting node that every seed refuses keeps trying before it gives up, in milliseconds: a previous run
    /// under another address must have been declared dead by then.
    package var refusedTimeoutMs: UInt64 = 8_000

    /// Settings with the defaults of the configuration reference.
    package init(
        name: String, clusterName: String, credentials: Credentials, listen: String, seeds: [String],
        dataDirectory: String
    ) {
        self.name = name
        self.clusterName = clusterName
        self.credentials = credentials
        self.listen = listen
        self.seeds = seeds
        storage = StorageConfiguration(directory: dataDirectory)
    }
}

/// Why a node could not run.
package enum NodeError: Error, Sendable, CustomStringConvertible {
    /// Its data directory cannot be used.
    case storage(StorageOpenError)
    /// It cannot listen, or its address is none.
    case transport(String)
    /// The cluster will not have it.
    case refused(String)

    /// Whether the data directory needs another version of the program.
    package var needsOtherVersion: Bool {
        if case .storage(let error) = self { error.needsOtherVersion } else { false }
    }

    /// One line for people.
    package var description: String {
        switch self {
        case .storage(let error): error.description
        case .transport(let detail): detail
        case .refused(let detail): detail
        }
    }
}
