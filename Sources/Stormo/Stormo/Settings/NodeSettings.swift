import Settings
import Wire

/// Settings of `stormo node`.
enum NodeSettings {
    static let name = Setting.text(
        .node, "name", bytesMax: 255,
        "Name of the node, shown to operators. Unique in the cluster. A node called HOST@NUMBER shares its host with the "
            + "node HOST and the other numbers, and never holds a replica of the same data as they do.")
    static let instance = Setting.integer(
        .node, "instance", default: 1, in: 1...64,
        "Number of the node on a host whose nodes share one configuration. From 2 on, node N is called NAME@N, adds N - 1 "
            + "to its ports, and keeps its data in DATA-N.")
    static let listen = Setting.address(
        .node, "listen", default: "127.0.0.1:7400",
        "Address and port where the node listens for nodes, gateways and clients.")
    static let advertise = Setting.address(
        .node, "advertise",
        "Address at which others reach the node, when it is not the one it listens on: behind address translation, or when "
            + "it listens on all addresses.")
    static let data = Setting.path(
        .node, "data",
        "Data directory of the node. It is created when missing, and used by one node at a time.")
    static let restored = Setting.toggle(
        .node, "restored", default: false,
        "The data directory was restored from a snapshot or a copy. The node recovers from the other nodes before it "
            + "votes or leads. Give it for one start, and to a minority of the nodes.")
    static let acceptRollback = Setting.toggle(
        .node, "accept-rollback", default: false,
        "A majority of the data directories was restored. The node serves its old data, although acknowledged writes "
            + "may be lost. Give it to all nodes for one start; it overrides node.restored.")
    static let bootstrapExpect = Setting.integer(
        .node, "bootstrap-expect", default: 3, in: 1...1_024, unit: "nodes",
        "How many of the seeds must be up to bootstrap a new cluster; more than half of them. Ignored once the cluster "
            + "exists, and by a node that is not among its seeds: it only joins."
    )
    static let zone = Setting.text(
        .node, "zone", default: "default", bytesMax: 255,
        "Failure domain of the node (rack, room, site). Replicas are spread over different zones when there are enough."
    )
    /// The most replicas that `replicationRatio` gives.
    static let replicasByRatioMax = 16
    static let replicationFactor = Setting.integer(
        .node, "replication-factor", default: 3, in: 1...WireLimits.ringMembersMax, unit: "replicas",
        aliases: [EnvironmentAlias("REPLICATION_FACTOR")],
        "Replicas of every key. Read when the cluster is bootstrapped; 'stormo ring set-replicas' changes it later. A "
            + "smaller cluster has as many replicas as nodes.")
    static let replicationRatio = Setting.number(
        .node, "replication-ratio", default: nil, in: 0...1, aliases: [EnvironmentAlias("REPLICATION_RATIO")],
        "Replicas of every key as a share of the seeds, rounded, and at most \(replicasByRatioMax). Ignored if it is 0 or "
            + "node.replication-factor is given."
    )
    static let virtualNodes = Setting.integer(
        .node, "virtual-nodes", default: 64, in: 1...1_024, unit: "tokens",
        aliases: [EnvironmentAlias("VIRTUAL_NODES")],
        "Tokens that this node gives each member when it bootstraps the ring or adds to it, so use one value on all "
            + "nodes. Members keep their tokens. More tokens spread keys more evenly.")
    static let connectionsMax = Setting.integer(
        .node, "connections-max", default: nil, in: 2...1_000_000, unit: "connections",
        "Open connections from others, nodes included. Further ones are refused; some places are reserved for nodes. "
            + "Default: what the limit of open files allows, at most 10000.")

    static let memory = Setting.bytes(
        .node, "memory", default: "1GiB", in: (256 << 20)...(1 << 40),
        "Memory that the node divides among caches, recent writes, scans, watches and connections. Requests beyond their "
            + "share wait or are refused as overloaded. Unless given, at most half of the memory limit of the "
            + "process or its cgroup.")

    // MARK: Storage

