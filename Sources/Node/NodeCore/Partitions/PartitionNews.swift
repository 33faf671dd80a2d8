import Wire

/// Changes of partitions that an operator should hear of. When a node goes or comes, the same happens to many partitions within
/// a moment: that is one line. What happens again and again, as on a host that is overloaded, is written less and less often.
struct PartitionNews {
    /// What stands in front of the partitions and behind them.
    private struct Sentence: Hashable {
        let level: NoteLevel
        let before: String
        let after: String
    }

    private struct Entry {
        let sentence: Sentence
        let firstMs: UInt64
        var lastMs: UInt64
        var topics: Set<String>
        /// The first of them, which the line names.
        var named: [String]
        /// The partitions to which it has happened.
        var labels: Set<String>
        /// How often it has happened, to whichever partition.
        var times = 1
    }

    /// A line is written when nothing has come to it for this long, in milliseconds…
    private static let pauseMs: UInt64 = 1_000
    /// …and at the latest after this time.
    private static let delayMaxMs: UInt64 = 10_000
    /// Topics that are named in one line.
    private static let topicsMax = 3

    /// The topic that was named last: of its other partitions this node may know less, and soon nothing.
    fileprivate var lastNamed: (id: TopicID, name: String)?

    private var entries: [Entry] = []
    private var pauses = RepeatPauses<Sentence>(delayMaxMs...1_800_000)

    /// Something has happened to a partition of a topic; `label` names it alone.
    mutating func add(
        _ level: NoteLevel, _ before: String, _ label: String, of topic: String, _ after: String, nowMs: UInt64
    ) {
        let sentence = Sentence(level: level, before: before, after: after)
        guard let index = entries.firstIndex(where: { $0.sentence == sentence }) else {
            return entries.append(
                Entry(
                    sentence: sentence, firstMs: nowMs, lastMs: nowMs, topics: [topic], named: [topic], labels: [label])
            )
        }
        entries[index].lastMs = nowMs
        entries[index].times += 1
        entries[index].labels.insert(label)
        if entries[index].topics.insert(topic).inserted, entries[index].named.count < Self.topicsMax {
            entries[index].named.append(topic)
        }
    }

    /// The next line whose time has come.
    mutating func next(nowMs: UInt64) -> (level: NoteLevel, text: String)? {
        pauses.forgetOld(nowMs: nowMs)
        guard let index = entries.firstIndex(where: { isDue($0, nowMs) }) else { return nil }
        let entry = entries.remove(at: index)
        pauses.say(entry.sentence, nowMs: nowMs)
        return (entry.sentence.level, "\(entry.sentence.before) \(Self.words(entry))\(entry.sentence.after)")
    }

    private func isDue(_ entry: Entry, _ nowMs: UInt64) -> Bool {
        pauses.isDue(entry.sentence, nowMs: nowMs)
            && (nowMs >= entry.lastMs + Self.pauseMs || nowMs >= entry.firstMs + Self.delayMaxMs)
    }

    private static func words(_ entry: Entry) -> String {
        let often = entry.times > entry.labels.count ? ", \(entry.times) times" : ""
        guard entry.labels.count > 1 else { return "partition \(entry.labels.first ?? "")\(often)" }
        var names = entry.named.joined(separator: ", ")
        let others = entry.topics.count - topicsMax
        if others > 0 { names += others == 1 ? " and 1 other topic" : " and \(others) other topics" }
        return "\(entry.labels.count) partitions (\(names))\(often)"
    }
}

extension PartitionReplicas {
    /// A partition for people: its topic's name and its index, or its id while the name is not known.
    func label(_ id: PartitionID) -> String { topicName(id).map { "\($0)/\(id.index)" } ?? "\(id)" }

    private func topicName(_ id: PartitionID) -> String? {
        let partition = partitions[id]
        if let name = partition?.topic ?? partition?.primary?.configuration.topic { return name }
        if let named = news.lastNamed, named.id == id.topic { return named.name }
        return partitions.all(of: id.topic).lazy.compactMap(\.topic).first
    }

    /// Reports a change of a partition, together with the same changes of others.
    mutating func report(
        _ level: NoteLevel, _ before: String, _ id: PartitionID, _ after: String, _ context: NodeContext
    ) {
        let topic = topicName(id)
        news.add(level, before, label(id), of: topic ?? "\(id.topic)", after, nowMs: context.nowMs)
        if let topic { news.lastNamed = (id.topic, topic) }
    }

    /// Counts and logs a failed read of a log. `action` completes "cannot … partition".
    func reportFailure(to action: String, _ id: PartitionID, _ error: StoreError, _ context: inout NodeContext) {
        context.counters[.storeErrors] += 1
        context.note(.error, "\(context.identity.name) cannot \(action) partition \(label(id)): \(error)")
    }
}
