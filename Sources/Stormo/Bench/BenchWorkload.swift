import Settings
import StormoClient
import Synchronization
import Wire
import WireTransport

/// What a benchmark does over and over.
protocol BenchWorkload: Sendable {
    /// What one worker keeps from one operation to the next.
    associatedtype Worker: Sendable

    /// Its name: `kv put`.
    var title: String { get }
    /// Whether its operations compute so little that the workers run on the client's `taskExecutor`.
    var isLight: Bool { get }
    /// Makes what it needs, before anything is measured. `progress` is informed of it.
    func prepare(_ client: StormoClient, progress: @Sendable (String) -> Void) async throws
    /// A worker, by its number.
    func worker(_ number: Int) -> Worker
    /// One operation; gives how many things it carried.
    func operate(_ client: StormoClient, _ worker: inout Worker) async throws -> Int
}

extension BenchWorkload {
    var isLight: Bool { true }
}

/// An operation of a benchmark that was answered, and not as it should be.
struct BenchMismatch: Error, CustomStringConvertible {
    let description: String
}

/// The keys and values of the key benchmarks.
struct BenchKeys: Sendable {
    /// How many keys there are.
    let count: Int
    let values: BenchValues
    /// Whether a workload that reads writes every key first.
    let isFilledFirst: Bool

    static let prefix = "bench:"

    /// A key by its number.
    func key(_ number: Int) -> Key { Key("\(Self.prefix)\(number % count)") }

    func prepareForReads(_ client: StormoClient, progress: @Sendable (String) -> Void) async throws {
        if isFilledFirst { _ = try await KeyFill(self).run(client, progress: progress) }
    }
}

/// A worker's random choices. They differ in every run, or a run would find the keys of the previous one in the caches.
struct KeyWalk: Sendable {
    private var generator = SplitMix64(seed: .random(in: 0 ... .max))

    /// The number of the next key, 0 or more, one as likely as another.
    mutating func take() -> Int { Int(generator.next() >> 33) }

    mutating func nextValue(of values: BenchValues) -> [UInt8] { values.value(seed: generator.next()) }
}

/// Overwrites keys.
struct KeyPutWorkload: BenchWorkload {
    let title = "kv put"
    let keys: BenchKeys

    func prepare(_ client: StormoClient, progress: @Sendable (String) -> Void) async throws {}

    func worker(_ number: Int) -> KeyWalk { KeyWalk() }

    func operate(_ client: StormoClient, _ worker: inout KeyWalk) async throws -> Int {
        try await client.put(keys.key(worker.take()), worker.nextValue(of: keys.values))
        return 1
    }
}

/// Reads keys that are there.
struct KeyGetWorkload: BenchWorkload {
    let title = "kv get"
    let keys: BenchKeys

    func prepare(_ client: StormoClient, progress: @Sendable (String) -> Void) async throws {
        try await keys.prepareForReads(client, progress: progress)
    }

    func worker(_ number: Int) -> KeyWalk { KeyWalk() }

    func operate(_ client: StormoClient, _ worker: inout KeyWalk) async throws -> Int {
        guard try await client.get(keys.key(worker.take())) != nil else {
            throw BenchMismatch(description: "a key is missing")
        }
        return 1
    }
}

/// Lists the 100 keys after a random one, with their values.
struct KeyScanWorkload: BenchWorkload {
    let title = "kv scan"
    let keys: BenchKeys

    func prepare(_ client: StormoClient, progress: @Sendable (String) -> Void) async throws {
        try await keys.prepareForReads(client, progress: progress)
    }

    func worker(_ number: Int) -> KeyWalk { KeyWalk() }

    func operate(_ client: StormoClient, _ worker: inout KeyWalk) async throws -> Int {
        let after = keys.key(worker.take()).bytes
        return try await client.scan(prefix: Array(BenchKeys.prefix.utf8), after: after, limit: 100).items.count
    }
}

/// Overwrites and reads keys by turns, whether they are there or not.
struct KeyMixedWorkload: BenchWorkload {
    /// Where a worker walks, and what it does next.
    struct Worker: Sendable {
        var walk: KeyWalk
        var isPut: Bool
    }

    let title = "kv mixed"
    let keys: BenchKeys

    func prepare(_ client: StormoClient, progress: @Sendable (String) -> Void) async throws {}

    func worker(_ number: Int) -> Worker { Worker(walk: KeyWalk(), isPut: number.isMultiple(of: 2)) }

    func operate(_ client: StormoClient, _ worker: inout Worker) async throws -> Int {
        let key = keys.key(worker.walk.take())
        defer { worker.isPut.toggle() }
        if worker.isPut {
            try await client.put(key, worker.walk.nextValue(of: keys.values))
        } else {
            _ = try await client.get(key)
        }
        return 1
    }
}

/// Changes keys by compare-and-set, each worker one of its own, from version to version.
struct KeyCompareAndSetWorkload: BenchWorkload {
    /// A worker's key and its version, once known.
    struct Worker: Sendable {
        let key: Key
        var version: Ballot?
        var walk = KeyWalk()
    }

    let title = "kv cas"
    let keys: BenchKeys

    func prepare(_ client: StormoClient, progress: @Sendable (String) -> Void) async throws {}

    func worker(_ number: Int) -> Worker { Worker(key: Key("bench-cas:\(number)"), version: nil) }

