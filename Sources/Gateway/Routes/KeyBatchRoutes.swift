import Claims
import HTTPTypes
import JSON
import NIOCore
import StormoClient
import Synchronization
import Wire

/// Requests for many keys. None of them is a transaction.
struct KeyBatchRoutes {
    let services: GatewayServices

    /// Keys in one request.
    static let keysMax = 1_000
    /// The size of a response, in bytes, from which it takes no further values.
    static let responseBytesMax = 4 << 20
    /// The values of the header `Stormo-Key-Wait-Ms`.
    static let keyWaitMsRange = 1...60_000

    var routes: [Route] {
        let readKeys = Resources.bodyNames(.read, .key) { Self.names(in: $0["keys"]) { $0 } }
        let writtenKeys = Resources.bodyNames(.write, .key) { Self.names(in: $0["writes"]) { $0["key"] } }
        let writeKeys = Operation.writeKeys.quick.checkedByHandler
        return Route.underKeyPrefixes(
            .post, "/batch/read", .client, Operation.readKeys.quick.checkedByHandler, readKeys, read)
            + [("/kv", writeKeys), ("/key", writeKeys.alias)].map { prefix, operation in
                Route(.post, "\(prefix)/batch/write", .operator, operation, touches: writtenKeys, replying: write)
            }
            + Route.underKeyPrefixes(
                .delete, "", .operator, .deleteKeys, .queryPrefix(.write, .key, "prefix"), deletePrefix)
    }

    /// The key names in a list. The handler refuses a body with any entry that this skips.
    private static func names(in list: JSONValue?, _ name: (JSONValue) -> JSONValue?) -> [String] {
        guard case .array(let entries)? = list else { return [] }
        return entries.compactMap { if case .string(let text)? = name($0) { text } else { nil } }
    }

    // MARK: Reading

    private struct Found: Sendable {
        let value: [UInt8]
        let version: String
        var expiryMs: UInt64?
    }

    private typealias Read = Result<Result<Found, Problem>, ClientError>

    private func read(_ call: Call) async throws -> Response {
        var fields = try FieldReader(call)
        let keys = fields.batch("keys").enumerated().compactMap { fields.batchKey($1, field: "keys[\($0)]") }
        let wait = fields.wait(forKeys: keys.count)
        try fields.check()
        let keyWaitMs = try Self.keyWaitMs(of: call)
        if let wait, wait.ms > 0 {
            let changed = try await LongWait().run(for: call, in: services.context) {
                try await services.context.keyWaits.firstChange(of: keys, waitMs: wait.ms, for: call) {
                    try await read(keys, waitMs: keyWaitMs, for: call) { Self.compare(keys, $0, with: wait.versions) }
                }
            }
            if let changed { return changed }
        }
        return try await read(keys, waitMs: keyWaitMs, for: call) { Self.response(reading: keys, $0) }
    }

    /// The results count towards the gateway's memory until `use` returns.
    private func read<Value>(
        _ keys: [Key], waitMs: Int?, for call: Call, _ use: ([Result<Found, Problem>]) -> Value
    ) async throws -> Value {
        let memory = try await services.context.memory.reservePage(for: call)
        defer { memory.release() }
        let results = await find(keys, waitMs: waitMs, for: call)
        return use(results.map { $0?.mapError(Problem.init).flatMap(\.self) ?? .failure(Self.slowKey) })
    }

    /// A key that could not be read may have changed.
    private static func compare(_ keys: [Key], _ results: [Result<Found, Problem>], with versions: [String?])
        -> KeyWaits.Finding<Response>
    {
        var bytes = 0
        for (result, version) in zip(results, versions) {
            switch result {
            case .success(let found) where found.version == version: bytes += found.value.count
            case .failure(let problem) where problem.status == .notFound && version == nil: break
            default: return .changed(response(reading: keys, results))
            }
        }
        return .unchanged(valueBytes: bytes)
    }

    private static func response(reading keys: [Key], _ results: [Result<Found, Problem>]) -> Response {
        response(keys, results) { found, writer in
            guard writer.bytes.count < Self.responseBytesMax else {
                return Self.write(Self.responseTooLarge, to: &writer)
            }
            writer.member("status", 200)
            writer.storedValue(found.value)
            writer.member("version", found.version)
            if let expiryMs = found.expiryMs { writer.member("expires_at", Timestamp.rfc3339(milliseconds: expiryMs)) }
        }
    }

    private static func keyWaitMs(of call: Call) throws(Problem) -> Int? {
        guard let text = call.header(.keyWait) else { return nil }
        guard let ms = Int(text), keyWaitMsRange.contains(ms) else {
            throw .invalidParameter("Stormo-Key-Wait-Ms", "expected 1 to \(keyWaitMsRange.upperBound)")
        }
        return ms
    }

