import HTTPTypes
import HummingbirdCore
import JSON
import NIOCore

/// Takes in the bodies of requests.
enum BodyReader {
    /// The body of a request that must be JSON: 415 for another type or an encoded one, 413 over `allowance`, 400 for what is
    /// not JSON or not all there. Asks a client that waits for it (`Expect: 100-continue`) to send the body, once nothing
    /// speaks against it.
    static func json(
        _ request: Request, on channel: any Channel, within allowance: inout BodyAllowance,
        takingNonFinite: Bool = false
    ) async throws(Problem) -> (bytes: [UInt8], value: JSONValue) {
        try check(request.headers)
        if let declared = declaredCount(request) { try allowance.admit(declared) }
        if request.headers[.expect] != nil { channel.triggerUserOutboundEvent(BodyIsWanted(), promise: nil) }
        return try json(try await collect(request, within: &allowance), takingNonFinite: takingNonFinite)
    }

    /// Throws for a body that cannot be JSON by its headers.
    static func check(_ headers: HTTPFields) throws(Problem) {
        if let encoding = headers[.contentEncoding]?.lowercased(), !["", "identity"].contains(encoding) {
            throw Problem(
                .unsupportedMediaType, "unsupported_encoding", "The body is encoded",
                "found Content-Encoding \(encoding.prefix(64)): send the body as it is, without compression",
                headers: [.acceptEncoding: "identity"])
        }
        guard isJSON(headers[.contentType]) else {
            throw Problem(
                .unsupportedMediaType, "unsupported_media_type", "The body is not declared as JSON",
                "send it with Content-Type: application/json")
        }
    }

    /// Reads a body that is all there.
    static func json(
        _ body: [UInt8], takingNonFinite: Bool = false
    ) throws(Problem) -> (bytes: [UInt8], value: JSONValue) {
        let bytes = withoutMark(body)
        do {
            return (bytes, try JSONValue(parsing: bytes, takingNonFinite: takingNonFinite))
        } catch {
            let isUTF16 = bytes.starts(with: [0xFF, 0xFE]) || bytes.starts(with: [0xFE, 0xFF])
            throw .malformed(isUTF16 ? "the text is UTF-16: send it as UTF-8" : error.description)
        }
    }

    /// The body without a byte order mark, which some editors and shells put before UTF-8.
    private static func withoutMark(_ bytes: [UInt8]) -> [UInt8] {
        bytes.starts(with: [0xEF, 0xBB, 0xBF]) ? Array(bytes.dropFirst(3)) : bytes
    }

    private static func declaredCount(_ request: Request) -> Int? {
        request.headers[.contentLength].flatMap { Int($0) }
    }

    /// Whether a `Content-Type` is JSON in UTF-8.
    static func isJSON(_ header: String?) -> Bool {
        guard let header else { return false }
        if header == "application/json" { return true }
        let parts = header.split(separator: ";").map(\.trimmingSpaces)
        guard let type = parts.first?.lowercased() else { return false }
        guard type == "application/json" || (type.hasPrefix("application/") && type.hasSuffix("+json")) else {
            return false
        }
        return parts.dropFirst().allSatisfy { parameter in
            let text = parameter.lowercased()
            return !text.hasPrefix("charset=")
                || ["utf-8", "utf8"].contains(text.dropFirst("charset=".count).filter { $0 != "\"" })
        }
    }

    private static func collect(_ request: Request, within allowance: inout BodyAllowance) async throws(Problem)
        -> [UInt8]
    {
        let declared = declaredCount(request)
        var bytes: [UInt8] = []
        bytes.reserveCapacity(declared ?? 1_024)
        do {
            for try await buffer in request.body {
                try allowance.admit(bytes.count + buffer.readableBytes)
                bytes.append(contentsOf: buffer.readableBytesView)
            }
        } catch let problem as Problem {
            throw problem
        } catch {
            throw Problem(.badRequest, "incomplete_body", "The body is incomplete", "send the request again")
        }
        // A connection that ends early ends the body too.
        if let declared, declared != bytes.count {
            throw Problem(
                .badRequest, "incomplete_body", "The body is incomplete",
                "\(declared) bytes were declared, \(bytes.count) came")
        }
        return bytes
    }
}
