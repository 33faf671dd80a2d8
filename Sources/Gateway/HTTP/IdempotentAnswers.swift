import HTTPTypes
import JSON
import StormoClient
import Wire
import WireTransport

/// First answers to requests that carry an `Idempotency-Key`, kept in the cluster: the same request again, at any gateway, gets
/// the first answer and is not carried out (IETF draft "The Idempotency-Key HTTP Header Field").
///
/// The key is claimed before the request is carried out. When a gateway dies in between, the request is carried out again where that has its
/// effect once: the call makes the same thing only once, or nothing has happened since to what it changes. Of others nobody can know what
/// became of them, and that is what further requests learn. A request that was refused has changed nothing: its key is free again.
struct IdempotentAnswers: Sendable {
    /// How long a request may take before nobody waits for its answer any more, in ms: longer than any write, and less than callers and
    /// balancers wait.
    private static let claimMs: UInt64 = 5_000
    /// How often a request that came twice looks for the first one's answer, in ms.
    private static let pauseMs: UInt64 = 100
    /// How many refused requests of one key one request may follow.
    private static let claimsMax = 8
    /// Bytes of an answer that is kept: in base 64 it still fits into a value.
    private static let bodyBytesMax = 700 << 10
    /// The headers that belong to an answer, whoever gives it.
    private static let headers: [HTTPField.Name] = [.contentType, .location, .eTag]

    let client: StormoClient
    /// What may be done when nobody knows what became of the request.
    let kind: Operation.IdempotencyKey
    /// Nil if the answer must be stored before the client gets it.
    var deferred: DeferredAnswers?

    /// Carries a request out, or gives the answer that it got before.
    func answer(
        _ call: Call, key: String, _ carryOut: (Call) async throws -> Response
    ) async throws -> Response {
        let register = try Self.register(of: key, call)
        if kind == .isHandled {
            try await reserve(register, for: call)
            return try await carryOut(call)
        }
        let request = Self.request(of: call) + call.body
        var (condition, earlier) = (Condition.absent, KeptAnswer?.none)
        for _ in 0..<Self.claimsMax {
            let claim = KeptAnswer(
                request: Hex.fixed(XXH64.hash(request)), claim: Hex.fixed(UInt64.random(in: 0 ... .max)),
                untilMs: SystemClock.wallMs + claimMs(for: call), number: earlier?.number ?? .random(in: 1 ... .max),
                since: earlier?.since)
            let claimed: IdempotencyClaim
            do { claimed = try await self.claim(register, claim, if: condition) } catch {
                guard try await goesOnUnrecorded(call, register, after: error) else { throw error }
                var call = call
                (call.idempotencyNumber, call.unfinishedSince) = (XXH64.hash(register.bytes + request) | 1, .zero)
                return try await carryOut(call)
            }
            switch claimed {
            case .first(let version):
                var call = call
                (call.idempotencyNumber, call.unfinishedSince) = (claim.number, claim.since)
                return try await first(claim, register, version) { try await carryOut(call) }
            case .repeated(let found):
                switch try await outcome(for: claim, register, found) {
                case .answered(let answer): return answer.response
                // The first request was refused, or its gateway is gone: this one takes its place.
                case .free(let next, let unfinished): (condition, earlier) = (next, unfinished)
                }
            }
        }
        throw Problem.overloaded("requests with this Idempotency-Key are being refused one after the other")
    }

    /// A retry must not resume a put whose value still waits for overloaded nodes. A stored value can be longer than its JSON.
    private func claimMs(for call: Call) -> UInt64 {
        guard kind == .resumes, call.body.count >= BulkWrite.bytesMin / 2 else { return Self.claimMs }
        return Self.claimMs + BulkWrite.waitMs(timeoutMs: client.configuration.operationTimeoutMs)
    }

    /// Whether a request is carried out although full disks refuse its claim. That holds for acquiring a lock, because the lock
    /// itself names its request, so a repetition with the same number takes it over.
    private func goesOnUnrecorded(_ call: Call, _ register: Key, after error: any Error) async throws -> Bool {
        guard case .refused(.readOnly, _)? = error as? ClientError, call.record.route?.path == LockRoutes.acquirePath
        else { return false }
        return try await client.get(register) == nil
    }

    /// Notes for which call a key is used whose handler knows itself what it has made for it: no other call may use the key.
    private func reserve(_ register: Key, for call: Call) async throws {
        let claim = KeptAnswer(request: Hex.fixed(XXH64.hash(Self.request(of: call))), claim: "", untilMs: 0)
        guard case .repeated(let found) = try await self.claim(register, claim, if: .absent) else { return }
        guard found.flatMap({ KeptAnswer($0.value) })?.request == claim.request else { throw Problem.keyReused }
    }

