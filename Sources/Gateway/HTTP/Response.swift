package import HTTPTypes
package import JSON
import Wire

/// The response to a request.
package struct Response: Sendable {
    /// Produces a body part by part. It runs exactly once, even if the client has left, so it can release what its handler acquired.
    /// Its task is cancelled when the client leaves.
    typealias Stream = @Sendable (ResponseWriter) async throws -> Void

    /// The status.
    package var status: HTTPResponse.Status
    /// The headers, without those that frame the body.
    package var headers: HTTPFields {
        get {
            switch head {
            case .fields(let fields): fields
            case .json(let version):
                HTTPFields(
                    (version.map { [HTTPField(name: .eTag, value: EntityTag.quoted($0.description))] } ?? [])
                        + [Self.jsonType, Self.noStore])
            }
        }
        set { head = .fields(newValue) }
    }

    /// The headers of the most frequent responses are written without being built.
    enum Head {
        /// JSON that must not be cached, with a version as its `ETag`.
        case json(version: Ballot?)
        case fields(HTTPFields)
    }

    private(set) var head: Head
    /// The body; empty for a stream.
    package var body: [UInt8]
    var stream: Stream?
    /// The memory that its body counts against, which the writer releases.
    var memory: ClientSlots.Slot?
    /// Nil for the response to a request that could not be read.
    var stamp: Stamp?

    /// The headers that differ in every response. The gateway makes or checks their text, so they skip the validation of `HTTPField`.
    struct Stamp: Sendable {
        let date: String
        let requestID: String
        let trace: TraceContext
        /// The time from which clients make write ids; nil until the gateway has reached the cluster.
        var time: HybridTime?
    }

    /// A response whose body is complete.
    package init(status: HTTPResponse.Status, headers: HTTPFields = [:], body: [UInt8] = []) {
        self.status = status
        head = .fields(headers)
        self.body = body
    }

    /// A JSON object about a version of a key.
    init(version: Ballot?, capacity: Int = 256, _ members: (inout JSONWriter) -> Void) {
        var writer = JSONWriter(capacity: capacity)
        writer.object(members)
        (status, head, body) = (.ok, .json(version: version), writer.bytes)
    }

    /// A response of JSON that is already encoded.
    package static func json(
        _ bytes: [UInt8], status: HTTPResponse.Status = .ok, headers: HTTPFields = [:]
    ) -> Response {
        var all = HTTPFields()
        all.reserveCapacity(headers.count + 2)
        for field in headers where field.name != .contentType { all.append(field) }
        all.append(jsonType)
        if !headers.contains(.cacheControl) { all.append(noStore) }
        return Response(status: status, headers: all, body: bytes)
    }

    private static let jsonType = HTTPField(name: .contentType, value: "application/json")
    private static let noStore = HTTPField(name: .cacheControl, value: "no-store")

    /// A response of one JSON object.
    package static func object(
        status: HTTPResponse.Status = .ok, headers: HTTPFields = [:], capacity: Int = 256,
        _ body: (inout JSONWriter) -> Void
    ) -> Response {
        var writer = JSONWriter(capacity: capacity)
        writer.object(body)
        return .json(writer.bytes, status: status, headers: headers)
    }

    /// A list of documents that are already encoded.
    package static func list(_ items: [[UInt8]]) -> Response {
        object(capacity: 64 + items.reduce(0) { $0 + $1.count + 1 }) {
            $0.member("count", items.count)
            $0.name("items")
            $0.array { for item in items { $0.raw(item) } }
        }
    }

    /// A response of text with a media type, such as `text/csv; charset=utf-8`.
    package static func text(_ text: String, type: String) -> Response {
        Response(status: .ok, headers: [.contentType: type, .cacheControl: "no-store"], body: Array(text.utf8))
    }

    /// A file of any length, which `produce` passes to its argument part by part. If it throws, the connection is closed before the
    /// end of the body, so that the client notices.
    package static func download(
        named name: String, type: String,
        _ produce: @escaping @Sendable (_ send: ([UInt8]) async throws -> Void) async throws -> Void
    ) -> Response {
        let disposition = "attachment; filename=\"\(name)\""
        var response = Response(
            status: .ok, headers: [.contentType: type, .cacheControl: "no-store", .contentDisposition: disposition])
        response.stream = { writer in try await produce { try await writer.send($0) } }
        return response
    }

    /// A stream of Server-Sent Events.
    static func events(_ stream: @escaping Stream) -> Response {
        var response = Response(
            status: .ok,
            headers: [.contentType: ServerSentEvent.contentType, .cacheControl: "no-store", .accelBuffering: "no"])
        response.stream = stream
        return response
    }
}
