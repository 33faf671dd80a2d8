import Synchronization
import Wire
import WireTransport

/// The largest `node.operation-timeout` and `node.clock-drift-max` that any node has reported to this client, and at least the
/// client's own. Only a client that looks for lost writes asks, as gateways do. They never fall, because a write that was sent under a larger value may still be under way.
package final class NodeTiming: Sendable {
    private let timeout: Atomic<UInt64>
    private let drift: Atomic<UInt64>
    private let keepsBounds = Atomic(true)

    init(_ configuration: ClientConfiguration) {
        timeout = Atomic(configuration.operationTimeoutMs)
        drift = Atomic(configuration.clockDriftMaxMs)
    }

    /// How long a node may work on an operation.
    package var operationTimeoutMs: UInt64 { timeout.load(ordering: .relaxed) }
    /// How far the times of two nodes may differ.
    package var clockDriftMaxMs: UInt64 { drift.load(ordering: .relaxed) }

    /// How long after its stamp a write without a bound can take effect: a node takes it for an operation's timeout and the clocks'
    /// drift, and then works on it for another timeout.
    package var writeLifetimeMs: UInt64 { 2 * operationTimeoutMs + clockDriftMaxMs }

    /// False while a node cannot keep the bounds of writes, as when it paces its writers.
    package internal(set) var takesBoundedWrites: Bool {
        get { keepsBounds.load(ordering: .relaxed) }
        set { keepsBounds.store(newValue, ordering: .relaxed) }
    }

    fileprivate func raise(to statistics: NodeStatistics) {
        timeout.max(statistics[.operationTimeoutMs] ?? 0, ordering: .relaxed)
        drift.max(statistics[.clockDriftMaxMs] ?? 0, ordering: .relaxed)
    }
}

/// Asks a node for its part of `NodeTiming`, once for each connection: a node takes other values only at a start.
struct TimingProbe {
    /// No operation has this id, and responses are recognised by their type.
    private static let requestID = RequestID(.max)

    private(set) var isWaiting = false

    mutating func send(on connection: Connection) {
        isWaiting = true
        connection.send(.statsRequest, requestID: Self.requestID, answer: false)
    }

    /// Returns false if the frame is not the response.
    mutating func receive(_ frame: Frame, raising timing: NodeTiming) -> Bool {
        guard frame.header.requestID == Self.requestID, case .stats(let statistics) = frame.message else {
            return false
        }
        timing.raise(to: statistics)
        isWaiting = false
        return true
    }
}

extension StormoClient {
    /// The nodes' times on which claims and retries depend.
    package var nodeTiming: NodeTiming { router.engine.timing }
}
