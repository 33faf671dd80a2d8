import NodeCore
import Wire

/// Something that must hold at every moment of a run, whatever clients see of it.
protocol Invariant {
    /// What a failure is called.
    var name: String { get }

    /// Looks at what has happened; says what is wrong with it.
    mutating func check(_ event: ClusterEvent, in cluster: VirtualCluster) -> String?
}

/// All of them.
enum Invariants {
    static func all(_ workload: Workload) -> [any Invariant] {
        switch workload {
        case .registers, .queues: ofRegisters()
        case .logs, .transactions, .backups, .timers, .retries, .names, .claims, .recoveries, .shapes, .outages,
            .sites,
            .drills, .watches, .readers:
            ofRegisters() + ofLogs()
        // It runs no nodes, but only their clocks, which `ClockCluster` checks at every step.
        case .clocks: []
        case .groups: ofRegisters() + [GroupRegistersFollow()]
        }
    }

    private static func ofRegisters() -> [any Invariant] {
        [
            BallotsAreUsedOnce(), RepliesAreDurable(), PromisesStay(), VersionsAreImmutable(), EpochsAreDecidedOnce(),
            LostReplicasAreSilent(), EpochsMatch(), OldFramesAreRefused(), ConditionsArePromised(),
            OnlyOldCellsAreDropped(), DamagedKeysAreRecovered(),
            CopiesAreOfMajorities(), GivenUpIsGone(), OldImagesAreSilent(), ReadsNeverBlock(), PreparesAreCurrent(),
            ListedExpiriesAreUnpromised(), GivenPromisesHold(),
            VotesAreEarned(), VerdictsHold(),
        ]
    }
}

extension Message {
    /// Whether a replica reports with it what it holds or has promised.
    var isWordOfReplica: Bool {
        switch self {
        case .promise, .accepted, .replicaState, .refused, .rangePage, .replicaPage, .tree, .collected: true
        default: false
        }
    }
}

extension Key {
    /// Whether it is a register that several nodes agree on: also those of rings, which each node keeps for itself.
    var isReplicated: Bool { !isLocal || bytes.dropFirst(2).starts(with: Array("ring/".utf8)) }
}

/// A key at a node.
struct NodeKey: Hashable {
    let node: Int
    let key: Key
}
