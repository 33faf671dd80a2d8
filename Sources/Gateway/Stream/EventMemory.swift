import Synchronization
import Wire
import WireTransport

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

    private let slots: ClientSlots
    private let texts = Mutex<[TextID: HeldText]>([:])
    /// How many streams of each client find no room. Has no entry for none.
    private let waiting = Mutex<[String: Int]>([:])
    private let lastSender = Mutex<ObjectIdentifier?>(nil)

    init(sharing slots: ClientSlots) { self.slots = slots }

    /// Takes room to render and send `bytes`, if half of the memory stays free.
    func reserveIfSpare(bytes: Int, for client: String) -> ClientSlots.Slot? {
        slots.acquireIfSpare(for: client, count: GatewayMemory.copies * bytes)
    }

    /// Waits for that room as long as it takes, because the client would only connect again.
    func reserve(bytes: Int, for client: String) async throws -> ClientSlots.Slot {
        waiting.withLock { $0[client, default: 0] += 1 }
        defer { waiting.withLock { $0[client] = $0[client].flatMap { $0 > 1 ? $0 - 1 : nil } } }
        return try await slots.acquire(for: client, count: slots.fitting(GatewayMemory.copies * bytes), waitMs: nil)
    }

    /// Whether a stream waits for memory that this client may be holding.
    func isWanted(from client: String) -> Bool {
        let (isByOwn, isByAny) = waiting.withLock { ($0[client] != nil, !$0.isEmpty) }
        return isByOwn || isByAny && !slots.hasRoomForShare
    }

    /// Records that a stream has made a large text, and returns whether another stream made the one before.
    func recordText(of sink: StreamSink) -> Bool {
        lastSender.withLock { exchange(&$0, with: ObjectIdentifier(sink)) } != ObjectIdentifier(sink)
    }

    /// Takes over a text and its slot. If another stream of the client holds the same text, both are freed at once.
    /// - Returns: the bytes to write, and what the stream must call when they are written.
    func hold(_ bytes: consuming [UInt8], in slot: ClientSlots.Slot, for client: String)
        -> (chunk: StreamChunk, release: () -> Void)
    {
        let (id, own) = (TextID(client: client, hash: XXH64.hash(bytes)), StreamChunk(bytes))
        let held = texts.withLock { texts in
            texts[id, default: HeldText(chunk: own, slot: slot)].streams += 1
            return texts[id].flatMap { $0.streams > 1 ? $0.chunk : nil }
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
        texts.withLock { texts in
            texts[id]?.streams -= 1
            return texts[id]?.streams == 0 ? texts.removeValue(forKey: id) : nil
        }?.slot.release()
    }
}
