import HTTPTypes
import JSON

/// The calls of a gateway as OpenAPI 3.1: what `/openapi.json` answers.
enum OpenAPIDocument {
    private static let about = """
        Replicated keys, topics and job queues, and their applications. Errors are `application/problem+json` (RFC 9457) with a \
        stable `code`. Get a token from `POST /login` or `stormo token create`, and send it as a bearer token.
        """

    /// The document's bytes.
    static func bytes(_ routes: [Route], version: String) -> [UInt8] {
        var components: [String: Schema] = [:]
        let described = routes.filter { $0.operation != nil }
        var paths: [(path: String, routes: [Route])] = []
        for route in described {
            if let index = paths.firstIndex(where: { $0.path == route.openPath }) {
                paths[index].routes.append(route)
            } else {
                paths.append((route.openPath, [route]))
            }
        }
        var writer = JSONWriter(capacity: 1 << 17)
        writer.object { writer in
            writer.member("openapi", "3.1.0")
            writer.name("info")
            writer.object {
                $0.member("title", "Stormo")
                $0.member("version", version)
                $0.member("description", about)
            }
            writer.name("servers")
            writer.array { $0.object { $0.member("url", "/") } }
            writer.name("tags")
            writer.array { writer in
                for group in groups(described) {
                    writer.object {
                        $0.member("name", group.name)
                        $0.member("description", group.note)
                    }
                }
            }
            writer.name("paths")
            writer.object { writer in
                for (path, routes) in paths {
                    writer.name(path)
                    writer.object { writer in
                        for route in routes {
                            writer.name(route.method.rawValue.lowercased())
                            write(route, to: &writer, &components)
                        }
                    }
                }
            }
            writer.name("components")
            writer.object { writer in
                writer.name("schemas")
                writer.object { writer in
                    for (name, schema) in components.sorted(by: { $0.key < $1.key }) {
                        writer.name(name)
                        schema.write(to: &writer, &components)
                    }
                }
                writer.name("securitySchemes")
                writer.object {
                    $0.name("bearer")
                    $0.object {
                        $0.member("type", "http")
                        $0.member("scheme", "bearer")
                    }
                }
            }
        }
        return writer.bytes
    }

    /// The groups in the order of their first calls.
    static func groups(_ routes: [Route]) -> [Operation.Group] {
        routes.compactMap { $0.operation?.group }.reduce(into: []) { if !$0.contains($1) { $0.append($1) } }
    }

    private static func write(_ route: Route, to writer: inout JSONWriter, _ components: inout [String: Schema]) {
        guard let operation = route.operation else { return writer.null() }
        writer.object { writer in
            writer.member("operationId", operation.id)
            writer.strings("tags", [operation.group.name])
            writer.member("summary", operation.summary)
            let role = route.role == .open ? "" : "Needs the role \(route.role.name)."
            writer.member(
                "description", [operation.details, role, route.grantText].filter { !$0.isEmpty }.joined(separator: " "))
            writer.name("security")
            writer.array {
                guard route.role != .open else { return }
                $0.object {
                    $0.name("bearer")
                    $0.array { _ in }
                }
            }
            let parameters = route.describedParameters
            if !parameters.isEmpty {
                writer.name("parameters")
                writer.array { writer in
                    for parameter in parameters {
                        writer.object { writer in
                            writer.member("name", parameter.name)
                            writer.member("in", parameter.place.rawValue)
                            writer.member("required", parameter.isRequired)
                            if let note = parameter.schema.note { writer.member("description", note) }
                            writer.name("schema")
                            parameter.schema.write(to: &writer, &components)
                        }
                    }
                }
            }
            if route.body == .file {
                writer.name("requestBody")
                writer.object { writer in
                    writer.member("required", true)
                    writer.content(FileBody.mediaType, .file, &components)
                }
            } else if let body = operation.body {
                writer.name("requestBody")
                writer.object { writer in
                    writer.member("required", true)
                    writer.content("application/json", body, &components)
                }
            }
            writer.name("responses")
            writer.object { writer in
                for answers in route.answersByStatus { write(answers, to: &writer, &components) }
            }
        }
    }

    /// Writes all answers of one status.
    private static func write(
        _ answers: [Operation.Answer], to writer: inout JSONWriter, _ components: inout [String: Schema]
    ) {
        guard let first = answers.first else { return }
        let status = first.status
        writer.name(String(status.code))
        writer.object { writer in
            let notes = answers.map { answer in
                if case .problem(let code) = answer.content { return "`\(code)`: \(answer.note)" }
                return answer.note
            }
            let text = notes.filter { !$0.isEmpty }.joined(separator: "; ")
            writer.member("description", text.isEmpty ? status.reasonPhrase : text)
            var headers = Set(answers.flatMap(\.headers))
            if status == .tooManyRequests || status == .serviceUnavailable { headers.insert("Retry-After") }
            if !headers.isEmpty {
                writer.name("headers")
                writer.object { writer in
                    for header in headers.sorted() {
                        writer.name(header)
                        writer.object { writer in
                            writer.name("schema")
                            writer.object { $0.member("type", "string") }
                        }
                    }
                }
            }
            var contents: [(type: String, schema: Schema)] = []
            for answer in answers {
                let content: (type: String, schema: Schema)
                switch answer.content {
                case .none: continue
                case .json(let schema): content = ("application/json", schema)
                case .text(let type): content = (type, .text)
                case .events(let events):
                    let names = events.map { "`\($0.name)`" }.joined(separator: ", ")
                    content = ("text/event-stream", .text.described("Events: \(names)."))
                    // Clients want to know what is in them.
                    for event in events {
                        var unused = JSONWriter()
                        event.data.write(to: &unused, &components)
                    }
                case .problem: content = ("application/problem+json", .problem)
                }
                if !contents.contains(where: { $0.type == content.type }) { contents.append(content) }
            }
            guard !contents.isEmpty else { return }
            writer.name("content")
            writer.object { writer in
                for (type, schema) in contents { writer.schema(type, schema, &components) }
            }
        }
    }
}

