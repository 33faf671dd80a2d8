import JSON
import StormoClient
import Wire

/// What a stream makes of a watch's changes. Streams with equal views share the bytes of their events.
final class WatchView: Hashable, Sendable {
    /// Everything that the events depend on.
    struct Shape: Hashable, Sendable {
        /// The keys that the stream hears of.
        let patterns: [NamePattern]
        /// Distinguishes the stream's ids from those of other watches. Nil for events without ids.
        let tag: String?
        /// Whether an id must not name any key but its event's.
        let hidesOtherKeys: Bool
        /// Whether an event `synced` ends the initial state.
        let marksSync: Bool
    }

    typealias Translate = @Sendable (WatchEvent.Change) -> WatchStream.Event?

    let shape: Shape
    private let translate: Translate
    /// Whether `translate` has a state of its own, so that it must see each change once and serves one stream.
    private let isStateful: Bool
    private let shapeHash: Int

    init(_ shape: Shape, isStateful: Bool, translate: @escaping Translate) {
        (self.shape, self.isStateful, self.translate, shapeHash) = (shape, isStateful, translate, shape.hashValue)
    }

    static func == (left: WatchView, right: WatchView) -> Bool {
        left === right || !left.isStateful && !right.isStateful && left.shape == right.shape
    }

    func hash(into hasher: inout Hasher) { hasher.combine(isStateful ? ObjectIdentifier(self).hashValue : shapeHash) }

    func covers(_ key: Key) -> Bool { shape.patterns.contains { $0.matches(key.bytes) } }

    /// The first words of a stream.
    func opening(at id: WatchID) -> [UInt8] {
        ServerSentEvent.opening(id: shape.tag.map(id.text(tag:)))
    }

    /// Appends the event of a change, if it has one.
    func append(_ change: WatchEvent.Change, id: @autoclosure () -> WatchID, to text: inout StreamText) {
        guard let event = translate(change) else { return }
        let id = shape.tag.map { id().text(tag: $0, mark: event.mark) }
        ServerSentEvent.append(id: id, name: event.name, json: event.json, to: &text.bytes)
        text.events += 1
    }

    /// Appends the event that ends the initial state, if the client has asked for it.
    func appendSynced(id: @autoclosure () -> WatchID, to text: inout StreamText) {
        guard shape.marksSync, let tag = shape.tag else { return }
        ServerSentEvent.append(id: id().text(tag: tag), name: "synced", json: Array("{}".utf8), to: &text.bytes)
    }
}

extension WatchEvent.Change {
    /// The most bytes that its event takes on a watch of keys. It is known before the event is made.
    var eventBytesMax: Int {
        guard let key = subject?.key else { return 0 }
        // A key is escaped once, and stands in two ids as hexadecimal digits.
        let frame = 10 * key.bytes.count + 400
        guard case .put(_, let stored) = self else { return frame }
        return frame + StoredValue.jsonBytesMax(of: stored.value)
    }
}
