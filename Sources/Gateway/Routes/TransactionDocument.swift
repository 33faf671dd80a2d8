import HTTPTypes
import JSON
package import StormoClient
import Wire

/// Transactions and their results as JSON, for `POST /txn` and `stormo txn`.
package enum TransactionDocument {
    /// The longest document, in bytes.
    package static var bytesMax: Int { Operation.transact.bodyBytesMax(GatewayLimits()) }

    // MARK: Reading

    /// Parses a document. Records without a timestamp get `nowMs`.
    package static func transaction(parsing text: [UInt8], nowMs: UInt64) throws(Problem) -> Transaction {
        let (body, json) = try JSONBody.parse(text)
        return try transaction(json, of: body, nowMs: nowMs)
    }

    /// The same for a body that is parsed already. 422 names every entry of the wrong form.
    static func transaction(_ json: JSONValue, of body: [UInt8], nowMs: UInt64) throws(Problem) -> Transaction {
        guard case .object(let object) = json else {
            throw .invalidBody([FieldError(field: "body", detail: "expected an object, found \(json.kind)")])
        }
        if let place = placeOfRepeatedName(in: object) {
            throw .invalidBody([FieldError(field: place, detail: "has two members of the same name")])
        }
        var fields = FieldReader(object)
        fields.refuseOthers(than: ["checks", "reads", "writes", "records", "acks", "cancels"])
        var transaction = Transaction(
            checks: fields.entries("checks") { $0.check(of: body) },
            reads: fields.list("reads").enumerated().compactMap { fields.batchKey($1, field: "reads[\($0)]") },
            writes: fields.entries("writes") { $0.write(of: body) },
            records: fields.entries("records") { $0.publish(of: body, nowMs: nowMs) },
            acks: fields.entries("acks") { $0.ack() })
        transaction.cancels = fields.entries("cancels") { $0.cancel() }
        do { try fields.check() } catch {
            let isOfReceipts = error.errors.allSatisfy { $0.field.hasPrefix("acks[") && $0.field.hasSuffix(".receipt") }
            throw isOfReceipts ? .invalidReceipts(error.errors) : error
        }
        return transaction
    }

    /// A second `checks` would drop the first without notice. Values are the user's own, and are not looked into.
    private static func placeOfRepeatedName(in body: JSONObject) -> String? {
        if body.hadRepeatedName { return "body" }
        for member in body.members {
            guard case .array(let entries) = member.value else { continue }
            for case (let index, .object(let entry)) in entries.enumerated() where entry.hadRepeatedName {
                return "\(member.name)[\(index)]"
            }
        }
        return nil
    }

    // MARK: Writing

    /// The result of a transaction, committed or refused.
    package static func text(of result: TransactionResult, for transaction: Transaction) -> [UInt8] {
        var writer = JSONWriter(capacity: 256)
        writer.object { writeMembers(of: result, for: transaction, to: &$0) }
        return writer.bytes
    }

    /// The 409 of a refused transaction.
    package static func refusal(_ result: TransactionResult, of transaction: Transaction) -> Problem {
        let failures = result.failures.prefix(5).map { Failure($0, in: transaction) }
        let more = result.failures.count > failures.count ? ["\(result.failures.count - failures.count) more"] : []
        let parts = failures.map { "\($0.entry): \($0.kind) '\($0.name)' \($0.predicate)" } + more
        var problem = Problem.conflict("transaction_refused", parts.joined(separator: "; ") + "; nothing was changed")
        problem.members = { writeMembers(of: result, for: transaction, to: &$0) }
        return problem
    }

    static func writeMembers(of result: TransactionResult, for transaction: Transaction, to writer: inout JSONWriter) {
        writer.objects("reads", zip(transaction.reads, result.reads)) { read, writer in
            writer.member("key", read.0.description)
            guard let found = read.1 else { return writer.member("absent", true) }
            writer.storedValue(found.value)
            writer.version(found.version, expiryMs: found.expiryMs)
        }
        guard result.isCommitted else {
            return writer.objects("failures", result.failures.map { Failure($0, in: transaction) }) {
                $1.member("entry", $0.entry)
                $1.member("code", $0.code)
                $1.name($0.kind)
                $1.string($0.name)
            }
        }
        writer.objects("writes", zip(transaction.writes, result.writes)) { write, writer in
            if case .delete = write.0 { return }
            writer.version(write.1.version, expiryMs: write.1.expiryMs)
            if let number = write.1.number { writer.storedValue(Array(String(number).utf8)) }
        }
        if !result.scheduled.isEmpty { writer.objects("scheduled", result.scheduled) { $1.idAndTime(of: $0) } }
        if result.isPending { writer.member("pending", true) }
    }

    /// A failed entry in the words of the HTTP contract.
    private struct Failure {
        let entry: String
        let kind: String
        let name: String
        let code: String
        let predicate: String

        init(_ failure: Transacted.Failure, in transaction: Transaction) {
            let index = Int(failure.index)
            switch failure.reason {
            case .comparisonFailed, .lockLost:
                let resource = transaction.checks[index].resource
                (entry, kind, name) = ("checks[\(index)]", resource.kind.name, resource.name)
            case .staleReceipt: (entry, kind, name) = ("acks[\(index)]", "queue", transaction.acks[index].queue)
            case .notAnInteger, .overflow, .belowMinimum:
                (entry, kind, name) = ("writes[\(index)]", "key", transaction.writes[index].key.description)
            }
            (code, predicate) =
                switch failure.reason {
                case .comparisonFailed: ("comparison_failed", "is not as expected")
                case .lockLost: ("lock_lost", "is not held with this token")
                case .staleReceipt: ("stale_receipt", "has settled the message, or delivered it again")
                case .notAnInteger: ("not_an_integer", "does not hold a signed 64-bit integer")
                case .overflow: ("overflow", "would leave the range of signed 64-bit integers")
                case .belowMinimum: ("below_minimum", "would fall below its minimum")
                }
        }
    }
}

