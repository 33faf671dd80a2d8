import Claims
import HTTPTypes
import JSON
import StormoClient
import Wire

/// Changes that build on a key's present value. They are `POST`s, so keys named like them can still be read, written and deleted.
struct KeyUpdateRoutes {
    let services: GatewayServices

    var routes: [Route] {
        let key = Resources.body(.write, .key, "key")
        return Route.underKeyPrefixes(.post, "/increment", .operator, Operation.incrementKey.quick, key, increment)
            + Route.underKeyPrefixes(.post, "/touch", .operator, Operation.touchKey.quick, key, touch)
    }

    private func increment(_ call: Call) async throws -> Response {
        let body = try call.fields()
        let key = try await writableKey(body)
        let amount = Int64(body.given("by")?.whole ?? 1)
        let ttlMs = body.given("ttl")?.durationMs
        // An application that reads this key expects a document, and refuses one integer like any other.
        try services.computedKeys.check(Array(String(amount).utf8), for: key)
        let counter: CounterValue
        do { counter = try await services.client.increment(key, by: amount, ttlMs: ttlMs) } catch let error
            as CounterError
        {
            throw Problem.conflict(error == .notAnInteger ? "not_an_integer" : "overflow", "\(key): \(error)")
        }
        return .object {
            $0.member("key", key.description)
            $0.storedValue(Array(String(counter.value).utf8))
            $0.version(counter.version, expiryMs: counter.expiryMs)
        }
    }

    private func touch(_ call: Call) async throws -> Response {
        let body = try call.fields()
        let key = try await writableKey(body)
        let ttlMs = body.given("ttl")?.durationMs
        guard let touched = try await touch(key, ttlMs: ttlMs, call) else {
            throw Problem.notFound("key", "there is no key \(key)")
        }
        return .object(headers: [.eTag: EntityTag.quoted(touched.version.description)]) {
            $0.member("key", key.description)
            $0.version(touched.version, expiryMs: touched.expiryMs)
        }
    }

    private func touch(_ key: Key, ttlMs: UInt64?, _ call: Call) async throws -> VersionedValue? {
        var call = call
        switch call.attempt {
        case nil: break
        case .first(let id)?: return try await services.client.touch(key, ttlMs: ttlMs, within: id.window)
        case .recall?: throw Problem.resultNotRemembered
        case .retry(let id)?:
            try await services.client.waitUntilSettled(id.window)
            call.resumption = Resumption(since: Ballot(time: id.window.start, node: .none))
        }
        guard let resumption = call.resumption else { return try await services.client.touch(key, ttlMs: ttlMs) }
        let cell = try await services.client.cell(of: key, consistency: .serial)
        let stored = VersionedValue(cell)
        let isTouched = stored.map { services.client.hasLifetime($0, ofMs: ttlMs) } == true
        switch resumption.verdict(on: cell?.version, holdsEffect: isTouched) {
        case .unchanged: return try await services.client.touch(key, ttlMs: ttlMs)
        case .done: return stored
        case .unknown: throw Problem.unfinished
        }
    }

    private func writableKey(_ body: BodyValue) async throws -> Key {
        let key = try KeyName.key(body["key"].text, field: "key")
        try await services.computedKeys.requireStored(key)
        return key
    }
}

extension Route {
    /// One route under `/kv` and its alias under `/key`.
    static func underKeyPrefixes(
        _ method: HTTPRequest.Method, _ path: String, _ role: AccessRole, _ operation: Operation,
        _ resources: Resources, _ handler: @escaping @Sendable (Call) async throws -> Response
    ) -> [Route] {
        [("/kv", operation), ("/key", operation.alias)].map { prefix, operation in
            Route(method, prefix + path, role, operation, touches: resources, handler)
        }
    }
}

extension JSONWriter {
    /// Writes the members `version` and, for a key that expires, `expires_at`.
    mutating func version(_ version: Ballot?, expiryMs: UInt64?) {
        member("version", version?.description)
        if let expiryMs { member("expires_at", Timestamp.rfc3339(milliseconds: expiryMs)) }
    }
}
