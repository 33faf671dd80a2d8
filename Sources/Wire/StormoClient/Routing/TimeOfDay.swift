import NIOCore
package import Wire
import WireTransport

extension StormoClient {
    /// The cluster's time of day in milliseconds since 1970, whatever this host's clock shows. Expiries and due times are on its scale.
    package var timeOfDayMs: UInt64 { router.nowMs.less(router.engine.clock.leadMs) }

    /// The cluster's time in milliseconds. It is the scale of versions, and measures durations across a correction of the date.
    package var clusterTimeMs: UInt64 { router.nowMs }

    /// How the cluster's time has related to the time of day.
    package var leads: LeadHistory { router.engine.clock.leads }

    /// The spans that the cluster's time has skipped.
    package var timeSteps: TimeSteps { router.engine.clock.steps }

    /// Converts a time of the cluster, such as that of a version.
    package func timeOfDayMs(ofClusterMs timeMs: UInt64) -> UInt64 { leads.timeOfDayMs(ofClusterMs: timeMs) }

    /// Makes a node trust the clocks of the hosts at once. Returns its clocks afterwards.
    package func confirmClocks(at node: NodeID) async throws(ClientError) -> TimeReading {
        _ = try await router.send(.confirmClocks, to: .node(node), safety: .repeatable)
        guard case .timeReading(let reading) = try await router.send(.timeRequest, to: .node(node), safety: .repeatable)
        else { throw Router.unexpectedAnswer }
        return reading
    }
}

/// Times a link's requests for the cluster's time. They are no operations: nothing waits for them, and none is repeated.
struct ClockProbe {
    /// Responses are recognised by their type.
    private static let requestID = RequestID(.max)

    private var sentMs: UInt64?
    private(set) var distance = LinkDistance()

    /// Returns false if the node still owes a response.
    mutating func send(on connection: Connection) -> Bool {
        guard sentMs == nil else { return false }
        sentMs = SystemClock.monotonicMs
        connection.send(.timeRequest, requestID: Self.requestID, answer: false)
        return true
    }

    /// Returns false if the frame is not the response.
    mutating func receive(_ frame: Frame, correcting clock: ClientClock) -> Bool {
        if case .timeSteps(let steps) = frame.message {
            clock.record(steps)
            return true
        }
        guard frame.header.requestID == Self.requestID, case .timeReading(let reading) = frame.message,
            let sentMs = sentMs.take()
        else { return false }
        clock.record(reading, sentMs: sentMs)
        distance.record(roundTripMs: SystemClock.monotonicMs - sentMs)
        return true
    }
}

extension Message {
    /// Turns the expiries in a response from the cluster's time into times of day.
    func withExpiries(on scale: ExpiryScale) -> Message {
        func shifted(_ ms: UInt64?, _ version: Ballot?) -> UInt64? {
            ms.map { scale.timeOfDayMs(of: $0, setBy: version) }
        }
        func shifted(_ cell: Cell) -> Cell {
            var cell = cell
            cell.expiryMs = shifted(cell.expiryMs, cell.version)
            return cell
        }
        func shifted(_ item: ScanItem) -> ScanItem { ScanItem(key: item.key, cell: shifted(item.cell)) }
        switch self {
        case .readAnswer(var body):
            body.cell = body.cell.map(shifted)
            return .readAnswer(body)
        case .writeAnswer(var body):
            (body.expiryMs, body.current) = (shifted(body.expiryMs, body.version), body.current.map(shifted))
            return .writeAnswer(body)
        case .scanAnswer(var body):
            body.items = body.items.map(shifted)
            return .scanAnswer(body)
        case .watchAnswer(var body):
            body.items = body.items.map(shifted)
            return .watchAnswer(body)
        case .transacted(var body):
            for index in body.reads.indices { body.reads[index].cell = body.reads[index].cell.map(shifted) }
            for (index, write) in body.writes.enumerated() {
                body.writes[index].expiryMs = shifted(write.expiryMs, write.version)
            }
            return .transacted(body)
        default: return self
        }
    }
}
