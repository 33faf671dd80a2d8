import Synchronization
import Wire
import WireTransport

/// The client's hybrid clock: stamps its requests and takes in the stamps of answers. It goes by the cluster's time, as round trips
/// to the nodes measure it. Before the first one it goes by this host's clock unless their stamps contradict it.
final class ClientClock: Sendable {
    private struct State {
        var clock: HybridClock
        var nodes = RemoteClocks()
        let driftMaxMs: UInt64
        /// What has to be added to the monotonic clock for the cluster's time; nil before the first reading.
        var measuredMs: Int64?
        // What has to be added to the monotonic clock for this host's and for the time that the client goes by.
        private var hostMs: Int64 = 0
        private var offsetMs: Int64 = 0

        init(driftMaxMs: UInt64) {
            clock = HybridClock(driftMaxMs: driftMaxMs)
            self.driftMaxMs = driftMaxMs
        }

        /// The time that the client goes by, in milliseconds since 1970. `hasNews` says that a node's clock has changed.
        mutating func physicalMs(_ now: (wallMs: UInt64, monotonicMs: Int64), hasNews: Bool = false) -> UInt64 {
            let hostMs = Int64(clamping: now.wallMs) - now.monotonicMs
            // The two clocks are read one after the other, so they seem to move a little.
            if let measuredMs {
                offsetMs = measuredMs
            } else if hasNews || abs(hostMs - self.hostMs) > 2 {
                self.hostMs = hostMs
                offsetMs = nodes.agreed(with: hostMs, driftMaxMs: Int64(clamping: driftMaxMs))
            }
            let physicalMs = UInt64(max(0, now.monotonicMs + offsetMs))
            // A clock that was set back: nothing was promised by stamps that every node refuses.
            if clock.latest.milliseconds > physicalMs + driftMaxMs {
                clock = HybridClock(floor: HybridTime(milliseconds: physicalMs), driftMaxMs: driftMaxMs)
            }
            return physicalMs
        }
    }

    /// All nodes adopt a new lead within so many milliseconds. An older one that comes later is that of another cluster.
    private static let spreadingMs: Int64 = 5_000

    private let state: Mutex<State>
    /// With the monotonic time at which a node has last reported it.
    private let history = Mutex((leads: LeadHistory(), heardMs: Int64(0)))
    private let knownSteps = Mutex(TimeSteps())
    /// Those of `history` and `knownSteps`, for the path of every response.
    private let lead = Atomic<Int64>(0)
    private let hasSteps = Atomic(false)

    var leads: LeadHistory { history.withLock { $0.leads } }

    var steps: TimeSteps { knownSteps.withLock { $0 } }

    /// Nil if expiries are times of day as they are stored.
    var expiryScale: ExpiryScale? {
        leadMs == 0 && !hasSteps.load(ordering: .relaxed) ? nil : ExpiryScale(leadMs: leadMs, steps: steps)
    }

    /// How far the cluster's time is ahead of the time of day, in milliseconds.
    var leadMs: Int64 { lead.load(ordering: .relaxed) }

    /// A clock that refuses stamps further ahead than `driftMaxMs`.
    init(driftMaxMs: UInt64) {
        state = Mutex(State(driftMaxMs: driftMaxMs))
    }

    /// A stamp for a request.
    func now() -> HybridTime {
        let now = Self.now
        return state.withLock { state in
            let physicalMs = state.physicalMs(now)
            return state.clock.now(physicalMs: physicalMs)
        }
    }

    /// Takes in a node's stamp; when it is too far ahead, gives by how many milliseconds it is, and takes nothing in.
    func merge(_ time: HybridTime, from node: NodeID) -> UInt64? {
        let now = Self.now
        return state.withLock { state in
            let hasNews = state.nodes.heard(time.milliseconds, from: node, atMs: now.monotonicMs)
            // The cluster's time may step forward between two readings.
            let stampedMs = Int64(time.milliseconds) - now.monotonicMs
            if let measuredMs = state.measuredMs, stampedMs - measuredMs > state.driftMaxMs / 2 {
                let agreedMs = state.nodes.agreed(with: measuredMs, driftMaxMs: Int64(clamping: state.driftMaxMs))
                state.measuredMs = max(measuredMs, min(stampedMs, agreedMs))
            }
            let physicalMs = state.physicalMs(now, hasNews: hasNews)
            let isAccepted = state.clock.merge(time, physicalMs: physicalMs)
            return isAccepted ? nil : time.milliseconds - physicalMs
        }
    }

    func record(_ steps: TimeSteps) {
        knownSteps.withLock { $0 = max($0, steps) }
        hasSteps.store(true, ordering: .relaxed)
    }

    /// Moves the time by as little as a reading demands, so that a slow round trip adds no error.
    func record(_ reading: TimeReading, sentMs: UInt64) {
        guard let timeMs = reading.timeMs else { return }
        let now = Self.now
        let bounds = ClockBounds(timeMs, sentMs: sentMs, receivedMs: UInt64(now.monotonicMs))
        history.withLock { known in
            guard reading.leads.changedMs >= known.leads.changedMs || now.monotonicMs > known.heardMs + Self.spreadingMs
            else { return }
            known = (reading.leads, now.monotonicMs)
            lead.store(reading.leads.leadMs, ordering: .relaxed)
        }
        // A cluster's time never goes back, so these are the steps of another one.
        knownSteps.withLock { if $0.changedMs > timeMs + UInt64(Self.spreadingMs) { $0 = TimeSteps() } }
        state.withLock { state in
            let presentMs = Int64(state.physicalMs(now)) - now.monotonicMs
            state.measuredMs = bounds.nearest(to: presentMs)
        }
    }

    private static var now: (wallMs: UInt64, monotonicMs: Int64) {
        (SystemClock.wallMs, Int64(clamping: SystemClock.monotonicMs))
    }
}
