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

    private static let putMembers = [
        "value", StoredValue.base64Name("value"), "ttl", "ttl_sec", "expires_at", "key", "version", "stale_possible",
        "replica",
    ]

    private func parsePut(_ call: Call) throws(Problem) -> KeyWrite {
        let key = try KeyName.key(call.parameter("key"), field: "key")
        let consistency = try call.query.word("consistency", WriteConsistency.self) ?? .quorum
        let condition = try WriteCondition(call)
        if condition != .none, consistency != .quorum, consistency != .serial {
            throw .invalidParameter("consistency", "a condition needs quorum or serial")
        }
        var fields = try FieldReader(call)
        let value = fields.storedValue("value", of: call.body)
        let ttlMs = fields.timeToLive(nowMs: services.client.timeOfDayMs)
        // A misspelt time to live would make the key permanent. What a read gives is accepted.
        fields.refuseOthers(than: Self.putMembers)
        try fields.check()
        try Self.checkSize(of: value)
        try services.computedKeys.check(value, for: key)
        return KeyWrite(
            services: services, key: key, value: value, ttlMs: ttlMs, requirement: KeyWrite.Requirement(condition),
            consistency: consistency.wire)
    }

    private static func checkSize(of value: [UInt8]) throws(Problem) {
        guard value.count > WireLimits.valueBytesMax else { return }
        throw .bodyTooLarge("the value has \(value.count) bytes, at most \(WireLimits.valueBytesMax) can be stored")
    }

    private func write(_ call: Call) throws -> Reply {
        let write = try parsePut(call)
        guard services.computedKeys.mayCompute(write.key) else { return reply(to: write, for: call) }
        return .task {
            try await services.computedKeys.requireStored(write.key)
            return try await reply(to: write, for: call).response()
        }
    }

    private func reply(to write: KeyWrite, for call: Call) -> Reply {
        WritePath(services).reply(to: write, for: call) { key, written in
            Response(version: written.version) {
                $0.member("key", key.description)
                $0.version(written.version, expiryMs: written.expiryMs)
            }
        }
    }

    private func delete(_ call: Call) async throws -> Response {
        let key = try KeyName.key(call.parameter("key"), field: "key")
        try await services.computedKeys.requireStored(key)
        let requirement = KeyWrite.Requirement(try WriteCondition(call))
        let deletion = KeyWrite(services: services, key: key, value: nil, requirement: requirement)
        _ = try await WritePath(services).perform(deletion, for: call)
        return Response(status: .noContent)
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
        let write = KeyWrite(services: services, key: key, value: value, ttlMs: ttlMs, requirement: .value(expected))
        let answer = try await WritePath(services).perform(write, for: call)
        return Response(version: answer.version) {
            $0.member("ok", true)
            $0.version(answer.version, expiryMs: answer.expiryMs)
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
