import DequeModule
import Wire

/// Holds back what must not leave before the journal has it. Every reply waits here for the entry that its state came
/// from; the disk's progress lets them go in order.
struct DurabilityGate {
    /// What waits.
    enum Release {
        case output(NodeOutput)
        /// The answer of this node's own replica to its own coordinator.
        case own(RequestID, Message)
        /// A partition's log is durable up to an offset, under the log it had then.
        case log(PartitionID, generation: UInt64, end: Offset)
        /// The hints that stand for the copies of a put.
        case hinted(OperationID)
    }

    private struct Token: Hashable {
        let bits: UInt64

        init(of key: Key) { bits = key.token }

        func _rawHashValue(seed: Int) -> Int { WordHash.mix(bits, seed: seed) }
    }

    private var waiting: Deque<Release> = []
    /// What each of `waiting` waits for, in ascending order. They stand apart so that a look at one copies no message.
    private var sequences: Deque<JournalSequence> = []
    /// By token, which needs no reference counting. Keys that share a token wait for the later of their entries, which is safe.
    private var lastWrite: [Token: JournalSequence] = [:]
    private var writes: Deque<(sequence: JournalSequence, token: Token)> = []
    private(set) var durable = JournalSequence.start
    private var answersNeed = JournalSequence.start

    /// Remembers that a key's state comes from an entry that may not be durable yet.
    mutating func wrote(_ key: Key, _ sequence: JournalSequence) {
        lastWrite[Token(of: key)] = sequence
        writes.append((sequence, Token(of: key)))
    }

    /// The entry that a key's present state needs; nil when it is durable.
    @inline(__always)
    func needed(for key: Key) -> JournalSequence? {
        guard let sequence = lastWrite[Token(of: key)], sequence > durable else { return nil }
        return sequence
    }

    /// The last entry that a register of a page needs; nil when all are durable.
    func needed(for page: RegisterPage) -> JournalSequence? { page.items.compactMap { needed(for: $0.key) }.max() }

    /// The last entry that any register needs; nil when all are durable.
    var neededForAllKeys: JournalSequence? { writes.last?.sequence }

    /// No answer as a replica leaves before this entry is durable: all of them depend on it, as on the ring in force.
    mutating func holdAnswers(until sequence: JournalSequence) { answersNeed = sequence }

    /// The entry that must be durable before a replica's answer leaves, given the one that its own content needs; nil when
    /// it may leave at once.
    @inline(__always)
    func needed(by answer: Message, _ sequence: JournalSequence?) -> JournalSequence? {
        if Mutation.answerBeforeDurable.isOn { return nil }
        if Mutation.readBeforeDurable.isOn, case .replicaState = answer { return nil }
        let needed = max(sequence ?? .start, answersNeed)
        return needed > durable ? needed : nil
    }

    /// Holds `release` until `sequence` is durable. The caller has checked that it is not yet.
    mutating func hold(_ release: consuming Release, until sequence: JournalSequence) {
        let index = sequences.lastIndex { $0 <= sequence }.map { $0 + 1 } ?? 0
        if index == sequences.endIndex {
            sequences.append(sequence)
            waiting.append(release)
        } else {
            sequences.insert(sequence, at: index)
            waiting.insert(release, at: index)
        }
    }

    /// The disk has everything up to `sequence`.
    mutating func advance(to sequence: JournalSequence) {
        if sequence > durable { durable = sequence }
        while let first = writes.first, first.sequence <= durable {
            writes.removeFirst()
            if let index = lastWrite.index(forKey: first.token), lastWrite.values[index] == first.sequence {
                lastWrite.remove(at: index)
            }
        }
    }

    /// The next thing that may go.
    mutating func next() -> Release? {
        guard let first = sequences.first, first <= durable else { return nil }
        sequences.removeFirst()
        return waiting.popFirst()
    }

    /// How many things wait.
    var count: Int { waiting.count }
}
