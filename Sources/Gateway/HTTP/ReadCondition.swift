import HTTPTypes

/// The `If-Match` header of a read (RFC 9110, section 13.1.1). It applies to every response that has an `ETag`.
struct ReadCondition: Sendable {
    private let header: String

    /// Nil for a request that is not a read, or has no such header.
    init?(_ method: HTTPRequest.Method, _ fields: HTTPFields) {
        guard method == .get || method == .head, let header = fields[.ifMatch] else { return nil }
        self.header = header
    }

    /// Throws 412 if the response is of another version. This takes precedence over a 304, but not over an error.
    func check(_ response: Response) throws(Problem) {
        // A stream must run once, so it is never replaced.
        guard response.status == .ok || response.status == .notModified, response.stream == nil,
            let tag = response.headers[.eTag]
        else { return }
        let version = String(tag.dropFirst().dropLast())
        switch EntityTag.expected(header) {
        case .any: return
        case .versions(let versions):
            guard versions.contains(version) else { throw .preconditionFailed(version: version) }
        case nil: throw .invalidParameter("If-Match", "expected versions in quotes, or *")
        }
    }
}
