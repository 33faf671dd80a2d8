import JSON
import StormoClient
import Wire

/// An end of a topic, as requests name it.
enum TopicEnd: String, CaseIterable {
    case earliest, latest
}

extension BodyValue {
    /// The place in a topic that a ``TopicEnd`` or a ``Schema/time`` names.
    var place: OffsetQuery {
        guard case .string(let word) = json, let end = TopicEnd(rawValue: word) else { return .time(UInt64(timeMs)) }
        return end == .earliest ? .earliest : .latest
    }
}
