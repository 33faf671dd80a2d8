import Wire

/// The names of topics: frames and spans have their ids only.
struct TopicNames: Sendable {
    private var names: [TopicID: String] = [:]

    /// The names of these.
    init(_ topics: [TopicInfo] = []) { add(topics) }

    /// The name of a topic, as far as known.
    subscript(id: TopicID) -> String? { names[id] }

    /// Learns what a message says about topics.
    mutating func learn(from message: Message) { if case .topics(let topics) = message { add(topics.topics) } }

    /// A text with names in the place of ids.
    func resolved(_ text: String) -> String {
        names.reduce(text) { text, topic in
            let id = "\(topic.key)"
            return text.contains(id) ? text.replacing(id, with: topic.value) : text
        }
    }

    private mutating func add(_ topics: [TopicInfo]) { for topic in topics { names[topic.id] = topic.name } }
}
