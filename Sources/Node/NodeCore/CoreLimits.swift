/// Every bound and time of the core, each with its unit and reason. Where a bound is hit a
/// `CoreCounter` reports.
package struct CoreLimits: Sendable {
    /// Copies of every key and partition; in force is the lower of this and the number of nodes.
    package var replicationFactor = 3
    /// Tokens of this node on the ring: enough that shares differ by a few per cent, few enough to send around.
    package var virtualNodes: UInt16 = 64
    /// How many initial members the first ring waits for.
    package var bootstrapExpect = 1
    /// How far two clocks may be apart, in milliseconds; a frame from further ahead is refused.
    package var clockDriftMaxMs: UInt64 = 500
    /// How long a leap of most hosts' clocks must last before dated timers follow it, in milliseconds.
    package var clockLeapWaitMs: UInt64 = 600_000
    /// A request sent longer ago than this, in milliseconds, is refused, whatever it asks: it may have been overtaken
    /// by everything since.
    package var operationAgeMaxMs: UInt64 = 60_000
    /// How long an operation may take before its client hears `no_quorum` or `outcome_unknown`, in milliseconds.
    package var operationTimeoutMs: UInt64 = 2_000
    /// Operations that one node coordinates at a time. Sixteen thousand of them are 10 MB of state.
    package var operationsMax = 16_384
    /// How long a tree is waited for, in milliseconds: as many as are made at a time, each as large as may be.
    package var treeTimeoutMs: UInt64 = 20_000
    /// How long a tombstone and a promise are kept at least, in milliseconds: nothing that was sent before may still be on
    /// its way.
    package var graceMs: UInt64 = 86_400_000
    /// Bytes that may wait for the journal before new writes are refused as overloaded.
    package var backlogBytesMax = 64 << 20
    /// The backlog up to which a follower takes records. It is above the one at which primaries delay publishes, so that a publish that has
    /// started can finish.
    var followerBacklogBytesMax: Int { backlogBytesMax / 2 * 3 }
    /// The excess of a memtable at which the paced rate reaches zero, before replicas refuse writes that have started.
    var pacingExcessBytesMax: Int { backlogBytesMax / 4 * 3 }
    /// How long a write or a publish may wait for storage. The rest of the timeout is for replication, or for the client's retry.
    var pacingWaitMsMax: UInt64 { operationTimeoutMs * 2 / 5 }
    /// How far the persisted ballot ceiling runs ahead of the clock, in milliseconds. A restarted node proposes nothing
    /// until its clock has passed the ceiling of the run before; a busy node writes one a half of this time.
    package var ballotCeilingLeadMs: UInt64 = 1_000
    /// How long after its last write of a key a node with costly syncs keeps its ceiling ahead, in milliseconds.
    package var ballotCeilingUpkeepMs: UInt64 = 600_000

    /// How often a change of the ring looks whether it can go on, in milliseconds.
    package var ringStepPauseMs: UInt64 = 200
    /// Registers of one page that a new owner copies: reading them must not hold up the replicas that give them.
    package var copyPageKeys: UInt32 = 256
    /// States of one prefix that are kept for those who watch it, and keys that may wait to be read; beyond it everybody
    /// begins with a scan.
    package var watchStatesMax = 10_000
    /// How long a replica reports its changes without being asked again, in milliseconds.
    package var subscriptionMs: UInt64 = 9_000
    /// A primary that the membership has not met for this time since this node's start, in milliseconds, is taken for
    /// dead: long enough for all nodes of a cluster that starts to find each other.
    package var unseenMemberMs: UInt64 = 10_000
    /// A living node that has had no connection for this time, in milliseconds, counts as cut off from this one.
    package var cutLinkMs: UInt64 = 500
    /// How many other nodes are asked for their clocks at a time, unless the clocks disagree.
    package var clockPollsMax = 4
    /// How often a busy node sends its progress mark to all peers, in milliseconds. The marks in between go to two of them.
    package var markBroadcastMs: UInt64 = 1_000
    /// How long a node without writes of its own leaves the marks of its peers unsaved, in milliseconds.
    package var idleMarksMs: UInt64 = 10_000
    /// How often a busy node makes a progress mark, in milliseconds. A node that has gone quiet saves its own mark, and
    /// those of its peers, within twice this time.
    package var markIntervalMs: UInt64 = 50
    /// The longest time between two ticks of a node that has nothing to do, in milliseconds. Its periodic work may be that late.
    package var idleTickMs: UInt64 = 500
    /// How long a starting node waits for the marks of members that are not known to be dead, in milliseconds.
    package var marksWaitMs: UInt64 = 3_000

    /// Bounds of operations on keys that this node coordinates.
    package var coordinator = Coordinator()
    /// Bounds of this node's own copies of keys.
    package var replica = Replica()
    /// Bounds of partitions of topics.
    package var partitions = Partitions()
    /// Bounds of topics as a whole.
    package var topics = Topics()
    /// When a disk counts as too slow.
    package var disk = Disk()
    /// When a node counts as distant.
    package var distance = Distance()
    /// Bounds of the ring.
    package var ring = Ring()
    /// Bounds of bringing replicas what they missed.
    package var repair = Repair()
    /// Bounds of reading all stored data, and of repairing damaged batches.
    package var scrub = Scrub()
    /// Bounds of transactions.
    package var transactions = Transactions()
    /// Bounds of delayed records and schedules.
    package var timers = Timers()
    /// Bounds of the state that is kept for backups.
    package var pins = Pins()
    /// Bounds of watches of prefixes.
    package var watches = Watches()
    /// The shares of memory that clients' requests may hold.
    package var memory = Memory()
    /// Bounds of waiting for reads from the disk.
    package var loads = Loads()

    /// How old a client's write may be when it comes, in milliseconds: its caller waits for as long as an operation may take, by a clock that
    /// may be a little behind.
    package var clientWriteAgeMaxMs: UInt64 { min(operationAgeMaxMs, operationTimeoutMs + clockDriftMaxMs) }

    /// How old a ballot may be, in milliseconds, to be relied on: replicas may have dropped older promises.
    var resolveAgeMaxMs: UInt64 {
        graceMs > operationAgeMaxMs + clockDriftMaxMs ? graceMs - operationAgeMaxMs - clockDriftMaxMs : 0
    }

    /// How long a node that has lost its state waits before it asks the others, in milliseconds: no operation may count an
    /// answer from before the loss any more. Operations end by their timeout; as much again is for clocks that run unevenly.
    var lossQuietMs: UInt64 { 2 * operationTimeoutMs }

    /// The defaults of the configuration reference.
    package init() {}
}