    /// Where it is kept what a caller has used a key for: two callers may have the same idea of a key.
    private static func register(of key: String, _ call: Call) throws(Problem) -> Key {
        try check(key)
        return Key.system("idempotent/\(scope(of: call.identity))/\(key)")
    }

    /// Keeps one user's idempotency keys apart from those of others.
    static func scope(of identity: Identity) -> String { Hex.fixed(XXH64.hash(Array(identity.name.utf8))) }

    /// Throws 422 for a key that is empty or too long.
    static func check(_ key: String) throws(Problem) {
        let bytes = IdempotencyClaim.keyBytes
        guard bytes.contains(key.utf8.count) else {
            throw .invalidParameter(
                "Idempotency-Key", "expected 1 to \(bytes.upperBound) bytes, found \(key.utf8.count)")
        }
    }

    /// What distinguishes a request from others, without its body.
    private static func request(of call: Call) -> [UInt8] {
        var conditions = [HTTPField.Name.ifMatch, .ifNoneMatch].compactMap { name in
            call.header(name).map { "\(name.canonicalName): \($0)\n" }
        }
        // A response that the handler shaped by the grants must not be replayed under other grants.
        if let grants = call.identity.grants, call.record.route?.resources?.isLeftToHandler == true {
            conditions.append("grants: \(grants.digest)\n")
        }
        return Array("\(call.head.headers.method.rawValue) \(call.head.target)\n\(conditions.joined())".utf8)
    }

    /// Claims a key. As long as that is not certain nothing has been done, which is what the caller learns.
    private func claim(_ register: Key, _ claim: KeptAnswer, if condition: Condition) async throws -> IdempotencyClaim {
        do throws(ClientError) {
            return try await client.claim(register, for: claim.bytes, if: condition, attemptsMax: 2)
        } catch {
            guard case .outcomeUnknown(let detail) = error else { throw error }
            throw Problem(.noQuorum(detail))
        }
    }

    private enum Outcome {
        case answered(KeptAnswer.Answer)
        /// The key can be claimed where this holds, to go on with the request that was not finished, if there is one.
        case free(Condition, unfinished: KeptAnswer?)
    }

    /// The answer to the first request, once it is there.
    private func outcome(
        for claim: KeptAnswer, _ register: Key, _ found: VersionedValue?
    ) async throws -> Outcome {
        var present = found
        while let stored = present, let kept = KeptAnswer(stored.value) {
            guard kept.request == claim.request else { throw Problem.keyReused }
            if let answer = kept.answer { return .answered(answer) }
            if SystemClock.wallMs >= kept.untilMs {
                guard kind != .keepsAnswer else { throw kept.oversizedStatus.map(Self.oversized) ?? Problem.unfinished }
                return .free(.version(stored.version), unfinished: kept.begun(at: stored.version))
            }
            try await Task.sleep(for: .milliseconds(Self.pauseMs))
            present = try await client.get(register)
        }
        return .free(present.map { .version($0.version) } ?? .absent, unfinished: nil)
    }

    private static func oversized(status: Int) -> Problem {
        Problem(
            .outcomeUnknown(
                "the first request with this Idempotency-Key ended with status \(status), but its response was over \(bodyBytesMax >> 10) KiB and is not stored"
            ))
    }

    private func first(
        _ claim: KeptAnswer, _ register: Key, _ version: Ballot?,
        _ carryOut: () async throws -> Response
    ) async throws -> Response {
        let condition = version.map { Condition.version($0) } ?? .none
        do {
            let response = try await StormoClient.$findsLostChanges.withValue(true) { try await carryOut() }
            guard response.stream == nil else { return response }
            let answer = KeptAnswer.Answer(
                status: response.status.code,
                headers: Self.headers.compactMap { name in response.headers[name].map { (name.rawName, $0) } },
                body: response.body)
            var kept = claim
            if response.body.count <= Self.bodyBytesMax {
                kept.answer = answer
            } else {
                // A retry must not wait for a response that will never be stored.
                kept = version.map { claim.begun(at: $0) } ?? claim
                (kept.untilMs, kept.oversizedStatus) = (0, answer.status)
            }
            if case let record = kept.bytes, deferred?.add(record, to: register, if: condition) != true {
                // When this fails, others learn that the outcome is not known; this client knows it.
                _ = try? await client.replace(
                    register, with: record, if: condition, ttlMs: IdempotencyClaim.lifetimeMs)
            }
            return response
        } catch {
            let status = Pipeline.problem(of: error).status
            if mayHaveBegun(status, claim) {
                // Whoever repeats it goes on with it at once.
                var open = version.map { claim.begun(at: $0) } ?? claim
                open.untilMs = 0
                _ = try? await client.replace(
                    register, with: open.bytes, if: condition, ttlMs: IdempotencyClaim.lifetimeMs)
            } else if status.kind == .clientError || status == .serviceUnavailable {
                _ = try? await client.delete(register, if: condition)
            }
            throw error
        }
    }