extension Route {
    /// The path as OpenAPI has it: a parameter that takes all that is left looks like any other.
    var openPath: String { path.replacing("...}", with: "}") }

    /// All parameters, those of the path in their order.
    var describedParameters: [Operation.Parameter] {
        guard let operation else { return [] }
        let names = openPath.split(separator: "/").filter { $0.hasPrefix("{") }.map {
            String($0.dropFirst().dropLast())
        }
        let inPath = names.map { name in
            operation.parameters.first { $0.place == .path && $0.name == name }
                ?? .path(name, .text(1...255))
        }
        let key = Operation.Parameter.header(
            "Idempotency-Key", .text(1...255),
            "An identical request sent by the same user within 24 hours returns the first response, with `Idempotency-Replayed`."
        )
        let others = operation.parameters.filter { $0.place != .path }
        return inPath + others + (idempotencyKey == .ignored || others.contains { $0.name == key.name } ? [] : [key])
    }

    /// Its answers and the problems that it can have because of what it is, by status.
    var answersByStatus: [[Operation.Answer]] {
        guard let operation else { return [] }
        var answers = operation.answers
        func add(_ status: HTTPResponse.Status, _ code: String, _ when: String) {
            answers.append(.problem(status, code, when))
        }
        add(.badRequest, "malformed_query", "the query is malformed")
        add(.badRequest, "malformed_path", "the path has invalid percent-encoding or is not UTF-8")
        add(.forbidden, "host_not_allowed", "a loopback gateway received an unknown `Host`")
        if method != .get {
            add(.forbidden, "origin_not_allowed", "a page of another origin used the cookie, or an open gateway")
        }
        if role != .open {
            add(.unauthorized, "unauthorized", "no token was sent")
            add(.unauthorized, "invalid_token", "the token is invalid, expired or revoked")
            add(.forbidden, "forbidden", "the token's role or grants do not permit the request")
            add(.tooManyRequests, "rate_limited", "too many requests")
        }
        if let bytesMax = operation.fileBytesMax {
            add(.contentTooLarge, "body_too_large", "the file is over \(bytesMax >> 20) MiB")
            add(.unsupportedMediaType, "unsupported_media_type", "the body has no type, or that of a form")
        }
        if operation.body != nil {
            add(.badRequest, "malformed_json", "the body is not JSON")
            add(
                .contentTooLarge, "body_too_large",
                "the body is over \(operation.bodyBytesMax(GatewayLimits()) >> 20) MiB, or what it stores is over 1 MiB"
            )
            add(.unsupportedMediaType, "unsupported_media_type", "the body is not declared as JSON")
            add(.unprocessableContent, "invalid_body", "fields are missing or invalid; `errors` lists all of them")
        }
        if idempotencyKey != .ignored {
            add(.unprocessableContent, "idempotency_key_reused", "the key was used for another request")
        }
        add(.unprocessableContent, "invalid_parameter", "a parameter is unknown or invalid")
        add(.unprocessableContent, "invalid_request", "the cluster rejected the request; `detail` says why")
        add(.badGateway, "node_failed", "a node failed unexpectedly")
        add(.serviceUnavailable, "no_quorum", "too few replicas answered; nothing was changed")
        add(.serviceUnavailable, "unreachable", "no node can be reached; nothing was changed")
        add(.serviceUnavailable, "unavailable", "the cluster is reconfiguring; nothing was changed")
        add(.serviceUnavailable, "overloaded", "the gateway or the cluster sheds load; nothing was changed")
        if method != .get {
            add(.gatewayTimeout, "outcome_unknown", "the request may have taken effect, or may still do so")
        }
        return Dictionary(grouping: answers, by: \.status.code).sorted { $0.key < $1.key }.map(\.value)
    }
}

extension JSONWriter {
    fileprivate mutating func content(_ type: String, _ schema: Schema, _ components: inout [String: Schema]) {
        name("content")
        object { $0.schema(type, schema, &components) }
    }

    fileprivate mutating func schema(_ type: String, _ schema: Schema, _ components: inout [String: Schema]) {
        name(type)
        object {
            $0.name("schema")
            schema.write(to: &$0, &components)
        }
    }
}