    static let cacheBytes = Setting.bytes(
        .node, "cache-bytes", default: "64MiB", in: 0...(1 << 40),
        "Memory for the cache of keys read from disk; 0 disables the cache. Unless given, a sixteenth of node.memory.")
    static let cacheItems = Setting.integer(
        .node, "cache-items", default: 1_000_000, in: 0...(1 << 30), unit: "keys",
        aliases: [EnvironmentAlias("MAX_CACHE_ITEMS")],
        "Most keys in the cache of keys read from disk; 0 disables the cache.")
    static let journalSegmentBytes = Setting.bytes(
        .node, "journal-segment-bytes", default: "64MiB", in: (64 << 10)...(4 << 30),
        "Size of one file of the journal. Up to six are kept, so this bounds the journal's disk space and the time of a "
            + "restart."
    )
    static let memtableBytes = Setting.bytes(
        .node, "memtable-bytes", default: "64MiB", in: (64 << 10)...(16 << 30),
        "Memory for the newest writes, before they are flushed to data files. Unless given, at most a sixteenth of "
            + "node.memory.")

    static let backlogBytes = Setting.bytes(
        .node, "backlog-bytes", default: "64MiB", in: (1 << 20)...(16 << 30),
        "Writes that may wait for the disk, for keys and for topics each. Writers are slowed near this limit, "
            + "and refused as overloaded if they wait too long. Unless given, at most a "
            + "sixteenth of node.memory.")

    // MARK: Work at once

    static let operationsMax = Setting.integer(
        .node, "operations-max", default: 16_384, in: 64...1_000_000, unit: "operations",
        "Operations that the node coordinates at the same time. Further ones are refused as overloaded.")
    static let watchesMax = Setting.integer(
        .node, "watches-max", default: 1_024, in: 1...100_000, unit: "prefixes",
        "Key prefixes that the node watches for clients at the same time. Further ones are refused as overloaded.")

    // MARK: Hints, comparison, copying

    static let hintBytesMax = Setting.bytes(
        .node, "hint-bytes-max", default: "1GiB", in: 0...(1 << 40),
        "Space for hints (writes that another node missed while it was down), for each such node. Beyond that, hints are "
            + "dropped and repair transfers the difference."
    )
    static let hintAgeMax = Setting.duration(
        .node, "hint-age-max", default: "3h", in: 1_000...(30 * 86_400_000),
        "How long hints (writes that another node missed while it was down) are kept. A node that was down for longer is "
            + "brought up to date by repair.")
    static let hintsPerSecond = Setting.integer(
        .node, "hints-per-second", default: 2_000, in: 1...1_000_000, unit: "writes",
        "Hints (writes that another node missed while it was down) delivered per second, so that a node that returns can "
            + "also serve its clients.")
    static let repairInterval = Setting.duration(
        .node, "repair-interval", default: "1h", in: 0...(30 * 86_400_000),
        "How often the node compares its keys with the other replicas; 0 means only when asked by 'stormo repair'.")
    static let repairBytes = Setting.bytes(
        .node, "repair-bytes-per-second", default: "16MiB", in: (64 << 10)...(16 << 30),
        "Most data that repair transfers per second, so that clients keep their share of the disks.")
    static let repairSlice = Setting.duration(
        .node, "repair-slice", default: "1ms", in: 1...1_000,
        "How long the periodic repair reads keys at a time, 25 times a second, on a node that gets over 100 requests a second. Requests wait "
            + "for that long; with more, repair ends sooner.")
    static let scrubInterval = Setting.duration(
        .node, "scrub-interval", default: "7d", in: 0...(365 * 86_400_000),
        "How often the node reads all of its stored data to find and repair damage; 0 means only when asked by 'stormo repair'."
    )
    static let scrubBytes = Setting.bytes(
        .node, "scrub-bytes-per-second", default: "16MiB", in: (64 << 10)...(16 << 30),
        "Most data that the periodic scrub reads per second, so that clients keep their share of the disks.")
    static let copyBytes = Setting.bytes(
        .node, "copy-bytes-per-second", default: "32MiB", in: (64 << 10)...(16 << 30),
        "Most data that the node copies per second while the ring changes, so that clients keep their share of the disks."
    )
    static let copyKeys = Setting.integer(
        .node, "copy-keys-per-second", default: 10_000, in: 1...10_000_000, unit: "keys",
        "Most keys that the node copies per second while the ring changes, whatever their size.")
    static let catchUpBytes = Setting.bytes(
        .node, "catch-up-bytes-per-second", default: "64MiB", in: (64 << 10)...(16 << 30),
        "Most data that the node sends per second to replicas of topics that lag behind. The rate adapts to their disks; "
            + "lower this only where the network link is needed for something else.")
    static let partitionMovesMax = Setting.integer(
        .node, "partition-moves-max", default: 64, in: 1...10_000, unit: "partitions",
        "Partitions of topics that are moved at the same time when nodes join, leave or are replaced.")
    static let balanceInterval = Setting.duration(
        .node, "balance-interval", default: "10s", in: 100...86_400_000,
        "How often the placement of all partitions of topics is checked. Thousands that are in place are checked up to six times less often."
    )
    static let topicReview = Setting.duration(
        .node, "topic-review", default: "10s", in: 100...86_400_000,
        "How often retention runs and changed topic settings are picked up."
    )
    static let compactionBytes = Setting.bytes(
        .node, "compaction-bytes-per-second", default: "16MiB", in: (64 << 10)...(16 << 30),
        "Most data that compaction of topics reads per second, so that clients keep their share of the disks."
    )
    static let compactionBytesMin = Setting.bytes(
        .node, "compaction-bytes-min", default: "1MiB", in: 1...(1 << 40),
        "Compact a partition when at least this much has been written to it since the last pass, and once after a restart."
    )
    static let compactionDirty = Setting.integer(
        .node, "compaction-dirty-percent", default: 50, in: 0...10_000, unit: "per cent",
        "Compact a partition only when it has grown by this share since the last pass.")
    static let compactionMemory = Setting.bytes(
        .node, "compaction-memory", default: "64MiB", in: (64 << 10)...(16 << 30),
        "Memory for the keys of a partition during compaction. A partition with more keys is compacted in several passes. "
            + "Unless given, a sixteenth of node.memory."
    )
    static let deletionMarkerAge = Setting.duration(
        .node, "deletion-marker-age", default: "1d", in: 0...(365 * 86_400_000),
        "How long a deletion marker (a record with a key and no value) stays in a compacted topic at least, so that "
            + "readers see it."
    )
    static let grace = Setting.duration(
        .node, "grace", default: "1d", in: 2_000...(365 * 86_400_000),
        "How long deleted keys are remembered at least, so that a node that was down does not bring them back. The same on "
            + "every node.")