extension Transaction.Check {
    /// The key or the lock that is checked.
    var resource: (kind: ResourceKind, name: String) {
        if case .lock(let name, _) = self { (.lock, name) } else { (.key, key.description) }
    }
}

extension JSONWriter {
    mutating func objects<Item>(
        _ member: String, _ items: some Sequence<Item>, _ write: (Item, inout JSONWriter) -> Void
    ) {
        name(member)
        array { for item in items { $0.object { write(item, &$0) } } }
    }
}

// A reader of an entry returns nil only after it has noted an error.
extension FieldReader {
    fileprivate mutating func list(_ name: String) -> [JSONValue] { has(name) ? elements(name) ?? [] : [] }

    mutating func entries<Entry>(_ name: String, _ read: (inout FieldReader) -> Entry?) -> [Entry] {
        list(name).enumerated().compactMap { index, element in
            guard case .object(let object) = element else {
                add("\(name)[\(index)]", "expected an object, found \(element.kind)")
                return nil
            }
            var members = FieldReader(object, path: "\(name)[\(index)].")
            defer { addErrors(of: members) }
            return read(&members)
        }
    }

    fileprivate mutating func check(of body: [UInt8]) -> Transaction.Check? {
        if has("lock") {
            refuseOthers(than: ["lock", "token"])
            let name = text("lock", bytesMax: StormoClient.lockNameBytesMax)
            guard let token = parsed("token", "the token of /lock/acquire", { Ballot($0) }) else { return nil }
            return name.map { .lock($0, token: token) }
        }
        guard let key = key("key") else { return nil }
        if has("version") {
            refuseOthers(than: ["key", "version"])
            // As with If-Match, text that is not a version matches nothing. No value has version zero.
            return text("version").map { .version(key, Ballot($0) ?? .zero) }
        }
        if isSet("absent") {
            refuseOthers(than: ["key", "absent"])
            return .absent(key)
        }
        guard object["value"] != nil || has("value_base64") else {
            add("key", "needs a condition: \"absent\":true, a version, a value or a value_base64")
            return nil
        }
        refuseOthers(than: ["key", "value", "value_base64"])
        let value = storedValue("value", of: body)
        return has("value_base64") ? .value(key, value) : has("value") ? .json(key, value) : .absent(key)
    }

    fileprivate mutating func write(of body: [UInt8]) -> Transaction.Write? {
        guard let key = key("key") else { return nil }
        if isSet("delete") {
            refuseOthers(than: ["key", "delete"])
            return .delete(key)
        }
        let ttlMs = has("ttl") ? seconds("ttl", msRange: WireLimits.ttlMsRange) : nil
        guard has("increment") else {
            refuseOthers(than: ["key", "value", "value_base64", "increment", "delete", "ttl", "keep_ttl"])
            let value = storedValue("value", of: body)
            let keepsExpiry = object["keep_ttl"] != .bool(false) && isSet("keep_ttl")
            return keepsExpiry ? .replace(key, value, ttlMs: ttlMs) : .put(key, value, ttlMs: ttlMs)
        }
        refuseOthers(than: ["key", "increment", "min", "ttl"])
        let min = has("min") ? integer("min") : nil
        return integer("increment").map { .increment(key, by: $0, min: min, ttlMs: ttlMs) }
    }

    fileprivate mutating func publish(of body: [UInt8], nowMs: UInt64) -> Transaction.Publish? {
        let record = RecordDocument.record(
            &self, of: body, nowMs, besides: ["topic", "version_of"] + RecordDocument.delayMembers)
        let delayed = RecordDocument.delay(of: record, &self, nowMs)
        let versionOf = has("version_of") ? key("version_of") : nil
        return plainName("topic", bytesMax: WireLimits.nameBytesMax).map {
            .init($0, record, versionOf: versionOf, due: delayed?.due, id: delayed?.id)
        }
    }

    fileprivate mutating func ack() -> Transaction.Ack? {
        refuseOthers(than: ["queue", "receipt"])
        let queue = plainName("queue", bytesMax: QueueLimits.nameBytesMax)
        guard let receipt = parsed("receipt", "a received message's receipt", QueueReceipt.init) else { return nil }
        return queue.map { .init($0, receipt) }
    }

    fileprivate mutating func cancel() -> Transaction.Cancel? {
        refuseOthers(than: ["topic", "id"])
        let topic = plainName("topic", bytesMax: WireLimits.nameBytesMax)
        guard let id = string("id") else { return nil }
        return topic.map { .init($0, id: id) }
    }

    private mutating func key(_ name: String) -> Key? { string(name).flatMap { batchKey(.string($0), field: name) } }

    private mutating func plainName(_ name: String, bytesMax: Int) -> String? {
        guard let text = string(name) else { return nil }
        if TopicInfo.isName(text), text.utf8.count <= bytesMax { return text }
        add(name, QueueRoutes.expectedName(bytesMax: bytesMax, found: text))
        return nil
    }

    private mutating func parsed<Value>(_ name: String, _ expected: String, _ parse: (String) -> Value?) -> Value? {
        guard let text = string(name) else { return nil }
        if let value = parse(text) { return value }
        add(name, "expected \(expected), found \"\(text.prefix(64))\"")
        return nil
    }

    /// A number such as `3.0` counts only in the range in which a double is exact.
    private mutating func integer(_ name: String) -> Int64? {
        if case .number(let number)? = object[name], let exact = Int64(number.text) { return exact }
        return whole(name, -Schema.wholeMax...Schema.wholeMax).map(Int64.init)
    }
}
