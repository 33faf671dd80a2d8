package import Wire

/// What a frame is about, for those who look for a key or a topic.
package struct FrameSubject {
    /// The first key in it; nil when there is none.
    package var key: [UInt8]?
    /// The topic's id, when a partition is named.
    package var topic: TopicID?
    /// The topic's name, when it is named.
    var topicName: String?
    /// A filter matches any key and any topic of a transaction.
    private var others: (keys: [Key], topics: [TopicID]) = ([], [])

    /// A message that names no key and no topic has an empty subject.
    package init(_ message: Message) {
        switch message {
        case .readRequest(let request), .replicaRead(let request): key = request.key.bytes
        case .writeRequest(let request): key = request.key.bytes
        case .namedWrite(let request): key = request.key.bytes
        case .prepare(let request): key = request.key.bytes
        case .accept(let request): key = request.key.bytes
        case .scanRequest(let request), .replicaScan(let request): key = request.prefix
        case .liveScan(let request): key = request.prefix
        case .watchRequest(let request): key = request.prefix
        case .subscribe(let request): key = request.prefix
        case .horizonRequest(let request): key = request.key.bytes
        case .voteRequest(let request):
            others.keys = request.plan.keys.map(\.key)
            others.topics = request.plan.batches.map(\.partition.topic)
            (key, topic) = (others.keys.first?.bytes, others.topics.first)
        case .publishTagged(let request): topic = request.partition.topic
        case .transact(let request):
            others.keys = request.writes.map(\.key) + request.reads + request.checks.map(\.key)
            others.topics = request.batches.map(\.partition.topic)
            (key, topic) = (others.keys.first?.bytes, others.topics.first)
        case .changedKeys(let changed): key = changed.keys.first?.bytes
        case .produce(let request): topic = request.partition.topic
        case .fetch(let request): topic = request.partition.topic
        case .offsetRequest(let request): topic = request.partition.topic
        case .append(let request): topic = request.partition.topic
        case .appended(let request): topic = request.partition.topic
        case .reconfigured(let request): topic = request.partition.topic
        case .logQuery(let request): topic = request.partition.topic
        case .logState(let request): topic = request.partition.topic
        case .batchQuery(let request): topic = request.partition.topic
        case .fetchPin(let request): topic = request.partition.topic
        case .batchCopies(let request): topic = request.partition.topic
        case .createTopic(let request), .alterTopic(let request): topicName = request.name
        case .describeTopics(let request), .deleteTopic(let request): topicName = request.name
        case .electPrimary(let request): topicName = request.topic
        default: break
        }
    }

    /// Whether it is what a filter asks for. A filter that asks for neither takes everything.
    func fits(_ filter: TapFilter) -> Bool {
        if !filter.key.isEmpty, !others.keys.contains(where: { Self.matches($0.bytes[...], filter.key[...]) }) {
            guard let key, Self.matches(key[...], filter.key[...]) else { return false }
        }
        guard filter.topic.rawValue != 0 || !filter.topicName.isEmpty else { return true }
        return topic == filter.topic || others.topics.contains(filter.topic)
            || topicName == filter.topicName && topicName != nil
    }

    /// Whether a key fits a pattern, in which an asterisk stands for any bytes.
    static func matches(_ key: ArraySlice<UInt8>, _ pattern: ArraySlice<UInt8>) -> Bool {
        var key = key
        var pattern = pattern
        // Where to go on when what follows the last asterisk does not fit.
        var retry: (key: ArraySlice<UInt8>, pattern: ArraySlice<UInt8>)?
        while true {
            if pattern.first == UInt8(ascii: "*") {
                pattern = pattern.dropFirst()
                retry = (key, pattern)
            } else if let first = key.first, first == pattern.first {
                key = key.dropFirst()
                pattern = pattern.dropFirst()
            } else if key.isEmpty, pattern.isEmpty {
                return true
            } else if let again = retry, !again.key.isEmpty {
                retry = (again.key.dropFirst(), again.pattern)
                key = again.key.dropFirst()
                pattern = again.pattern
            } else {
                return false
            }
        }
    }
}