    /// Nil stands for a key that was too slow.
    private func find(_ keys: [Key], waitMs: Int?, for call: Call) async -> [Read?] {
        let (readBytes, trace) = (ByteCount(), call.record.trace.context)
        return await withCheckedContinuation { (next: CheckedContinuation<[Read?], Never>) in
            let cutoff = SlowKeyCutoff<Read>(keys: keys.count) { next.resume(returning: $0) }
            let timer = waitMs.map { cutoff.startTimer(ms: $0, on: call.channel.eventLoop) }
            KeyFanOut<Result<Found, Problem>>.run(count: keys.count, inFlightMax: StormoClient.manyKeysInFlightMax) {
                index, done in
                let store: @Sendable (Read) -> Void = { result in
                    if case .success(.success(let found)) = result { readBytes.add(found.value.count) }
                    if waitMs != nil { cutoff.store(result, at: index) }
                    done(result)
                }
                guard readBytes.value < Self.responseBytesMax else {
                    return store(.success(.failure(Self.responseTooLarge)))
                }
                find(keys[index], trace: trace, store)
            } completion: {
                timer?.cancel()
                cutoff.finish(with: $0)
            }
        }
    }

    private func find(_ key: Key, trace: TraceContext, _ done: @escaping @Sendable (Read) -> Void) {
        guard services.computedKeys.mayCompute(key) else { return findStored(key, trace: trace, done) }
        Task {
            do {
                guard let document = try await services.computedKeys.value(of: key) else {
                    return findStored(key, trace: trace, done)
                }
                done(.success(.success(Found(value: document, version: [any ComputedKeys].version(of: document)))))
            } catch { done(.success(.failure(Pipeline.problem(of: error)))) }
        }
    }

    private func findStored(_ key: Key, trace: TraceContext, _ done: @escaping @Sendable (Read) -> Void) {
        services.client.cell(of: key, consistency: .quorum, trace: trace) { result in
            done(
                result.map { cell in
                    guard let stored = VersionedValue(cell) else {
                        return .failure(.notFound("key", "there is no key \(key)"))
                    }
                    return .success(
                        Found(value: stored.value, version: stored.version.description, expiryMs: stored.expiryMs))
                })
        }
    }

    private static let slowKey = Problem(
        .serviceUnavailable, "slow_key", "The key was not read in time",
        "the other keys were faster: ask for this key again")

    private static let responseTooLarge = Problem(
        .contentTooLarge, "response_too_large", "The response is too large",
        "the response already has \(responseBytesMax) bytes of values: ask for this key again")

    // MARK: Writing

    private func write(_ call: Call) throws -> Reply {
        let batch = KeyBatch(writes: try writes(of: call))
        guard batch.writes.contains(where: { services.computedKeys.mayCompute($0.key) }) else {
            return try reply(to: batch, for: call)
        }
        return .task {
            for write in batch.writes { try await services.computedKeys.requireStored(write.key) }
            return try await reply(to: batch, for: call).response()
        }
    }

    private func reply(to batch: KeyBatch, for call: Call) throws -> Reply {
        try WritePath(services).reply(to: batch, for: call) { Self.response(to: $0.writes, $1) }
    }

    private func writes(of call: Call) throws -> [KeyBatch.Write] {
        var fields = try FieldReader(call)
        var writes: [KeyBatch.Write] = []
        var seen: Set<Key> = []
        for (index, entry) in fields.batch("writes").enumerated() {
            guard case .object(let object) = entry else {
                fields.add("writes[\(index)]", "expected an object, found \(entry.kind)")
                continue
            }
            var members = FieldReader(object, path: "writes[\(index)].")
            let change = members.batchChange(of: call.body)
            if let key = members.batchKey(object["key"] ?? .null, field: "key") {
                if !seen.insert(key).inserted { members.add("key", "is written twice in this batch") }
                writes.append((key, change))
            }
            fields.addErrors(of: members)
        }
        try fields.check()
        for (key, change) in writes {
            if case .put(let value, _, _) = change { try services.computedKeys.check(value, for: key) }
        }
        return writes
    }

    private static func response(to writes: [KeyBatch.Write], _ outcomes: KeyBatch.Answers) -> Response {
        let results = zip(writes, outcomes).map { write, result in
            result.mapError(Problem.init).flatMap { answer -> Result<WriteAnswer?, Problem> in
                guard answer.applied else {
                    return .failure(.preconditionFailed(version: VersionedValue(answer.current)?.version.description))
                }
                return if case .delete = write.change { .success(nil) } else { .success(answer) }
            }
        }
        return Self.response(writes.map(\.key), results) { written, writer in
            writer.member("status", written == nil ? 204 : 200)
            if let written { writer.version(written.version, expiryMs: written.expiryMs) }
        }
    }

