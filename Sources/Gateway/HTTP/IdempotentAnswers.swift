import Claims
import HTTPTypes
import JSON
import StormoClient
import Wire

/// Runs a request with an `Idempotency-Key` once, and gives its repetitions at any gateway the first response (IETF draft "The
/// Idempotency-Key HTTP Header Field"). `ClaimAcquisition` and `HeldClaim` decide; this type makes their requests to the cluster.
struct IdempotentAnswers: Sendable {
    typealias Handler = (Call) async throws -> Response

    let client: StormoClient
    let kind: Operation.IdempotencyKey
    let isSoleAttempt: Bool
    /// Whether the handler normally makes only writes that are bounded or fenced, which a short claim covers.
    let expectsBoundedWrites: Bool
    /// Nil if every response must be stored before the client gets it.
    var deferred: DeferredAnswers?

    /// Runs `handler`, or returns the response of an earlier attempt.
    func answer(_ call: Call, key: String, _ handler: Handler) async throws -> Response {
        let register = try await register(of: key, call)
        let request = Self.request(of: call) + call.body
        var acquisition = ClaimAcquisition(
            ClaimTerms(
                request: XXH64.hash(request), random: (.random(in: 0 ... .max), .random(in: 0 ... .max)),
                isSoleAttempt: isSoleAttempt, isResumable: kind != .keepsAnswer,
                lengthMs: expectsBoundedWrites ? client.shortClaimLengthMs : client.claimLengthMs,
                renewedLengthMs: client.claimLengthMs))
        var input = ClaimAcquisition.Input.found(nil)
        while true {
            switch acquisition.handle(input, at: client.hybridTime) {
            case .store(let claim, let condition):
                do { input = try await store(claim, in: register, if: condition) } catch {
                    // A lock names its request, so it needs no claim on a full disk: a repetition takes it over.
                    guard kind == .takesLock, case .refused(.readOnly, _) = error, try await client.get(register) == nil
                    else { throw error }
                    var call = call
                    call.idempotencyNumber = XXH64.hash(register.bytes + request) | 1
                    call.resumption = Resumption(since: .zero)
                    return try await handler(call)
                }
            case .read(let ms):
                try await Task.sleep(for: .milliseconds(ms))
                if await client.reachesAllNodes() { acquisition.recordAllNodesReached() }
                input = .found(try await client.get(register)?.content)
            case .execute(let claim):
                return try await ClaimedAttempt(claim, in: register, client: client).run(call, deferred, handler)
            case .replay(let stored): return Response(replaying: stored)
            case .fail(let failure): throw Problem(failure)
            }
        }
    }

    /// Nothing has been done while a claim is uncertain, so that is no unknown outcome for the client.
    private func store(_ claim: [UInt8], in register: Key, if condition: Condition) async throws(ClientError)
        -> ClaimAcquisition.Input
    {
        do throws(ClientError) {
            switch try await client.claim(register, for: claim, if: condition, attemptsMax: 2) {
            case .first(let version?): return .stored(version)
            case .first(nil): return .found(try await client.get(register)?.content)
            case .repeated(let found): return .found(found?.content)
            }
        } catch {
            guard case .outcomeUnknown(let detail) = error else { throw error }
            throw .noQuorum(detail)
        }
    }

    /// Two users may choose the same key. Full disks take the claim of a setting, unless its key is in use for another kind of request.
    private func register(of key: String, _ call: Call) async throws(ClientError) -> Key {
        let name = "\(Self.scope(of: call.identity))/\(key)"
        let usual = SystemKeys.response.key(name)
        guard kind == .setsState, try await client.get(usual) == nil else { return usual }
        return SystemKeys.settingResponse.key(name)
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
}

extension StormoClient {
    /// How long a claim lasts, in milliseconds. A write without a bound can be sent for as long as the claim itself may take.
    var claimLengthMs: UInt64 { nodeTiming.writeLifetimeMs + configuration.operationTimeoutMs }

    /// The same for bounded writes, which can be sent until 0.8 s after that. Any other write first renews the claim, which costs a sync.
    var shortClaimLengthMs: UInt64 {
        nodeTiming.takesBoundedWrites ? configuration.operationTimeoutMs + 1_000 : claimLengthMs
    }

    fileprivate func reachesAllNodes() async -> Bool {
        guard let ring = cluster?.ring else { return false }
        return await answeringNodes().isSuperset(of: ring.members.map(\.id))
    }
}

extension VersionedValue {
    var content: (bytes: [UInt8], version: Ballot) { (value, version) }
}

extension Response {
    fileprivate init(replaying stored: StoredResponse) {
        var fields: HTTPFields = [.cacheControl: "no-store", .idempotencyReplayed: "true"]
        for header in stored.headers {
            if let name = HTTPField.Name(header.name) { fields[name] = header.value }
        }
        let body = stored.status < 400 ? stored.body : Self.markedAsStored(refusal: stored.body)
        self.init(status: .init(code: stored.status), headers: fields, body: body)
    }

    private static func markedAsStored(refusal body: [UInt8]) -> [UInt8] {
        guard case .object(let problem)? = try? JSONValue(parsing: body), let member = problem.member("detail"),
            case .string(let detail) = member.value
        else { return body }
        var writer = JSONWriter()
        writer.string(detail + IdempotencyClaim.storedRefusalNote)
        var marked = body
        marked.replaceSubrange(member.range, with: writer.bytes)
        return marked
    }
}

extension Problem {
    /// This refusal as a repetition gets it.
    package var replayed: Problem {
        var problem = self
        problem.detail += IdempotencyClaim.storedRefusalNote
        problem.headers[.idempotencyReplayed] = "true"
        return problem
    }

    /// An `Idempotency-Key` belongs to one request.
    static let keyReused = Problem(
        .unprocessableContent, "idempotency_key_reused", "The idempotency key was used for another request",
        "send the same method, path, conditions and body with it, or another key")

    /// An earlier attempt with the same `Idempotency-Key` has an unknown outcome.
    static let unfinished = Problem(
        .outcomeUnknown("another attempt with this Idempotency-Key may have taken effect, and has left no response"))

    fileprivate init(_ failure: ClaimAcquisition.Failure) {
        switch failure {
        case .keyReused: self = .keyReused
        case .unfinished: self = .unfinished
        case .contended: self = .overloaded("requests with this Idempotency-Key are being refused one after the other")
        case .oversized(let status):
            self.init(
                .outcomeUnknown(
                    "the first request with this Idempotency-Key ended with status \(status), but its response was over \(StoredResponse.bodyBytesMax >> 10) KiB and is not stored"
                ))
        }
    }
}