    func operate(_ client: StormoClient, _ worker: inout Worker) async throws -> Int {
        if worker.version == nil { worker.version = try await client.get(worker.key)?.version }
        let known = worker.version
        // Whatever happens now, the version has to be asked for again unless the answer contains it.
        worker.version = nil
        let value = worker.walk.nextValue(of: keys.values)
        let answer = try await client.compareAndSet(worker.key, value, if: known.map { .version($0) } ?? .absent)
        guard answer.applied else { throw BenchMismatch(description: "somebody else changed the key") }
        worker.version = answer.version
        return 1
    }
}

/// Publishes records.
struct TopicPublishWorkload: BenchWorkload {
    let title = "topic publish"
    let records: BenchRecords
    let topic: String
    let batch: Int

    var isLight: Bool { batch == 1 }

    func prepare(_ client: StormoClient, progress: @Sendable (String) -> Void) async throws {
        _ = try await client.topic(topic, creating: TopicConfiguration())
    }

    func worker(_ number: Int) -> UInt64 { UInt64(number) << 32 }

    func operate(_ client: StormoClient, _ worker: inout UInt64) async throws -> Int {
        let first = worker
        worker += UInt64(batch)
        try await client.publish(topic, (0..<UInt64(batch)).map { records.record(first + $0) })
        return batch
    }
}

/// Reads a topic from its beginning, over and over, as many consumers without a group do.
final class TopicConsumeWorkload: BenchWorkload {
    /// Where a worker reads.
    struct Worker: Sendable {
        let lane: Int
        var offset: Offset
    }

    /// How many records a topic must hold for reading to be measured: a hundred fetches of a mebibyte.
    static let recordsMin: UInt64 = 500_000

    let title = "topic consume"
    /// Each worker decompresses and checks what it fetches.
    let isLight = false
    let records: BenchRecords
    let topic: String
    let fetchBytes: Int
    private let partitions = Mutex(1)

    init(records: BenchRecords, topic: String, fetchBytes: Int) {
        self.records = records
        self.topic = topic
        self.fetchBytes = fetchBytes
    }

    func prepare(_ client: StormoClient, progress: @Sendable (String) -> Void) async throws {
        guard let info = try await client.topic(topic, creating: TopicConfiguration()) else { return }
        let (records, topic) = (records, topic)
        partitions.withLock { $0 = max(1, info.partitions.count) }
        var held = try await client.topic(topic)?.records ?? 0
        while held < Self.recordsMin {
            progress("publishing records first: \(held) of \(Self.recordsMin)")
            let first = held
            try await withThrowingTaskGroup(of: Void.self) { group in
                for lane in 0..<UInt64(8) {
                    group.addTask {
                        try await client.publish(topic, (0..<1_000).map { records.record(first + lane * 1_000 + $0) })
                    }
                }
                try await group.waitForAll()
            }
            held += 8_000
        }
    }

    func worker(_ number: Int) -> Worker { Worker(lane: number, offset: 0) }

    func operate(_ client: StormoClient, _ worker: inout Worker) async throws -> Int {
        let partition = UInt32(worker.lane % partitions.withLock { $0 })
        do {
            let fetched = try await client.fetch(
                topic, partition: partition, offset: worker.offset, bytesMax: fetchBytes)
            worker.offset = fetched.nextOffset < fetched.highWatermark ? fetched.nextOffset : fetched.firstOffset
            return fetched.records.count
        } catch {
            // Retention has passed the worker: it goes on at the first record left.
            if case .refused(.offsetOutOfRange, _) = error {
                worker.offset = try await client.fetch(topic, partition: partition, offset: .max).firstOffset
            }
            throw error
        }
    }
}

/// The records of the topic benchmarks.
struct BenchRecords: Sendable {
    private let values: BenchValues
    /// The part of a numbered record that follows its number.
    private let payloads: BenchValues

    /// Records with values of exactly this size.
    init(bytes: Int, isIncompressible: Bool = false) {
        values = BenchValues(bytes: bytes, isIncompressible: isIncompressible)
        payloads = BenchValues(bytes: bytes - Self.head.count - 1, isIncompressible: isIncompressible)
    }

    /// A record by its number.
    func record(_ number: UInt64) -> Record { record(number, value: values.value(seed: number)) }

    /// A record that contains its number.
    func numbered(_ number: UInt64) -> Record {
        var value: [UInt8] = []
        value.reserveCapacity(values.bytes)
        value += Self.head
        value += payloads.value(seed: number)
        value.append(UInt8(ascii: "}"))
        let digits = "\(number)".utf8.suffix(Self.digits)
        let end = Self.beforeNumber.count + Self.digits
        value.replaceSubrange(end - digits.count..<end, with: digits)
        return record(number, value: value)
    }

    private func record(_ number: UInt64, value: [UInt8]) -> Record {
        Record(key: Array("\(number % 1_000)".utf8), value: value, timestampMs: SystemClock.wallMs)
    }

    /// The number of a record made by `numbered`; nil for any other.
    static func number(of record: Record) -> Int? {
        guard record.value.starts(with: beforeNumber.utf8) else { return nil }
        var number: Int?
        for byte in record.value.dropFirst(beforeNumber.count).prefix(digits) where byte != UInt8(ascii: " ") {
            guard (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte) else { return nil }
            number = (number ?? 0) * 10 + Int(byte - UInt8(ascii: "0"))
        }
        return number
    }

    private static let beforeNumber = "{\"nr\":"
    private static let digits = 12
    private static let head = Array("\(beforeNumber)\(String(repeating: " ", count: digits)),\"data\":".utf8)
}
