import Synchronization

/// The memory for events that are larger than a part, and the streams that wait for some.
///
/// Streams that are not read must not keep it from those that are. So equal texts are held once, and ``StreamPace`` drops a stream that
/// holds one in vain while another stream waits.
final class EventMemory: Sendable {
    private struct TextID: Hashable {
        let client: String
        let hash: UInt64
    }

    private struct HeldText {
        let chunk: StreamChunk
        let slot: ClientSlots.Slot
        var streams = 0
    }

    private struct State {
        var texts: [TextID: HeldText] = [:]
        /// The slots of those texts, by client. Like `waiting`, it has no entry for none.
        var held: [String: Int] = [:]
        /// How many streams of each client find no room, and the most slots that one of them has asked for.
        var waiting: [String: (streams: Int, countMax: Int)] = [:]
    }

    private let slots: ClientSlots
    private let state = Mutex(State())
    private let lastSender = Mutex<ObjectIdentifier?>(nil)

    init(sharing slots: ClientSlots) { self.slots = slots }

    /// Takes room to render and send `bytes`, if half of the memory stays free.
    func reserveIfSpare(bytes: Int, for client: String) -> ClientSlots.Slot? {
        slots.acquireIfSpare(for: client, count: GatewayMemory.copies * bytes)
    }

    /// Waits for that room as long as it takes, because the client would only connect again.
    func reserve(bytes: Int, for client: String) async throws -> ClientSlots.Slot {
        let count = slots.fitting(GatewayMemory.copies * bytes)
        state.withLock { state in
            let others = state.waiting[client] ?? (0, 0)
            state.waiting[client] = (others.streams + 1, max(others.countMax, count))
        }
        defer {
            state.withLock {
                $0.waiting[client] = $0.waiting[client].flatMap { $0.streams > 1 ? ($0.streams - 1, $0.countMax) : nil }
            }
        }
        return try await slots.acquire(for: client, count: count, waitMs: nil)
    }

    /// Whether a stream can get no room unless a held text, which may be this client's, is freed. Texts that are being made do not count.
    func isWanted(from client: String) -> Bool {
        let (share, capacity) = slots.bounds
        return state.withLock { state in
            if let own = state.waiting[client], state.held[client, default: 0] + own.countMax > share { return true }
            return state.waiting.values.map(\.countMax).max().map { state.held.values.reduce($0, +) > capacity }
                ?? false
        }
    }

    /// Records that a stream has made a large text, and returns whether another stream made the one before.
    func recordText(of sink: StreamSink) -> Bool {
        lastSender.withLock { exchange(&$0, with: ObjectIdentifier(sink)) } != ObjectIdentifier(sink)
    }

    /// Takes over a text and its slot. If another stream of the client holds the same text under the same hash, both are freed at once.
    /// - Returns: the bytes to write, and what the stream must call when they are written.
    func hold(_ bytes: consuming [UInt8], hash: UInt64, in slot: ClientSlots.Slot, for client: String)
        -> (chunk: StreamChunk, release: () -> Void)
    {
        let (id, own) = (TextID(client: client, hash: hash), StreamChunk(bytes))
        let held = state.withLock { state -> StreamChunk? in
            let earlier = state.texts[id]
            state.texts[id, default: HeldText(chunk: own, slot: slot)].streams += 1
            if earlier == nil { state.held[client, default: 0] += slot.count }
            return earlier?.chunk
        }
        guard let held else { return (own, { self.release(id) }) }
        guard held == own else {
            release(id)
            return (own, slot.release)
        }
        slot.release()
        return (held, { self.release(id) })
    }

    private func release(_ id: TextID) {
        state.withLock { state -> HeldText? in
            state.texts[id]?.streams -= 1
            guard state.texts[id]?.streams == 0, let text = state.texts.removeValue(forKey: id) else { return nil }
            state.held[id.client] = state.held[id.client].flatMap { $0 > text.slot.count ? $0 - text.slot.count : nil }
            return text
        }?.slot.release()
    }
}
