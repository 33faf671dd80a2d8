import Claims
import HTTPTypes
import JSON
import StormoClient
import Wire
import WireTransport

/// The table *Keys* of the HTTP contract. `/kv` and `/key` are two names of one thing.
struct KeyRoutes {
    let services: GatewayServices
    private let reads: SharedReads<Read, Result<Response, any Error>>

    init(services: GatewayServices) {
        self.services = services
        let (client, metrics) = (services.client, services.metrics)
        reads = SharedReads(countShared: { metrics.count(.readsShared, by: UInt64($0)) }) { read, trace, done in
            client.cell(of: read.key, consistency: read.consistency.wire, trace: trace) { found in
                done(Result { try read.answer(VersionedValue(found.get())) })
            }
        }
    }

    private static let prefixes = ["/kv", "/key"]

    var routes: [Route] {
        Self.prefixes.flatMap { prefix in
            func named(_ operation: Operation) -> Operation { prefix == Self.prefixes[0] ? operation : operation.alias }
            return [
                Route(
                    .get, prefix, .client, named(.listKeys(services.configuration.limits)), touches: .filtered(.key),
                    list),
                Route(
                    .get, "\(prefix)/{key...}", .client, named(Operation.readKey.quick),
                    touches: .path(.read, .key, "key"), replying: read),
                Route(
                    .put, "\(prefix)/{key...}", .operator, named(Operation.writeKey.quick.checkedByHandler),
                    touches: .path(.write, .key, "key"), replying: write),
                Route(
                    .delete, "\(prefix)/{key...}", .operator, named(Operation.deleteKey.quick),
                    touches: .path(.write, .key, "key"), delete),
                Route(
                    .post, "\(prefix)/cas", .operator, named(Operation.compareAndSetKey.quick.checkedByHandler),
                    touches: .body(.write, .key, "key"), compareAndSet),
            ]
        }
    }

    // MARK: Reading

    private enum ReadConsistency: String, CaseIterable {
        case one, quorum

        var wire: Consistency { self == .one ? .one : .quorum }
    }

    /// What a read asks for.
    private struct Read: Hashable, Sendable {
        let key: Key
        let consistency: ReadConsistency
        let known: String?

        init(_ call: Call) throws(Problem) {
            key = try KeyName.key(call.parameter("key"), field: "key")
            consistency = try call.query.word("consistency", ReadConsistency.self) ?? .quorum
            known = call.header(.ifNoneMatch)
        }

        func _rawHashValue(seed: Int) -> Int { key._rawHashValue(seed: seed ^ (known?.hashValue ?? 0)) }

        /// The answer, given what is stored.
        func answer(_ found: VersionedValue?) throws(Problem) -> Response {
            guard let stored = found else { throw .notFound("key", "there is no key \(key)") }
            let version = stored.version.description
            if let known, EntityTag.isNamed(version, in: known) {
                return Response(status: .notModified, headers: [.eTag: EntityTag.quoted(version)])
            }
            return Response(version: stored.version, capacity: stored.value.count + 256) {
                $0.member("key", key.description)
                $0.storedValue(stored.value)
                $0.member("version", version)
                if let expiry = stored.expiryMs { $0.member("expires_at", Timestamp.rfc3339(milliseconds: expiry)) }
                if consistency == .one { $0.member("stale_possible", true) }
            }
        }
    }

    private func read(_ call: Call) throws -> Reply {
        let read = try Read(call)
        if let name = call.query["replica"] { return .task { try await readReplica(read.key, name, call) } }
        if services.computedKeys.mayCompute(read.key) { return .task { try await readComputed(read) } }
        let trace = call.record.trace.context
        return .callback { done in reads.answer(read, trace: trace, done) }
    }

