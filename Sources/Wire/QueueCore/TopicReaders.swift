package import Wire

/// Where the queues and consumer groups of all topics stand, which is as far as the default retention may delete.
///
/// It takes the registers of `SystemKeys.queue` and `SystemKeys.group` in the order of their keys, and keeps a few numbers of each.
package struct TopicReaders: Sendable {
    /// What needs records, by its name.
    package enum Reader: Hashable, Sendable {
        case queue(String)
        /// The open dead letters of a queue.
        case letters(queue: String)
        case group(String)
    }

    private struct Position: Sendable {
        let offset: Offset
        /// The last unclean election that it has followed.
        var cutEpoch: LogEpoch = .max
    }

    /// The registers of one queue. Those of an earlier queue with its name have another id.
    private struct Queue: Sendable {
        let name: String
        var definition: QueueDefinition?
        var positions: [UInt64: [UInt32: Position]] = [:]
        var dead: [UInt64: UInt64] = [:]
        var letters: [UInt64: (closed: ClosedLetters, version: Ballot)] = [:]
    }

    private let beganMs: UInt64
    private var queue: Queue?
    /// A reader without a position in a partition needs all of it.
    private var positions: [TopicID: [Reader: [UInt32: Position]]] = [:]
    /// By the name of the dead-letter topic.
    private var letters: [String: [(queue: String, closed: ClosedLetters)]] = [:]

    /// - Parameter beganMs: a time of the cluster before the first register was read.
    package init(beganMs: UInt64) { self.beganMs = beganMs }

    /// Throws for a register that cannot be read, whose reader may need any record.
    package mutating func add(_ item: ScanItem) throws(WireError) {
        guard case .value(let bytes) = item.cell.content else { return }
        if let (group, partition) = GroupRegister.parse(item.key) {
            let position = Position(offset: try GroupRegister(bytes).offset ?? 0)
            positions[partition.topic, default: [:]][.group(group), default: [:]][partition.index] = position
        }
        switch QueueKey(item.key) {
        case .definition(let name):
            begin(name)
            queue?.definition = try QueueDefinition(bytes)
        case .state(let name, let id, let partition):
            begin(name)
            let state = try QueueState(bytes)
            queue?.positions[id, default: [:]][partition] = Position(offset: state.settledEnd, cutEpoch: state.cutEpoch)
            queue?.dead[id, default: 0] += state.dead
        case .letters(let name, let id):
            begin(name)
            queue?.letters[id] = (try ClosedLetters(bytes), item.cell.version)
        case .loss, .drops, nil: break
        }
    }

    /// Must follow the last register.
    package mutating func finish() {
        guard let queue = queue.take(), let definition = queue.definition else { return }
        if let topic = definition.topicID, !definition.policy.ownsTopic {
            let starts = definition.starts.enumerated().map { (UInt32($0), Position(offset: $1)) }
            positions[topic, default: [:]][.queue(queue.name)] = (queue.positions[definition.id] ?? [:]).merging(starts)
            {
                stored, _ in stored
            }
        }
        let found = queue.letters[definition.id]
        // The states were read first, so they may lack a letter that was closed since.
        let isRecent = found?.version.time.milliseconds ?? 0 >= beganMs
        if queue.dead[definition.id] ?? 0 > found?.closed.count ?? 0 || isRecent, !definition.ownership.handsOverLetters
        {
            letters[definition.deadLetterTopic, default: []].append((queue.name, found?.closed ?? ClosedLetters()))
        }
    }

    /// Returns, in no order, the first offset that each reader of a partition still needs. `firstOffset` is that of its log.
    package func needs(of partition: PartitionID, in topic: String, from firstOffset: Offset, cuts: LogCuts)
        -> [(reader: Reader, offset: Offset)]
    {
        let read = (positions[partition.topic] ?? [:]).map { reader, positions in
            let position = positions[partition.index] ?? Position(offset: 0)
            return (reader, max(firstOffset, min(position.offset, cuts.end(since: position.cutEpoch) ?? .max)))
        }
        return read
            + (letters[topic] ?? []).map { queue, stored in
                var closed = stored
                closed.attach(to: partition.topic)
                closed.follow([partition.index: cuts])
                return (.letters(queue: queue), closed.firstOpen(from: firstOffset, in: partition.index))
            }
    }

    private mutating func begin(_ name: String) {
        guard queue?.name != name else { return }
        finish()
        queue = Queue(name: name)
    }
}
