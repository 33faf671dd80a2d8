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
        let touch = KeyTouch(client: services.client, key: key, ttlMs: body.given("ttl")?.durationMs)
        guard let touched = try await WritePath(services).perform(touch, for: call) else {
            throw Problem.notFound("key", "there is no key \(key)")
        }
        return .object(headers: [.eTag: EntityTag.quoted(touched.version.description)]) {
            $0.member("key", key.description)
            $0.version(touched.version, expiryMs: touched.expiryMs)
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
