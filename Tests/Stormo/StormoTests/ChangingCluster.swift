import StormoClient
import Wire

@testable import Backup
@testable import NodeCore

/// The data of a cluster that changes at random between backups.
struct ChangingCluster: BackupSource {
    private static let partition = PartitionID(topic: TopicID(7), index: 0)
    private static let prefixes = KeyParts.systemPrefixes + [QueueBackup.keyPrefix.bytes, [97], [98], [255]]

    private(set) var values: [Key: VersionedValue] = [:]
    private(set) var plans = CommittedPlans()
    /// The keys that a backup may read before it fails, as if it were killed.
    var readableKeys = Int.max
    private var batches: [RecordBatch] = []
    private var offsets: Range<Offset> = 0..<0
    private var epoch: LogEpoch = 1
    private var random: SplitMix64

    init(seed: UInt64, keys: Int) {
        random = SplitMix64(seed: seed)
        for _ in 0..<keys { changeKey() }
    }

    mutating func draw(_ bound: Int) -> Int { Int(random.next() % UInt64(bound)) }

    /// Draws puts, deletions, expiries, publishes, retention, elections that cut the log, and unfinished transactions.
    mutating func change(keys: Int) throws {
        for _ in 0..<draw(keys + 1) { changeKey() }
        if draw(10) == 0, let last = batches.popLast() {
            (offsets, epoch) = (offsets.lowerBound..<last.baseOffset, epoch + 1)
        }
        for _ in 0..<draw(4) {
            var batch = try newBatch()
            (batch.baseOffset, batch.epoch) = (offsets.upperBound, epoch)
            batches.append(batch)
            offsets = offsets.lowerBound..<batch.endOffset
        }
        batches = Array(batches.dropFirst(draw(60) == 0 ? batches.count : draw(3)))
        offsets = (batches.first?.baseOffset ?? offsets.upperBound)..<offsets.upperBound
        plans = CommittedPlans()
        guard draw(5) == 0 else { return }
        let published = draw(2) == 0 ? batches.last : nil
        let publish = PublishTagged(
            partition: Self.partition, from: published?.baseOffset ?? offsets.upperBound,
            batch: try published ?? newBatch())
        plans.add(TransactionSlot(attempt: .zero, publishes: [publish]))
    }

    private mutating func changeKey() {
        let key = draw(50) == 0 ? Key.accounts : Key(Self.prefixes[draw(Self.prefixes.count)] + "\(draw(25))".utf8)
        let value = draw(4) == 0 ? values[key]?.value ?? [] : noise()
        let expiryMs = draw(3) == 0 ? UInt64(1 + draw(1_000)) : nil
        values[key] =
            draw(4) == 0
            ? nil : VersionedValue(Cell(version: .zero, base: nil, content: .value(value), expiryMs: expiryMs))
    }

    private mutating func noise() -> [UInt8] { (0..<draw(8)).map { _ in random.next() }.withUnsafeBytes { Array($0) } }

    private mutating func newBatch() throws -> RecordBatch {
        let records = (0...draw(3)).map { _ in Record(key: nil, value: noise(), timestampMs: 1) }
        return try RecordBatch(records: records, sequence: random.next() >> 1)
    }

    func value(of key: Key) -> VersionedValue? { values[key] }

    private func values(under prefix: [UInt8]) -> [(Key, VersionedValue)] {
        values.filter { prefix.isEmpty ? !$0.key.isSystem : $0.key.bytes.starts(with: prefix) }.sorted {
            $0.key < $1.key
        }
    }

    func forEachValue(prefix: [UInt8], _ body: (Key, VersionedValue) throws -> Void) throws {
        for (index, (key, value)) in values(under: prefix).enumerated() {
            guard index < readableKeys else { throw CancellationError() }
            try body(key, value)
        }
    }

    func queueRegisters() -> [(Key, VersionedValue)] { values(under: QueueBackup.keyPrefix.bytes) }

    func topics() -> [SourceTopic] {
        let log = SourceLog(offsets: offsets) { from in batches.filter { $0.endOffset > from } }
        let register = TopicRegister(name: "t", id: Self.partition.topic, configuration: .init(partitions: 1))
        return [SourceTopic(register: register) { _ in [log] }]
    }
}