    // MARK: Times

    static let operationTimeout = Setting.duration(
        .node, "operation-timeout", default: "2s", in: 50...60_000,
        "How long an operation may take before it fails with 'no quorum' or 'outcome unknown'."
    )
    static let roundTimeout = Setting.duration(
        .node, "round-timeout", default: "400ms", in: 10...60_000, unit: "ms",
        "How long the replicas may take to answer one round of an operation before it is tried another way. Part of "
            + "operation-timeout.")
    static let readHedge = Setting.duration(
        .node, "read-hedge", default: "20ms", in: 1...60_000, unit: "ms",
        "How long a read waits for the first replicas before it also asks the others.")
    static let clockDriftMax = Setting.duration(
        .node, "clock-drift-max", default: "500ms", in: 10...60_000, unit: "ms",
        "How far the times of two nodes may differ. Messages from further ahead are refused. The same on every node."
    )
    static let clockLeapWait = Setting.duration(
        .node, "clock-leap-wait", default: "10m", in: 1_000...2_592_000_000,
        "How long most hosts' clocks must stay ahead after a leap before dated timers follow them, and after an outage before retention counts it. The same on every node."
    )
    static let operationAgeMax = Setting.duration(
        .node, "operation-age-max", default: "1m", in: 1_000...3_600_000,
        "Messages that were sent longer ago than this are refused. The same on every node.")
    static let inSyncTimeout = Setting.duration(
        .node, "in-sync-timeout", default: "300ms", in: 50...60_000, unit: "ms",
        "How long a replica of a partition may lag before it is removed from the in-sync set.")
    static let producerAgeMax = Setting.duration(
        .node, "producer-age-max", default: "7d", in: 60_000...(365 * 86_400_000),
        "How long an idle producer is remembered, so that batches which it sends again are not stored twice.")
    static let probeInterval = Setting.duration(
        .node, "probe-interval", default: "200ms", in: 20...60_000, unit: "ms",
        "How often the node probes another member. Together with probe-timeout and suspicion this decides how soon a dead "
            + "node is noticed."
    )
    static let probeTimeout = Setting.duration(
        .node, "probe-timeout", default: "100ms", in: 10...60_000, unit: "ms",
        "How long a member may take to answer a probe before other members are asked to probe it too.")
    static let probesIndirect = Setting.integer(
        .node, "probes-indirect", default: 3, in: 0...16, unit: "members",
        "Members that are asked to probe a member which did not answer.")
    static let suspicion = Setting.integer(
        .node, "suspicion", default: 4, in: 1...64, unit: "× log₁₀(n+1) probe intervals",
        "How long a member that does not answer is suspected before it is declared dead.")

