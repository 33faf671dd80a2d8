import StormoClient
import Wire

/// The id of a watch's event: `TAG:POSITION[+VERSION][+STATE][~MARK]`, or `0` before the first one. Any gateway goes on with it.
///
/// The id of a single key has a `STATE`, and a position before the first key of a scan.
struct WatchID: Sendable {
    /// What the client of a single key's stream knows of that key.
    enum Presence: Substring, Sendable {
        case value
        case gone
        /// The key had no state, and so the id has no version.
        case unwritten
    }

    /// Nil: at the beginning.
    var position: WatchPosition?
    /// The version that was sent last since the position.
    var last: Ballot?
    var presence: Presence?

    static let beginningText = "0"

    /// The state that the client of a single key's stream has.
    var state: KeyState? { last.map { KeyState(version: $0, isGone: presence == .gone) } }

    func text(tag: String) -> String { text(tag: tag, mark: nil) }

    func text(tag: String, mark: String?) -> String {
        var text = position.map { "\(tag):\($0.text)" } ?? Self.beginningText
        if position != nil, let last { text += "+\(last)" }
        if position != nil, let presence { text += "+" + presence.rawValue }
        return mark.map { "\(text)~\($0)" } ?? text
    }

    static func mark(in text: String) -> String? {
        let parts = text.split(separator: "~")
        return parts.count == 2 ? String(parts[1]) : nil
    }
}

extension WatchID {
    /// Reads back what `text` wrote with the same tag; nil for anything else.
    init?(_ text: String, tag: String) {
        let parts = text.split(separator: "~").first?.split(separator: ":") ?? []
        guard parts.count == 2, parts[0] == tag else { return nil }
        let place = parts[1].split(separator: "+")
        guard let position = place.first.flatMap({ WatchPosition($0) }) else { return nil }
        self.init(position: position, last: place.dropFirst().first.flatMap { Ballot($0) })
        presence = place.dropFirst().last.flatMap(Presence.init(rawValue:))
        if (presence == .unwritten) != (last == nil) { presence = nil }
    }

    /// The id of a single key's state.
    /// - Parameter origin: a moment that has passed, at a member of the ring.
    init(_ state: KeyState?, origin: WatchPosition) {
        self.init(
            position: origin, last: state?.version, presence: state.map { $0.isGone ? .gone : .value } ?? .unwritten)
        position?.after = []
    }
}