    private func readComputed(_ read: Read) async throws -> Response {
        guard let document = try await services.computedKeys.value(of: read.key) else {
            return try read.answer(try await services.client.get(read.key, consistency: read.consistency.wire))
        }
        return .object(capacity: document.count + 128) {
            $0.member("key", read.key.description)
            $0.name("value")
            $0.raw(document)
            $0.member("version", [any ComputedKeys].version(of: document))
        }
    }

    private func readReplica(_ key: Key, _ name: String, _ call: Call) async throws -> Response {
        _ = try AccessPolicy.identity(for: .operator, showing: .identity(call.identity), isOpen: false)
        let node = try RingRoutes.member(name, in: services.client.cluster)
        guard let cell = try await services.client.localCopy(key, at: node.id) else {
            throw Problem.notFound("key", "\(node.name) has no replica of \(key)")
        }
        return Response.object {
            $0.member("key", key.description)
            $0.member("replica", node.name)
            switch cell.content {
            case .value(let bytes): $0.storedValue(bytes)
            case .tombstone:
                $0.name("value")
                $0.null()
                $0.member("deleted", true)
            }
            $0.member("version", cell.version.description)
            if let expiry = cell.expiryMs { $0.member("expires_at", Timestamp.rfc3339(milliseconds: expiry)) }
        }
    }

    /// Scans for one page, and keys that each of them reads at least, once the first has not filled it.
    private static let scansMax = 32
    private static let scannedMin = 500
    /// A page begins no further scan once its values have this size.
    static let pageBytesMax = 16 << 20

    private func list(_ call: Call) async throws -> Response {
        let limits = services.configuration.limits
        let limit = try call.query.integer("limit", in: 1...limits.pageMax) ?? limits.pageDefault
        let keysOnly = try call.query.flag("keys_only") ?? false
        let prefix = Array((call.query["prefix"] ?? "").utf8)
        guard prefix.count <= WireLimits.keyBytesMax, prefix.first != 0 else {
            throw Problem.invalidParameter(
                "prefix", "expected at most \(WireLimits.keyBytesMax) bytes that do not begin with byte 0")
        }
        let patterns = try call.identity.readableKeys(under: prefix)
        var next: [UInt8]? = try PageCursor.place(.keys, in: call.query) ?? []
        var found = try KeyPage(call.query, prefix: prefix, limit: limit)
        var scannedMin = 0
        var bytes = 0
        let memory = services.context.memory
        var slots = [try await memory.reservePage(for: call)]
        defer { for slot in slots { slot.release() } }
        // Deleted keys take up room in what a scan reads, and none on a page.
        for _ in 0..<Self.scansMax {
            guard let after = next, found.room > 0, bytes < Self.pageBytesMax else { break }
            // The page ends early instead of waiting for memory while it holds some.
            if bytes > slots.count * WireLimits.valueBytesMax - WireLimits.valueBytesMax / 2 {
                guard let slot = memory.pages.acquireIfFree(for: call.identity.name, count: GatewayMemory.pageBytes)
                else { break }
                slots.append(slot)
            }
            let page = try await services.client.scan(
                patterns, after: after, limit: max(found.room, scannedMin), keysOnly: keysOnly)
            let folderCount = found.folders.count
            next = found.add(page)
            // The next scan may well end in one folder again, of which a single key is enough.
            scannedMin = found.folders.count > folderCount ? 0 : Self.scannedMin
            bytes = found.valueBytes
        }
        let (items, folders) = (found.items, found.isGrouped ? found.folders : nil)
        let resumeAfter = next
        return Response.object(capacity: 1_024 + bytes + items.count * 256) {
            $0.name("items")
            $0.array {
                for item in items {
                    $0.object {
                        $0.member("key", item.key.description)
                        if !keysOnly, case .value(let bytes) = item.cell.content { $0.storedValue(bytes) }
                        $0.member("version", item.cell.version.description)
                        if let expiry = item.cell.expiryMs {
                            $0.member("expires_at", Timestamp.rfc3339(milliseconds: expiry))
                        }
                    }
                }
            }
            if let folders { $0.strings("folders", folders.map { Key($0).description }) }
            $0.member("next_cursor", resumeAfter.map { PageCursor.text(.keys, $0) })
        }
    }