    // MARK: Observation

    static let slowRequest = Setting.duration(
        .node, "slow-request", default: "200ms", in: 0...3_600_000, unit: "ms",
        "Requests that take longer are recorded with where their time went; 'stormo trace' shows them. 0 records none.")
    static let tapCPU = Setting.integer(
        .node, "tap-cpu", default: 1, in: 0...100, unit: "per cent",
        "Most of the node's time that 'stormo wire tap' and 'stormo wire top' may take. Frames that pass when it is used up "
            + "are not looked at; 0 disables both.")
    static let tracesMax = Setting.integer(
        .node, "traces-max", default: 20_000, in: 100...10_000_000, unit: "spans",
        "Recorded parts of traces that the node keeps in memory, of slow requests and of others each.")

    static let tracesPerSecond = Setting.integer(
        .node, "traces-per-second", default: 100, in: 0...1_000_000, unit: "requests a second",
        "Requests whose trace is recorded since their sender asks for it. Further ones are served without; slow ones are "
            + "recorded all the same.")

    // MARK: Start and stop

    static let refusedTimeout = Setting.duration(
        .node, "refused-timeout", default: "8s", in: 100...600_000,
        "How long a starting node keeps trying when all others refuse it. They refuse a restarted node until they know "
            + "that its previous run has ended."
    )
    static let drain = Setting.duration(
        .node, "drain", default: "2s", in: 0...600_000,
        "On shutdown: how long the node may take to answer requests that are under way. Must be shorter than shutdown-grace."
    )
    static let clientsLeave = Setting.duration(
        .node, "clients-leave", default: "500ms", in: 0...600_000, unit: "ms",
        "On shutdown: how long to wait for clients to disconnect. Part of `node.drain`."
    )

    /// In the order of the reference.
    static let all: [SettingDefinition] = [
        name.definition, instance.definition, listen.definition, advertise.definition, data.definition,
        restored.definition, acceptRollback.definition, bootstrapExpect.definition,
        zone.definition, replicationFactor.definition, replicationRatio.definition, virtualNodes.definition,
        connectionsMax.definition,
        memory.definition, cacheBytes.definition, cacheItems.definition,
        journalSegmentBytes.definition.forTests, memtableBytes.definition, backlogBytes.definition,
        operationsMax.definition,
        watchesMax.definition, hintBytesMax.definition, hintAgeMax.definition, hintsPerSecond.definition,
        repairInterval.definition, repairBytes.definition, repairSlice.definition.forTests, scrubInterval.definition,
        scrubBytes.definition, copyBytes.definition,
        copyKeys.definition,
        catchUpBytes.definition, partitionMovesMax.definition, balanceInterval.definition.forTests,
        topicReview.definition.forTests,
        compactionBytes.definition, compactionBytesMin.definition, compactionDirty.definition,
        compactionMemory.definition, deletionMarkerAge.definition,
        grace.definition,
        operationTimeout.definition, roundTimeout.definition.forTests, readHedge.definition.forTests,
        clockDriftMax.definition,
        clockLeapWait.definition,
        operationAgeMax.definition, inSyncTimeout.definition, producerAgeMax.definition, probeInterval.definition,
        probeTimeout.definition,
        probesIndirect.definition.forTests, suspicion.definition, refusedTimeout.definition.forTests, drain.definition,
        clientsLeave.definition.forTests, slowRequest.definition, tapCPU.definition, tracesMax.definition,
        tracesPerSecond.definition,
    ]
}
