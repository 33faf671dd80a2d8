package import HTTPTypes
package import JSON

/// The response to a request.
package struct Response: Sendable {
    /// Produces a body part by part. It runs exactly once, even if the client has left, so it can release what its handler acquired.
    /// Its task is cancelled when the client leaves.
    typealias Stream = @Sendable (ResponseWriter) async throws -> Void

    /// The status.
    package var status: HTTPResponse.Status
    /// The headers, without those that frame the body.
    package var headers: HTTPFields
    /// The body; empty for a stream.
    package var body: [UInt8]
    var stream: Stream?

    /// A response whose body is complete.
    package init(status: HTTPResponse.Status, headers: HTTPFields = [:], body: [UInt8] = []) {
        self.status = status
        self.headers = headers
        self.body = body
    }

    /// A response of JSON that is already encoded.
    package static func json(
        _ bytes: [UInt8], status: HTTPResponse.Status = .ok, headers: HTTPFields = [:]
    ) -> Response {
        var headers = headers
        headers[.contentType] = "application/json"
        if headers[.cacheControl] == nil { headers[.cacheControl] = "no-store" }
        return Response(status: status, headers: headers, body: bytes)
    }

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

    /// A stream of Server-Sent Events.
    static func events(_ stream: @escaping Stream) -> Response {
        var response = Response(
            status: .ok,
            headers: [.contentType: ServerSentEvent.contentType, .cacheControl: "no-store", .accelBuffering: "no"])
        response.stream = stream
        return response
    }
}