    // MARK: Writing

    private enum WriteConsistency: String, CaseIterable {
        case any, one, quorum, all, serial

        var wire: Consistency {
            switch self {
            case .any: .any
            case .one: .one
            case .quorum: .quorum
            case .all: .all
            case .serial: .serial
            }
        }
    }

    /// What a write asks for.
    private struct Write: Sendable {
        let key: Key
        let consistency: WriteConsistency
        let condition: WriteCondition
        let value: [UInt8]
        let ttlMs: UInt64?

        private static let members = [
            "value", StoredValue.base64Name("value"), "ttl", "ttl_sec", "expires_at", "key", "version",
            "stale_possible", "replica",
        ]

        init(_ call: Call, _ computedKeys: [any ComputedKeys], _ client: StormoClient) throws(Problem) {
            key = try KeyName.key(call.parameter("key"), field: "key")
            consistency = try call.query.word("consistency", WriteConsistency.self) ?? .quorum
            condition = try WriteCondition(call)
            if condition != .none, consistency != .quorum, consistency != .serial {
                throw .invalidParameter("consistency", "a condition needs quorum or serial")
            }
            var fields = try FieldReader(call)
            value = fields.storedValue("value", of: call.body)
            ttlMs = fields.timeToLive(nowMs: client.timeOfDayMs)
            // A misspelt time to live would make the key permanent. What a read gives is accepted.
            fields.refuseOthers(than: Self.members)
            try fields.check()
            try KeyRoutes.checkSize(of: value)
            try computedKeys.check(value, for: key)
        }

        /// The change where nothing is asked of what is there.
        var change: RegisterChange { .put(value: value, ttlMs: ttlMs, condition: .none) }

        /// The answer, given what the cluster has answered.
        func answer(_ written: WriteAnswer) -> Response {
            Response(version: written.version) {
                $0.member("key", key.description)
                $0.member("version", written.version?.description)
                if let expiry = written.expiryMs { $0.member("expires_at", Timestamp.rfc3339(milliseconds: expiry)) }
            }
        }
    }

    private static func checkSize(of value: [UInt8]) throws(Problem) {
        guard value.count > WireLimits.valueBytesMax else { return }
        throw .bodyTooLarge("the value has \(value.count) bytes, at most \(WireLimits.valueBytesMax) can be stored")
    }

    private func write(_ call: Call) throws -> Reply {
        let write = try Write(call, services.computedKeys, services.client)
        guard services.computedKeys.mayCompute(write.key) else { return try store(write, call) }
        return .task {
            try await services.computedKeys.requireStored(write.key)
            return try await store(write, call).response()
        }
    }

    private func store(_ write: Write, _ call: Call) throws -> Reply {
        if write.condition != .none, let named = try NamedAttempt(call, services) {
            return .task {
                write.answer(
                    try await named.run(write.change, of: write.key) { keys in
                        try await write.condition.apply(to: write.key, services.context) { wanted throws(ClientError) in
                            try await keys.compareAndSet(write.key, write.value, if: wanted, ttlMs: write.ttlMs)
                        }
                    })
            }
        }
        if let attempt = call.attempt {
            guard write.consistency == .quorum else { throw Problem.notPlainWrite }
            return .task { write.answer(try await retry(write.change, of: write.key, attempt, call)) }
        }
        guard write.condition == .none, !call.isResumed else {
            return .task { try await writeAfterChecks(write, call) }
        }
        let trace = call.record.trace.context
        return .callback { done in
            services.client.write(write.key, write.change, consistency: write.consistency.wire, trace: trace) {
                written in
                services.context.keyWaits.wake(CollectionOfOne(write.key))
                done(Result { write.answer(try written.get()) })
            }
        }
    }