    private func deletePrefix(_ call: Call) async throws -> Response {
        let prefix = Array((call.query["prefix"] ?? "").utf8)
        guard (1...WireLimits.keyBytesMax).contains(prefix.count), prefix.first != 0 else {
            throw Problem.invalidParameter(
                "prefix", "expected 1 to \(WireLimits.keyBytesMax) bytes that do not begin with byte 0")
        }
        let deletion = try await services.client.deleteKeys(
            prefix: prefix, after: PageCursor.place(.keys, in: call.query) ?? [],
            limit: call.query.integer("limit", in: 1...Self.keysMax) ?? Self.keysMax,
            resumedSince: call.resumption?.since)
        return .object {
            $0.member("deleted", deletion.count)
            $0.member("next_cursor", deletion.resumeAfter.map { PageCursor.text(.keys, $0) })
        }
    }

    // MARK: Results

    private static func response<Value>(
        _ keys: [Key], _ results: [Result<Value, Problem>], success: (Value, inout JSONWriter) -> Void
    ) -> Response {
        Response(version: nil, capacity: 64 + keys.count * 128) {
            $0.name("results")
            $0.array {
                for (key, result) in zip(keys, results) {
                    $0.object { writer in
                        writer.member("key", key.description)
                        switch result {
                        case .success(let value): success(value, &writer)
                        case .failure(let problem): write(problem, to: &writer)
                        }
                    }
                }
            }
        }
    }

    private static func write(_ problem: Problem, to writer: inout JSONWriter) {
        writer.member("status", problem.status.code)
        writer.member("code", problem.code)
        writer.member("detail", problem.detail)
        problem.members?(&writer)
    }
}

/// A sum that concurrent reads add to.
private final class ByteCount: Sendable {
    private let count = Atomic(0)

    var value: Int { count.load(ordering: .relaxed) }

    func add(_ bytes: Int) { count.add(bytes, ordering: .relaxed) }
}

extension FieldReader {
    /// The entries of a batch; none after noting an error.
    fileprivate mutating func batch(_ name: String) -> [JSONValue] {
        guard let entries = elements(name) else { return [] }
        guard (1...KeyBatchRoutes.keysMax).contains(entries.count) else {
            add(name, "expected 1 to \(KeyBatchRoutes.keysMax) entries, found \(entries.count)")
            return []
        }
        return entries
    }

    /// The members `wait_ms` and `versions`, which are valid only together.
    fileprivate mutating func wait(forKeys count: Int) -> (ms: UInt64, versions: [String?])? {
        guard has("wait_ms") || has("versions"), let ms = whole("wait_ms", 0...KeyWaits.waitMsMax),
            let entries = elements("versions")
        else { return nil }
        if entries.count != count {
            add("versions", "expected one for each of the \(count) keys, found \(entries.count)")
        }
        var versions: [String?] = []
        for (index, entry) in entries.prefix(count).enumerated() {
            switch entry {
            case .string(let text): versions.append(text)
            case .null: versions.append(nil)
            default: add("versions[\(index)]", "expected a string or null, found \(entry.kind)")
            }
        }
        return (UInt64(ms), versions)
    }

    mutating func batchKey(_ value: JSONValue, field: String) -> Key? {
        guard case .string(let name) = value else {
            add(field, "expected a string, found \(value.kind)")
            return nil
        }
        do { return try KeyName.key(name, field: field) } catch {
            add(field, error.detail)
            return nil
        }
    }

    /// The change that one entry of a batch asks for; meaningless if an error was noted.
    fileprivate mutating func batchChange(of body: [UInt8]) -> RegisterChange {
        var condition = Condition.none
        if has("if_version"), let text = text("if_version") {
            // As with If-Match, text that is not a version matches nothing. No value has version zero.
            condition = .version(Ballot(text) ?? .zero)
        }
        if isSet("delete") {
            refuseOthers(than: ["key", "delete", "if_version"])
            return .delete(condition: condition)
        }
        refuseOthers(than: [
            "key", "value", StoredValue.base64Name("value"), "ttl", "if_version", "if_absent", "delete",
        ])
        if isSet("if_absent") {
            if condition != .none { add("if_absent", "cannot be combined with if_version") }
            condition = .absent
        }
        let ttlMs = has("ttl") ? seconds("ttl", msRange: WireLimits.ttlMsRange) : nil
        return .put(value: storedValue("value", of: body), ttlMs: ttlMs, condition: condition)
    }

    /// Whether an optional boolean member is true.
    mutating func isSet(_ name: String) -> Bool {
        has(name) && member(name, "true or false") { if case .bool(let flag) = $0 { flag } else { nil } } == true
    }
}
