import HTTPTypes
import JSON
import StormoClient
import Wire

/// `GET /watch` of the table *Keys*: the latest state of the keys under a prefix, as events whose ids are positions.
struct WatchRoutes {
    let services: GatewayServices

    var routes: [Route] { [Route(.get, "/watch", .client, .watchKeys, touches: .filtered(.key), watch)] }

    /// The keys that the query names and the client may read.
    private static func patterns(of call: Call) throws(Problem) -> [NamePattern] {
        if let name = call.query["key"] {
            guard call.query["prefix"] == nil else { throw .invalidParameter("key", "cannot be combined with prefix") }
            let key = try KeyName.key(name, field: "key")
            try call.identity.require(.read, .key, name)
            return [NamePattern(bytes: key.bytes, isPrefix: false)]
        }
        let prefix = call.query["prefix"] ?? ""
        guard prefix.utf8.count <= WireLimits.keyBytesMax, prefix.utf8.first != 0 else {
            throw Problem.invalidParameter(
                "prefix", "expected at most \(WireLimits.keyBytesMax) bytes that do not begin with byte 0")
        }
        return try call.identity.readableKeys(under: Array(prefix.utf8))
    }

    private func watch(_ call: Call) async throws -> Response {
        try await WatchStream(services.context, patterns: Self.patterns(of: call), tagsKey: call.query["key"] != nil)
            .response(to: call)
    }

    /// The event of a change.
    @Sendable static func event(_ change: WatchEvent.Change) -> WatchStream.Event? {
        var writer = JSONWriter(capacity: change == .nothing ? 0 : 256, losesLineBreaks: true)
        switch change {
        case .put(let key, let value):
            guard !key.isSystem else { return nil }
            writer.object {
                $0.member("key", key.description)
                $0.storedValue(value.value)
                $0.member("version", value.version.description)
                if let expiry = value.expiryMs { $0.member("expires_at", Timestamp.rfc3339(milliseconds: expiry)) }
            }
            return WatchStream.Event("put", writer.bytes)
        case .delete(let key, let version):
            guard !key.isSystem else { return nil }
            writer.object {
                $0.member("key", key.description)
                $0.name("value")
                $0.null()
                $0.member("version", version.description)
            }
            return WatchStream.Event("delete", writer.bytes)
        case .reset: return WatchStream.Event("reset", Array("{}".utf8))
        case .nothing: return nil
        }
    }
}