    /// A write that may take several requests to the cluster: it has a condition, or resumes an interrupted attempt.
    private func writeAfterChecks(_ write: Write, _ call: Call) async throws -> Response {
        // A quorum read cannot confirm a write to all replicas.
        let effect: Cell.Content? = write.condition == .none && write.consistency != .all ? .value(write.value) : nil
        if let done = try await earlierWrite(of: call, to: write.key, recognisedBy: effect) {
            return write.answer(done)
        }
        let answer = try await write.condition.apply(to: write.key, services.context) { wanted throws(ClientError) in
            switch wanted {
            case .none:
                try await services.client.write(write.key, write.change, consistency: write.consistency.wire)
            default: try await services.client.compareAndSet(write.key, write.value, if: wanted, ttlMs: write.ttlMs)
            }
        }
        services.context.keyWaits.wake(CollectionOfOne(write.key))
        return write.answer(answer)
    }

    private func delete(_ call: Call) async throws -> Response {
        let key = try KeyName.key(call.parameter("key"), field: "key")
        try await services.computedKeys.requireStored(key)
        let condition = try WriteCondition(call)
        if condition != .none, let named = try NamedAttempt(call, services) {
            _ = try await named.run(.delete(condition: .none), of: key) { keys in
                try await condition.apply(to: key, services.context) { wanted throws(ClientError) in
                    try await keys.write(key, .delete(condition: wanted))
                }
            }
            return Response(status: .noContent)
        }
        if let attempt = call.attempt {
            _ = try await retry(.delete(condition: .none), of: key, attempt, call)
            return Response(status: .noContent)
        }
        if try await earlierWrite(of: call, to: key, recognisedBy: condition == .none ? .tombstone : nil) != nil {
            return Response(status: .noContent)
        }
        _ = try await condition.apply(to: key, services.context) { wanted throws(ClientError) in
            try await services.client.delete(key, if: wanted)
        }
        return Response(status: .noContent)
    }

    private func retry(_ change: RegisterChange, of key: Key, _ attempt: WriteAttempt, _ call: Call) async throws
        -> WriteAnswer
    {
        if case .recall(let id) = attempt {
            let entries = [AttemptEntry(key, change)]
            return try await services.firstAttempts.results(of: id, by: call.identity, entries)[0].writeAnswer.get()
        }
        let begunBy = call.resumption?.since.time ?? services.client.hybridTime
        return try await services.client.retry(change, of: key, after: attempt.id.window, begunBy: begunBy)
    }

    /// Returns the result of an earlier attempt if the key holds `effect`, and nil if the write is safe to make. Throws 504 otherwise.
    private func earlierWrite(of call: Call, to key: Key, recognisedBy effect: Cell.Content?) async throws
        -> WriteAnswer?
    {
        guard let resumption = call.resumption else { return nil }
        let forgottenMs = try await services.client.forgottenMs(ofWritesSince: resumption.since.time, of: key)
        let cell = try await services.client.cell(of: key, consistency: .serial)
        switch resumption.verdict(on: cell?.version, holdsEffect: cell?.content == effect) {
        case .unchanged:
            // The key may have been written, deleted and forgotten.
            guard cell != nil || services.client.clusterTimeMs < forgottenMs else { throw Problem.unfinished }
            return nil
        case .done: return WriteAnswer(applied: true, version: cell?.version, expiryMs: cell?.expiryMs, current: nil)
        case .unknown: throw Problem.unfinished
        }
    }

