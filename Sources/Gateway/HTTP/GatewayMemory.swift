import Wire
import WireTransport

/// The shares of a gateway's memory, counted in bytes for each client. Small bodies, responses and events are not counted: the bounds
/// on requests and streams limit them.
struct GatewayMemory: Sendable {
    /// The largest size that is not counted, in bytes.
    static let smallBytesMax = 64 << 10
    /// Data is in memory about three times on its way: as it came, parsed or rendered, and in the buffer of a connection.
    static let copies = 3
    /// What one page of a node takes here, in bytes.
    static let pageBytes = copies * WireLimits.valueBytesMax

    /// What one value of a parsed body takes on average, in bytes. Its text may have only two.
    private static let treeValueBytes = 64

    let bodies: ClientSlots
    private let trees: ClientSlots
    let pages: ClientSlots
    let responses: ClientSlots
    /// Shares the memory of `responses`.
    let events: EventMemory
    private let waitMs: UInt64

    init(_ limits: GatewayLimits, countRefusal: @escaping @Sendable () -> Void) {
        func share(_ what: String, _ bytes: Int) -> ClientSlots {
            ClientSlots(
                "bytes of gateway.memory for \(what)", capacity: bytes, clientPercent: limits.clientSharePercent,
                countRefusal: countRefusal)
        }
        bodies = share("request bodies", limits.bodyMemoryBytes)
        trees = share("parsed bodies", limits.bodyMemoryBytes / 2)
        pages = share("listings and other large reads", limits.pageMemoryBytes)
        responses = share("unread responses", limits.responseMemoryBytes)
        events = EventMemory(sharing: responses)
        waitMs = limits.memoryWaitMs
    }

    /// Takes room for one page from the cluster. Throws 503 if none becomes free in time.
    func reservePage(for call: Call) async throws -> ClientSlots.Slot {
        try await pages.acquire(for: call.identity.name, count: Self.pageBytes, waitMs: waitMs)
    }

    /// Takes room to parse a body. Throws 503 if none becomes free in time.
    func reserveTree(values: Int, for call: Call) async throws -> ClientSlots.Slot {
        try await trees.acquire(
            for: call.identity.name, count: trees.fitting(values * Self.treeValueBytes), waitMs: waitMs)
    }
}

extension ClientSlots {
    /// Takes slots as soon as they are free. Throws 503 after `waitMs`, if that is given.
    func acquire(for client: String, count: Int, waitMs: UInt64?) async throws -> Slot {
        let deadlineMs = waitMs.map { SystemClock.monotonicMs + $0 } ?? .max
        var backoff = Backoff(pauseMs: 2...100)
        while SystemClock.monotonicMs < deadlineMs {
            if let slot = acquireIfFree(for: client, count: count) { return slot }
            try await Task.sleep(for: .milliseconds(backoff.pause(jitter: .random(in: 0 ... .max))))
        }
        return try acquire(for: client, count: count)
    }
}