    /// Whether some of a request may have been done that ended in a problem, and it can be gone on with.
    private func mayHaveBegun(_ status: HTTPResponse.Status, _ claim: KeptAnswer) -> Bool {
        switch kind {
        case .isRepeatable: status.kind != .clientError || status == .conflict
        // A retry that fails says nothing about the unfinished attempt before it.
        case .resumes: status == .gatewayTimeout || (claim.since != nil && status.kind == .serverError)
        default: false
        }
    }
}

/// What is known of a request with an `Idempotency-Key`, as it is stored.
struct KeptAnswer {
    /// An answer as it was given.
    struct Answer {
        let status: Int
        let headers: [(name: String, value: String)]
        let body: [UInt8]

        /// The same answer again.
        var response: Response {
            var fields: HTTPFields = [.cacheControl: "no-store", .idempotencyReplayed: "true"]
            for header in headers {
                if let name = HTTPField.Name(header.name) { fields[name] = header.value }
            }
            return Response(status: .init(code: status), headers: fields, body: body)
        }
    }

    /// A digest of the request.
    let request: String
    /// Distinguishes the claims of two requests that come at the same moment.
    let claim: String
    /// Until when an answer can be expected, ms since 1970.
    var untilMs: UInt64
    /// Taken over by who carries the request out again, so that it has its effect once.
    let number: UInt64
    /// The version of the first claim, when this one goes on with a request that was not finished.
    private(set) var since: Ballot?
    /// Nil while the request is carried out.
    var answer: Answer?
    /// The status of a response that was too large to store. Earlier releases ignore it, and see an unfinished request.
    var oversizedStatus: Int?

    init(
        request: String, claim: String, untilMs: UInt64, number: UInt64 = .random(in: 1 ... .max), since: Ballot? = nil
    ) {
        self.since = since
        self.request = request
        self.claim = claim
        self.untilMs = untilMs
        self.number = number
    }

    /// The same as the claim of a request that began when this was stored, unless it had begun before.
    func begun(at version: Ballot) -> KeptAnswer {
        var kept = self
        kept.since = since ?? version
        return kept
    }

    /// Reads what `bytes` wrote; nil for anything else.
    init?(_ bytes: [UInt8]) {
        guard let document = try? JSONValue(parsing: bytes), case .string(let request)? = document["request"],
            case .string(let claim)? = document["claim"], case .number(let until)? = document["until"],
            case .string(let text)? = document["number"],
            let number = Hex.number(text[...])
        else { return nil }
        self.init(request: request, claim: claim, untilMs: UInt64(until.text) ?? 0, number: number)
        if case .string(let text)? = document["since"] { since = Ballot(text) }
        if case .number(let status)? = document["oversized"] { oversizedStatus = Int(status.text) }
        guard case .number(let status)? = document["status"], let status = Int(status.text),
            case .object(let headers)? = document["headers"], case .string(let text)? = document["body"],
            let body = Base64.decode(text)
        else { return }
        answer = Answer(
            status: status,
            headers: headers.members.compactMap { member in
                if case .string(let value) = member.value { (member.name, value) } else { nil }
            }, body: body)
    }

    /// The document as it is stored.
    var bytes: [UInt8] {
        var writer = JSONWriter(capacity: 256 + (answer?.body.count ?? 0) * 3 / 2)
        writer.object { writer in
            writer.member("request", request)
            writer.member("claim", claim)
            writer.member("until", untilMs)
            writer.member("number", Hex.fixed(number))
            if let since { writer.member("since", since.description) }
            if let oversizedStatus { writer.member("oversized", oversizedStatus) }
            guard let answer else { return }
            writer.member("status", answer.status)
            writer.name("headers")
            writer.object { for header in answer.headers { $0.member(header.name, header.value) } }
            writer.member("body", Base64.encode(answer.body))
        }
        return writer.bytes
    }
}

extension Problem {
    /// An `Idempotency-Key` belongs to one request.
    static let keyReused = Problem(
        .unprocessableContent, "idempotency_key_reused", "The idempotency key was used for another request",
        "send the same method, path, conditions and body with it, or another key")

    /// Nobody knows what became of the first request with an `Idempotency-Key`.
    static let unfinished = Problem(
        .outcomeUnknown("nobody knows what became of the first request with this Idempotency-Key"))
}