    private func compareAndSet(_ call: Call) async throws -> Response {
        var fields = try FieldReader(call)
        let name = fields.text("key", bytesMax: WireLimits.keyBytesMax)
        let value = fields.storedValue("new", of: call.body)
        let ttlMs = fields.timeToLive(nowMs: services.client.timeOfDayMs)
        let expected = fields.expectedValue(of: call.body)
        fields.refuseOthers(than: [
            "key", "old", StoredValue.base64Name("old"), "version", "new", StoredValue.base64Name("new"), "ttl",
            "ttl_sec", "expires_at",
        ])
        try fields.check()
        guard let name, let expected else { preconditionFailure("fields without errors are all there") }
        let key = try KeyName.key(name, field: "key")
        try await services.computedKeys.requireStored(key)
        try Self.checkSize(of: value)
        try services.computedKeys.check(value, for: key)
        let answer: WriteAnswer
        if let named = try NamedAttempt(call, services) {
            answer = try await named.run(.put(value: value, ttlMs: ttlMs, condition: .none), of: key) {
                try await set(key, to: value, if: expected, ttlMs: ttlMs, in: $0)
            }
        } else {
            _ = try await earlierWrite(of: call, to: key, recognisedBy: nil)
            answer = try await set(key, to: value, if: expected, ttlMs: ttlMs, in: services.client)
        }
        return Response(version: answer.version) {
            $0.member("ok", true)
            $0.member("version", answer.version?.description)
            if let expiry = answer.expiryMs { $0.member("expires_at", Timestamp.rfc3339(milliseconds: expiry)) }
        }
    }

    /// Throws 409 if the key has another value.
    private func set(_ key: Key, to value: [UInt8], if expected: ExpectedValue, ttlMs: UInt64?, in keys: some KeyStore)
        async throws -> WriteAnswer
    {
        let comparison = ValueComparison(client: keys, attemptsMax: services.configuration.limits.casAttemptsMax)
        switch try await comparison.set(key, to: value, if: expected, ttlMs: ttlMs) {
        case .applied(let answer): return answer
        case .different(let current):
            var problem = Problem.conflict("comparison_failed", "the value is not the one that was expected")
            problem.members = { writer in
                writer.member("ok", false)
                if let current {
                    writer.storedValue(current.value, name: "current", nullMeans: .absent)
                } else {
                    writer.name("current")
                    writer.null()
                }
                writer.member("version", current?.version.description)
            }
            throw problem
        case .contended:
            services.metrics.count(.casContended)
            throw Problem.overloaded("others keep changing \(key)")
        }
    }
}

extension FieldReader {
    /// Under which of its two names a time to live is given, if it is. The source systems had one for keys, one for locks.
    private var timeToLiveName: String? { ["ttl", "ttl_sec"].first(where: has) }

    /// How long a key is to live, in ms: `ttl` or `ttl_sec` in seconds, else until `expires_at`, as a read gives it; nil for
    /// ever.
    fileprivate mutating func timeToLive(nowMs: @autoclosure () -> UInt64) -> UInt64? {
        if let name = timeToLiveName { return seconds(name, msRange: WireLimits.ttlMsRange) }
        guard has("expires_at"), let expiryMs = time("expires_at") else { return nil }
        let nowMs = nowMs()
        guard expiryMs > nowMs, WireLimits.ttlMsRange.contains(expiryMs - nowMs) else {
            add(
                "expires_at",
                "expected 1 second to \(WireLimits.ttlMsRange.upperBound / 86_400_000) days from now; without it, for ever"
            )
            return nil
        }
        return expiryMs - nowMs
    }

    /// What a compare-and-set expects: `old`, in the forms of any stored value and null for absent, or `version`.
    fileprivate mutating func expectedValue(of body: [UInt8]) -> ExpectedValue? {
        let hasOld = object["old"] != nil || has(StoredValue.base64Name("old"))
        switch (hasOld, object["version"] != nil) {
        case (false, false):
            add("old", "is missing; expected the present value, null for absent, or \"version\" in its place")
            return nil
        case (true, true):
            add("version", "stands in place of \"old\", not beside it")
            return nil
        case (false, true): return text("version").map { .version($0) }
        case (true, false):
            if has(StoredValue.base64Name("old")) { return .bytes(storedValue("old", of: body)) }
            return object["old"].map { $0 == .null ? .absent : .value($0) }
        }
    }
}
