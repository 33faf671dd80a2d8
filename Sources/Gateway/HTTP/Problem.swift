import Claims
package import HTTPTypes
package import JSON

/// An error as clients see it: `application/problem+json` (RFC 9457) with `code`, a stable machine word.
package struct Problem: Error, Sendable, CustomStringConvertible {
    /// The status of the answer.
    package var status: HTTPResponse.Status
    /// A word that never changes its meaning.
    package var code: String
    /// What kind of problem, the same for every occurrence.
    package var title: String
    /// What happened here and what to do.
    package var detail: String
    /// The bad fields.
    package var errors: [FieldError] = []
    /// When to come back, in whole seconds, at least 1.
    package var retryAfterSeconds: Int?
    /// Further headers of the answer.
    package var headers: HTTPFields = [:]
    /// Writes further members of the document.
    package var members: (@Sendable (inout JSONWriter) -> Void)?

    /// Nil if the status says it.
    var statedReach: Reach?

    /// What a problem says about the attempts at a request.
    enum Reach {
        /// This attempt may have acted.
        case unknown
        /// The last step did nothing, for a reason that passes.
        case moment
        /// This attempt was refused for what it found, which an earlier one may have caused.
        case attempt
        /// No attempt has left an effect.
        case request
    }

    var reach: Reach {
        if let statedReach { return statedReach }
        switch status.code {
        case let code where StoredResponse.invalidRequestStatuses.contains(code): return .request
        case 429, 503: return .moment
        default: return status.kind == .clientError ? .attempt : .unknown
        }
    }

    /// A problem with a code that no other kind has.
    package init(
        _ status: HTTPResponse.Status, _ code: String, _ title: String, _ detail: String, errors: [FieldError] = [],
        retryAfterSeconds: Int? = nil, headers: HTTPFields = [:], members: (@Sendable (inout JSONWriter) -> Void)? = nil
    ) {
        self.status = status
        self.code = code
        self.title = title
        self.detail = detail
        self.errors = errors
        self.retryAfterSeconds = retryAfterSeconds
        self.headers = headers
        self.members = members
    }

    /// One line for logs.
    package var description: String { "\(title): \(detail)" }

    /// The document's bytes; `instance` names this occurrence.
    package func body(instance: String) -> [UInt8] {
        var writer = JSONWriter(capacity: 512)
        writer.object { writeMembers(instance: instance, to: &$0) }
        return writer.bytes
    }

    func writeMembers(instance: String, to writer: inout JSONWriter) {
        writer.member("type", "urn:stormo:problem:\(code)")
        writer.member("title", title)
        writer.member("status", status.code)
        writer.member("detail", detail)
        writer.member("instance", instance)
        writer.member("code", code)
        if !errors.isEmpty {
            writer.name("errors")
            FieldError.write(errors, to: &writer)
        }
        members?(&writer)
    }

    /// The answer.
    func response(instance: String) -> Response {
        var headers = headers
        headers[.contentType] = "application/problem+json"
        headers[.cacheControl] = "no-store"
        if let retryAfterSeconds { headers[.retryAfter] = String(max(1, retryAfterSeconds)) }
        return Response(status: status, headers: headers, body: body(instance: instance))
    }
}

extension FieldError {
    /// Writes bad fields as every answer lists them.
    package static func write(_ errors: [FieldError], to writer: inout JSONWriter) {
        writer.array {
            for error in errors {
                $0.object {
                    $0.member("field", error.field)
                    $0.member("detail", error.detail)
                }
            }
        }
    }
}

/// An error of an application that HTTP clients get as a problem. Any other error is an unexpected one.
package protocol ProblemConvertible: Error {
    /// The problem that clients get.
    var problem: Problem { get }
}

// The problems of more than one call.
extension Problem {
    /// The body is not JSON.
    package static func malformed(_ detail: String) -> Problem {
        Problem(.badRequest, "malformed_json", "The body is not JSON", detail)
    }

    /// The body, or what it asks to store, is over a limit.
    static func bodyTooLarge(_ detail: String) -> Problem {
        Problem(.contentTooLarge, "body_too_large", "The body is too large", detail)
    }

    /// The body is JSON that cannot be accepted.
    package static func invalidBody(_ errors: [FieldError]) -> Problem {
        Problem(
            .unprocessableContent, "invalid_body", "The body is not valid",
            errors.map { "\($0.field): \($0.detail)" }.joined(separator: "; "), errors: errors)
    }

    /// A parameter of the query or a header cannot be accepted.
    package static func invalidParameter(_ name: String, _ detail: String) -> Problem {
        invalidParameters([FieldError(field: name, detail: detail)])
    }

    /// Parameters of the query or headers cannot be accepted.
    static func invalidParameters(_ errors: [FieldError]) -> Problem {
        Problem(
            .unprocessableContent, "invalid_parameter", "A parameter is not valid",
            errors.map { "\($0.field): \($0.detail)" }.joined(separator: "; "), errors: errors)
    }

    /// There is no such thing; `kind` is the first part of the code, as in `drone_not_found`.
    package static func notFound(_ kind: String, _ detail: String) -> Problem {
        Problem(.notFound, "\(kind)_not_found", "Not found", detail)
    }

    /// The state does not allow it.
    package static func conflict(_ code: String, _ detail: String) -> Problem {
        Problem(.conflict, code, "The present state does not allow it", detail)
    }

    /// A bound was hit; the request was not begun.
    package static func overloaded(_ detail: String) -> Problem {
        Problem(.serviceUnavailable, "overloaded", "The service is overloaded", detail, retryAfterSeconds: 1)
    }

    /// The condition of the request does not hold; `version` is the current one.
    package static func preconditionFailed(version: String?) -> Problem {
        var headers: HTTPFields = [:]
        if let version { headers[.eTag] = EntityTag.quoted(version) }
        return Problem(
            .preconditionFailed, "precondition_failed", "The condition does not hold",
            version.map { "the version is now \($0)" } ?? "there is no value now", headers: headers,
            members: { $0.member("version", version) })
    }
}
