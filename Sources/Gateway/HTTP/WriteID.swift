import HTTPTypes
import StormoClient
import Wire

/// Names a write that can be retried although its first attempt claims nothing (docs/internals/clients.md). Its text is
/// `w1.TIME.AGE.RANDOM`, with `.N` or `.N.I` for one call of a shared request. With `w2` it may also name a conditional write.
struct WriteID: Sendable {
    static let pattern = #"^w[12]\.[0-9a-f]{16}\.[0-9]{1,9}\.[0-9a-f]{32}(\.[0-9]{1,9}){0,2}$"#

    let text: String
    let window: WriteWindow
    /// Whether it begins with `w2`.
    let isNamed: Bool
    /// Nil for the id of a whole request.
    let rank: Int?
    /// The same for all calls of a request.
    private let digest: UInt64

    init?(_ text: String) {
        let parts = text.utf8.split(separator: UInt8(ascii: "."), maxSplits: 5, omittingEmptySubsequences: false)
        isNamed = parts[0].elementsEqual("w2".utf8)
        guard parts.count >= 4, isNamed || parts[0].elementsEqual("w1".utf8), parts[3].count == 32,
            let time = Hex.number(Substring(parts[1])).map({ HybridTime($0) }), let ageMs = UInt32(Substring(parts[2]))
        else { return nil }
        rank = parts.count > 4 ? UInt32(Substring(parts[4])).map(Int.init) : nil
        guard parts.dropFirst(4).allSatisfy({ UInt32(Substring($0)) != nil }) else { return nil }
        self.text = text
        digest = XXH64.hash(Array(text.utf8[..<parts[3].endIndex]))
        // The client's clock may run a little fast, and a request that comes before its window has to wait.
        let passedMs = UInt64(ageMs - min(ageMs, 2 + ageMs / 4_096))
        window = WriteWindow(after: max(time, HybridTime(milliseconds: time.milliseconds + passedMs)))
    }

    /// Depends on the user, so that one who learns another's id cannot find or block that publish. It also names a conditional write or a lock.
    func producerID(of identity: Identity) -> UInt64 { max(1, XXH64.hash(Array(identity.name.utf8), seed: digest)) }
}

/// Which attempt at a write with an id a request is.
indirect enum WriteAttempt: Sendable {
    // Indirect, because every `Call` has room for one.
    case first(WriteID)
    case retry(WriteID)
    /// Asks for the result that this gateway remembers, and writes nothing.
    case recall(WriteID)

    var id: WriteID {
        switch self {
        case .first(let id), .retry(let id), .recall(let id): id
        }
    }

    /// Nil for a request without a write id. Throws 422 for a malformed or expired id, and for a request with two ids or keys.
    init?(_ call: Call, _ route: Route, client: StormoClient) throws(Problem) {
        guard route.takesFirstAttempt || route.takesRetry else { return nil }
        if let text = call.query["recall"] {
            guard call.query["first"] == nil, call.query["retry"] == nil, call.head.headers.idempotencyKey == nil else {
                throw .invalidParameter("recall", "cannot be combined with Idempotency-Key, first or retry")
            }
            self = .recall(try Self.id(text, in: "recall", client))
            return
        }
        switch (call.query["first"], call.query["retry"], call.head.headers.idempotencyKey) {
        case (nil, nil, let key):
            guard route.takesRetry, let key, let id = WriteID(key), id.isNamed || route.operation?.needsNamedID != true
            else { return nil }
            self = .retry(try Self.id(key, in: "Idempotency-Key", client))
        case (let text?, nil, nil): self = .first(try Self.id(text, in: "first", client))
        case (nil, let text?, nil): self = .retry(try Self.id(text, in: "retry", client))
        default: throw .invalidParameter("Idempotency-Key", "expected only one of Idempotency-Key, first and retry")
        }
    }

    private static func id(_ text: String, in parameter: String, _ client: StormoClient) throws(Problem) -> WriteID {
        guard let id = WriteID(text) else {
            throw .invalidParameter(parameter, "expected a write id, w1.TIME.AGE.RANDOM, found \"\(text.prefix(80))\"")
        }
        // The claim of a retry ends after this time.
        guard
            id.window.start.milliseconds.distance(to: client.hybridTime.milliseconds).magnitude
                < IdempotencyClaim.lifetimeMs
        else {
            throw .invalidParameter(parameter, "the time of the write id is more than a day away from the cluster's")
        }
        return id
    }
}

extension Problem {
    static let notPlainWrite = invalidParameter(
        "Idempotency-Key", "a write with a condition, a consistency or a delay needs an ordinary key, not this write id"
    )
}

extension Operation.Parameter {
    static let firstAttempt = query(
        "first", .text(54...82, pattern: WriteID.pattern),
        "A new write id, in place of an `Idempotency-Key`. Send the request only once.")
    static let retry = query(
        "retry", .text(54...82, pattern: WriteID.pattern), "The write id of an attempt whose outcome is unknown.")
    static let recall = query(
        "recall", .text(54...82, pattern: WriteID.pattern),
        "The write id of a first attempt with this body. Writes nothing, and returns that attempt's results if this gateway remembers them."
    )
}

extension Operation.Answer {
    static let resultNotRemembered = problem(
        .notFound, "result_not_found", "after `recall`: the outcome is still unknown")
}
