import NodeCore
import Wire
import WireProbe
import WireTransport

/// Those who look at this node's frames. Together they may use a share of the node's time; what passes while it is used up is
/// counted and not looked at. Confined to the event loop.
final class TapHub: FrameObserver {
    /// Somebody who waits for an answer.
    private struct Waiting {
        let request: RequestID
        let untilMs: UInt64
    }

    private struct Viewer {
        let connection: Connection
        var tap: FrameTap?
        var census: FrameCensus?
        /// How many frames had not been looked at at its last answer.
        var skippedBefore: UInt64
        var waiting: Waiting?
        var lastAskedMs: UInt64

        mutating func skipped(of all: UInt64) -> UInt64 {
            defer { skippedBefore = all }
            return all - skippedBefore
        }
    }

    /// A client that has not asked for this long has gone away, in milliseconds.
    private static let idleMaxMs: UInt64 = 60_000
    /// Clients that look at the same time.
    private static let viewersMax = 8

    private var viewers: [Viewer] = []
    /// The nanoseconds of the event loop that looking may take. A quiet node saves a second's share for a burst of frames.
    private var budget: TokenBucket
    /// Frames that passed while no time was left to look at them.
    private var skipped: UInt64 = 0
    private var numbers: [ObjectIdentifier: UInt32] = [:]
    private var lastNumber: UInt32 = 0

    /// Whether nobody may look.
    private let isOff: Bool

    /// Looking may take `percent` of the event loop's time; with 0 nobody can.
    init(percent: Int) {
        budget = TokenBucket(perSecond: max(0, percent) * 10_000_000)
        isOff = percent == 0
    }

    /// Who looks at the next frame: nobody, mostly, or nobody since the time for it is used up.
    func next() -> TapHub? {
        guard !viewers.isEmpty else { return nil }
        guard budget.hasTokens else {
            skipped += 1
            return nil
        }
        return self
    }

    // MARK: FrameObserver

    func passed(_ bytes: UnsafeRawBufferPointer, _ message: Message, isReceived: Bool, on connection: Connection) {
        // What is shown must not be shown again.
        guard !message.isOfTap else { return }
        let startNs = SystemClock.monotonicNs
        let passing = FrameTap.Passing(
            bytes: bytes, message: message, isReceived: isReceived, connection: number(of: connection),
            peer: connection.peer.name, address: connection.remoteAddress, atUs: SystemClock.wallUs,
            isToNode: connection.peer.role == .node)
        for index in viewers.indices {
            viewers[index].tap?.look(at: passing)
            viewers[index].census?.count(passing)
        }
        budget.spend(Double(SystemClock.monotonicNs - startNs))
    }

    /// The address stands for the peer, because the name in a refused handshake is not proven.
    func passedInHandshake(_ bytes: UnsafeRawBufferPointer, _ error: ErrorMessage, isReceived: Bool, address: String) {
        let startNs = SystemClock.monotonicNs
        lastNumber += 1
        let passing = FrameTap.Passing(
            bytes: bytes, message: .error(error), isReceived: isReceived, connection: lastNumber, peer: address,
            address: address, atUs: SystemClock.wallUs)
        for index in viewers.indices { viewers[index].tap?.look(at: passing) }
        budget.spend(Double(SystemClock.monotonicNs - startNs))
    }

    private func number(of connection: Connection) -> UInt32 {
        if let number = numbers[ObjectIdentifier(connection)] { return number }
        lastNumber += 1
        numbers[ObjectIdentifier(connection)] = lastNumber
        return lastNumber
    }

    // MARK: Clients

    /// What is recorded of a client that begins to look.
    struct Notice {
        /// For the audit log.
        let text: String
        /// For those who may not see names of keys.
        let textWithoutKey: String
    }

    /// Takes a request of a client that looks. Returns what to record when it begins.
    func receive(_ message: Message, _ request: RequestID, on connection: Connection, nowMs: UInt64) -> Notice? {
        if isOff {
            let detail = "this node does not show its frames: its setting node.tap-cpu is 0"
            connection.send(.error(ErrorMessage(code: .notReady, detail: detail)), requestID: request, answer: true)
            return nil
        }
        var index = viewers.firstIndex { $0.connection === connection }
        if index == nil {
            guard viewers.count < Self.viewersMax else {
                let detail = "\(viewers.count) clients look at this node's frames already, the most there may be"
                connection.send(
                    .error(ErrorMessage(code: .overloaded, detail: detail)), requestID: request, answer: true)
                return nil
            }
            viewers.append(Viewer(connection: connection, skippedBefore: skipped, lastAskedMs: nowMs))
            index = viewers.count - 1
        }
        guard let index else { return nil }
        viewers[index].lastAskedMs = nowMs
        switch message {
        case .tapRequest(let tap):
            if let filter = tap.filter { viewers[index].tap = FrameTap(filter: filter) }
            if viewers[index].tap == nil { viewers[index].tap = FrameTap(filter: TapFilter()) }
            viewers[index].waiting = Waiting(request: request, untilMs: nowMs + UInt64(tap.waitMs))
            return tap.filter.map { filter in
                var other = filter
                if !filter.key.isEmpty { other.key = Array("(not shown)".utf8) }
                let text = "looks at this node's frames"
                return Notice(text: text + filter.words, textWithoutKey: text + other.words)
            }
        case .countRequest(let count):
            let isNew = viewers[index].census == nil
            var census = viewers[index].census ?? FrameCensus(nowMs: nowMs)
            let counts = census.take(Int(count.entries), skipped: viewers[index].skipped(of: skipped), nowMs: nowMs)
            viewers[index].census = census
            connection.send(.counts(counts), requestID: request, answer: true)
            let text = "counts this node's frames"
            return isNew ? Notice(text: text, textWithoutKey: text) : nil
        default: return nil
        }
    }

    /// Time has passed: answers what is due. Returns the connections that were written to.
    func tick(nowMs: UInt64) -> [Connection] {
        guard !viewers.isEmpty else { return [] }
        budget.refill(nowMs: Int64(nowMs))
        viewers.removeAll { nowMs >= $0.lastAskedMs + Self.idleMaxMs + UInt64(WireLimits.watchWaitMsMax) }
        var written: [Connection] = []
        for index in viewers.indices {
            guard let waiting = viewers[index].waiting, var tap = viewers[index].tap,
                !tap.isEmpty || nowMs >= waiting.untilMs
            else { continue }
            let startNs = SystemClock.monotonicNs
            let tapped = tap.take(skipped: viewers[index].skipped(of: skipped))
            viewers[index].tap = tap
            viewers[index].waiting = nil
            viewers[index].connection.send(.tapped(tapped), requestID: waiting.request, answer: true)
            written.append(viewers[index].connection)
            budget.spend(Double(SystemClock.monotonicNs - startNs))
        }
        return written
    }

    var hasViewers: Bool { !viewers.isEmpty }

    /// A connection has ended.
    func forget(_ connection: Connection) {
        numbers[ObjectIdentifier(connection)] = nil
        viewers.removeAll { $0.connection === connection }
    }
}

extension Message {
    /// Whether it shows frames to somebody.
    var isOfTap: Bool {
        switch self {
        case .tapRequest, .tapped, .countRequest, .counts: true
        default: false
        }
    }
}
