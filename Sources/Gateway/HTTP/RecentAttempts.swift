import HTTPTypes
import NIOCore
import StormoClient
import Wire

/// One write or record of a first attempt, as a digest.
struct AttemptEntry: Hashable, Sendable {
    /// The entries among which a write id's rank counts: all writes of keys, or the records with one key.
    let group: UInt64
    private let content: UInt64

    init(_ key: Key, _ change: RegisterChange) {
        group = 0
        let name = XXH64.hash(key.bytes)
        guard case .put(let value, let ttlMs, _) = change else {
            content = name
            return
        }
        content = XXH64.hash(value, seed: name &+ (ttlMs ?? 0))
    }

    /// Leaves out the timestamp and the headers, which the gateway adds to and which differ between attempts.
    init(_ record: Record, topicHash: UInt64) {
        group = record.key.map { XXH64.hash($0, seed: topicHash) } ?? topicHash
        content = XXH64.hash(record.value, seed: group)
    }
}

/// What a first attempt achieved for one entry.
enum AttemptResult: Hashable, Sendable {
    case written(version: Ballot?, expiryMs: UInt64?)
    case appended(RecordPosition)
    case unchanged
    case unknown

    init(_ result: Result<WriteAnswer, ClientError>) {
        switch result {
        case .success(let answer):
            self = answer.applied ? .written(version: answer.version, expiryMs: answer.expiryMs) : .unchanged
        case .failure(let error):
            let status = Problem(error).status
            self = status == .serviceUnavailable || status.kind == .clientError ? .unchanged : .unknown
        }
    }

    init(_ fate: PublishOutcome.Fate) {
        switch fate {
        case .stored(let position): self = .appended(position)
        case .absent: self = .unchanged
        case .unknown: self = .unknown
        }
    }

    var writeAnswer: Result<WriteAnswer, ClientError> {
        switch self {
        case .written(let version, let expiryMs):
            .success(WriteAnswer(applied: true, version: version, expiryMs: expiryMs, current: nil))
        case .unchanged: .failure(.refused(.boundPassed, "the first attempt changed nothing"))
        case .appended, .unknown: .failure(.outcomeUnknown("the first attempt got no response from the cluster"))
        }
    }
}

/// The results of the latest first attempts at one gateway, by write id (docs/internals/clients.md). Forgetting one is
/// always safe, because a retry then looks for it in the key or the log.
struct RecentAttempts {
    enum Lookup: Equatable {
        case finished([AttemptResult])
        case running
        case missing
    }

    private struct Attempt {
        let entries: [AttemptEntry]
        let beganAtMs: UInt64
        var results: [AttemptResult]?

        var bytes: Int {
            RecentAttempts.attemptBytes
                + entries.count * (MemoryLayout<AttemptEntry>.stride + MemoryLayout<AttemptResult>.stride)
        }
    }

    /// Outlasts a package's default timeout.
    static let ageMsMax: UInt64 = 60_000
    /// An estimate for the table's slot and the headers of two arrays.
    private static let attemptBytes = 160

    private let bytesMax: Int
    private var attempts: [UInt64: Attempt] = [:]
    private var oldestFirst = CircularBuffer<UInt64>()
    private(set) var bytes = 0

    init(bytesMax: Int) { self.bytesMax = bytesMax }

    /// Returns false for an id that is known already. Its first results stand.
    mutating func begin(_ id: UInt64, _ entries: [AttemptEntry], nowMs: UInt64) -> Bool {
        guard attempts[id] == nil else { return false }
        let attempt = Attempt(entries: entries, beganAtMs: nowMs)
        attempts[id] = attempt
        oldestFirst.append(id)
        bytes += attempt.bytes
        while let first = oldestFirst.first, let oldest = attempts[first],
            bytes > bytesMax || oldest.beganAtMs + Self.ageMsMax < nowMs
        {
            oldestFirst.removeFirst()
            attempts[first] = nil
            bytes -= oldest.bytes
        }
        return true
    }

    mutating func finish(_ id: UInt64, _ results: [AttemptResult]) {
        guard attempts[id]?.entries.count == results.count else { return }
        attempts[id]?.results = results
    }

    /// - Parameter rank: that of a single entry within its group; nil if `entries` is the whole request.
    func lookUp(_ id: UInt64, _ entries: [AttemptEntry], rank: Int?) -> Lookup {
        guard let attempt = attempts[id] else { return .missing }
        guard let rank else {
            return attempt.entries == entries ? attempt.results.map(Lookup.finished) ?? .running : .missing
        }
        guard let entry = entries.first, entries.count == 1 else { return .missing }
        let group = attempt.entries.indices.filter { attempt.entries[$0].group == entry.group }
        guard rank < group.count, attempt.entries[group[rank]] == entry else { return .missing }
        return attempt.results.map { .finished([$0[group[rank]]]) } ?? .running
    }
}
