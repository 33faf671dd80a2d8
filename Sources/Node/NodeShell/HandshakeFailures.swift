import NodeCore
import Wire
import WireTransport

/// Decides which failed handshakes are logged, and when a node that no peer admits gives up.
struct HandshakeFailures {
    private let givesUpAfterMs: UInt64
    private var hasJoined = false
    private var refusals: [String: ErrorMessage] = [:]
    /// A refusal that came after `givesUpAfterMs`. An earlier one may be from a peer that has died since.
    private var lateRefusal: String?
    private var pause = LogPause()
    private var gatewayRefusedMs: UInt64?

    /// Several times the longest pause between a gateway's attempts to connect, in milliseconds.
    private static let gatewayRefusalShownMs: UInt64 = 3_000

    init(givesUpAfterMs: UInt64) { self.givesUpAfterMs = givesUpAfterMs }

    /// The refusal that ends this node; nil once any peer has admitted it.
    var fatalRefusal: String? { hasJoined ? nil : lateRefusal }

    func statistics(nowMs: UInt64) -> [NodeStatistics.Item] {
        let isRecent = gatewayRefusedMs.map { nowMs < $0 + Self.gatewayRefusalShownMs } ?? false
        return [Statistic.refusesGatewayVersion.item(isRecent ? 1 : 0)]
    }

    mutating func recordSuccess(with address: String) {
        refusals[address] = nil
        hasJoined = true
    }

    /// Returns the line for the log, if there is one. `isExpected` silences everything but a new refusal.
    mutating func record(_ reason: CloseReason, with address: String, isExpected: Bool, nowMs: UInt64)
        -> (NoteLevel, String)?
    {
        if case .refused(let error) = reason, VersionMismatch(in: error.detail)?.isOfGateway == true {
            gatewayRefusedMs = nowMs
        }
        if case .refusedByPeer(let error) = reason {
            let line = "\(address) refused this node: \(error.detail)"
            // The first node of an upgrade is refused by all others, and waits for them.
            if nowMs > givesUpAfterMs, error.code != .wrongVersion { lateRefusal = line }
            if refusals.updateValue(error, forKey: address) != error { return (.error, line) }
        }
        guard !isExpected, let skipped = pause.next(nowMs: nowMs) else { return nil }
        let others = skipped == 0 ? "" : "; so did \(skipped) others, without a line of their own"
        return (.warning, "connection from \(address) ended before its handshake: \(reason)\(others)")
    }
}
