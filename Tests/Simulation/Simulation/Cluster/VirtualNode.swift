import Membership
import NodeCore
import Wire

/// A node of a virtual cluster with what is around it: its disk, its clock, its life.
final class VirtualNode {
    /// The core; nil while the node is down.
    var node: Node?
    /// Its disk.
    var store = MemoryStore()
    /// How often it has started.
    var run = 0
    /// How far its wall clock is from the true time, in milliseconds.
    var skewMs: Int64 = 0
    /// Time of a sync of its disk, in milliseconds; nil for the cluster's.
    var syncMs: ClosedRange<UInt64>?
    /// A sync under way: up to which entry, since when, until when.
    var sync: (through: JournalSequence, sinceMs: UInt64, untilMs: UInt64)?
    /// The reads of the loads under way.
    var loads: [LoadID: [StoreRead]] = [:]
    /// The process stands still until then.
    var pausedUntilMs: UInt64 = 0
    /// What has arrived meanwhile, in order.
    var arrivals: [NodeInput] = []
    var batches = FrameBatches()
    /// The stamp that the frames of the present step share.
    var stamp: (time: HybridTime, epoch: Epoch)?
    /// Its ticks come at this time of every ten milliseconds.
    var tickPhaseMs: UInt64 = 0
    var tickedMs: UInt64 = 0
    private let id: NodeID
    private let name: String
    private let zone: String

    init(id: NodeID, name: String? = nil, zone: String = "") {
        self.zone = zone
        self.id = id
        self.name = name ?? "n\(id.rawValue)"
    }

    /// Whether `node` is set. Comparing that with nil would copy the whole core.
    private(set) var isUp = false

    /// Starts the node with a core, or stops it.
    func replaceCore(by core: Node?) {
        isUp = core != nil
        node = core
    }

    /// The identity of its present run.
    var identity: PeerIdentity {
        PeerIdentity(
            role: .node, id: id, name: name, incarnation: UInt64(max(run, 1)),
            address: "n\(id.rawValue):1", zone: zone)
    }

    /// Hands an input to the core. Returns a read of it that would have blocked on a real disk.
    func handle(_ input: NodeInput, at time: NodeTime) -> StoreRead? {
        let loaded = if case .loaded(let id) = input { loads.removeValue(forKey: id) ?? [] } else { [StoreRead]() }
        store.coldReads?.beginInput(loaded: loaded)
        node?.handle(input, at: time)
        return store.coldReads?.endInput()
    }

    /// Begins the sync that the core demands. Entries join a sync up to the moment at which it begins.
    func planSync(nowMs: UInt64, takingMs: () -> UInt64) {
        guard store.hasUnsynced, let demand = node?.syncDemand() else { return }
        if let running = sync {
            if running.sinceMs >= nowMs { sync?.through = store.applied }
        } else if demand != .later {
            let sinceMs = if case .afterPause(let us) = demand { nowMs + us / 1_000 } else { nowMs }
            sync = (store.applied, sinceMs, sinceMs + takingMs())
        }
    }

    /// The highest ballot that the replica treats as promised for a key, or will after its start.
    func promise(for key: Key) -> Ballot {
        guard let unstored = node?.unstoredPromises.promised(for: key) else { return store.durablePromise(key) }
        return max(unstored, store.registers[key]?.promised ?? .zero, store.durableRegister(key).promised)
    }

    static let tickMs: UInt64 = 10

    /// When it has something to do of its own after `nowMs`, or at it when it was not done yet; nil while it is down.
    func nextMs(after nowMs: UInt64) -> UInt64? {
        guard isUp else { return nil }
        let sinceTick = (nowMs + Self.tickMs - tickPhaseMs) % Self.tickMs
        let tick = sinceTick == 0 && tickedMs != nowMs ? nowMs : nowMs + Self.tickMs - sinceTick
        return arrivals.isEmpty ? max(min(tick, sync?.untilMs ?? .max), pausedUntilMs) : pausedUntilMs
    }
}
