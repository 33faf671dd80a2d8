import HTTPTypes
import JSON

/// The calls of a gateway for people, `docs/http.md`, made from the same operations as `/openapi.json`.
package enum HTTPReference {
    /// The whole document, for a gateway with these applications. Nothing is opened.
    package static func markdown(_ context: GatewayContext, _ extensions: [GatewayExtension]) -> String {
        let services = GatewayServices(context, extensions: extensions, accounts: { Accounts() }, monotonicMs: { 0 })
        let routes = services.routes.filter { $0.operation?.isAlias == false }
        var lines = [
            "# HTTP",
            "",
            "<!-- Made by `stormo reference --http`; `make fix` renews it. Edit the operations in Sources instead. -->",
            "",
            "A gateway answers JSON over HTTP/1.1. It describes itself as OpenAPI 3.1 at `/openapi.json`, and `/dashboard/api` shows",
            "that in a browser, where calls can be tried. This page is made from the same source.",
            "",
            "- **Token.** `curl -H \"Authorization: Bearer $TOKEN\" …`; get one from `POST /login` or by `stormo token`. A gateway on",
            "  127.0.0.1 needs none while the cluster has no users, or has `trust-this-host` as `stormo up` gives it, except for what only",
            "  administrators may.",
            "- **Errors** are `application/problem+json` with a stable `code`; 422 names every bad field in `errors`.",
            "- **503** changed nothing and can be repeated after `Retry-After`. **504** `outcome_unknown` may have changed something:",
            "  read before you write again.",
            "- **`Idempotency-Key`** makes a call safe to repeat, at any gateway and for 24 hours: it takes effect once, and a repetition gets",
            "  the first response. Every call that changes something honours it, except `/login`, `/logout` and `/internal/broadcast`. A",
            "  refused call leaves its key free. If the first attempt was interrupted, a repetition completes a publish, a lock, an order or",
            "  a report, and a write of a key that nobody has changed since. Otherwise it answers 504: read, then use a new key.",
            "- **Bodies** have at most 1 MiB. A key's value, or the records of one publish, may have 1 MiB once decoded: their JSON text may take",
            "  8 MiB, so a value that was read can be written back. Null is the same as a field that is not given.",
            "- **Lists** have pages: ask for the next one with `cursor=` and the `next_cursor` of the page before.",
            "- **Streams** are Server-Sent Events. A client that connects again with `Last-Event-ID`, at any gateway, misses nothing.",
            "- **Traces.** A call with a `traceparent` header goes on with that trace, others begin one; every answer names it. Events of",
            "  topics have a line `traceparent:` of the call that wrote the record. `stormo trace ID` shows where the time went.",
            "- Every call can also have the problems of all: \(common(of: routes)).",
        ]
        for group in OpenAPIDocument.groups(routes) {
            lines += ["", "## \(group.name)", "", group.note]
            for route in routes where route.operation?.group == group { lines += section(route) }
        }
        lines += ["", "## Documents", "", "Further members may come: clients have to skip what they do not know."]
        for (name, schema) in documents(of: routes) { lines += ["", "### \(name)", ""] + members(of: schema) }
        return lines.joined(separator: "\n") + "\n"
    }

    /// The schemas with names, by these.
    private static func documents(of routes: [Route]) -> [(String, Schema)] {
        var named: [String: Schema] = [:]
        var writer = JSONWriter()
        for body in routes.compactMap({ $0.operation?.body }) { writer.array { body.write(to: &$0, &named) } }
        for content in routes.flatMap({ $0.answersByStatus.joined() }).map(\.content) {
            switch content {
            case .json(let schema): writer.array { schema.write(to: &$0, &named) }
            case .events(let events): for event in events { writer.array { event.data.write(to: &$0, &named) } }
            case .none, .text, .problem: break
            }
        }
        return named.sorted { $0.key < $1.key }
    }

    private static func common(of routes: [Route]) -> String {
        let all = routes.map { Set(problems(of: $0)) }
        let common = all.dropFirst().reduce(all.first ?? []) { $0.intersection($1) }
        return common.sorted().map { "`\($0)`" }.joined(separator: ", ")
    }

    private static func problems(of route: Route) -> [String] {
        route.answersByStatus.joined().compactMap { if case .problem(let code) = $0.content { code } else { nil } }
    }

    private static func section(_ route: Route) -> [String] {
        guard let operation = route.operation else { return [] }
        var lines = ["", "### `\(route.method.rawValue) \(route.openPath)`", ""]
        let role = route.role == .open ? "Everybody may." : "Role \(route.role.name)."
        lines.append([operation.summary, operation.details, role].filter { !$0.isEmpty }.joined(separator: " "))
        let parameters = route.describedParameters
        if !parameters.isEmpty { lines.append("") }
        for parameter in parameters {
            let place = parameter.place == .query ? "" : " (\(parameter.place.rawValue))"
            lines.append(item(parameter.name + place, parameter.schema, isRequired: parameter.isRequired))
        }
        if let body = operation.body {
            lines += ["", "Body\(body.example.map { ", as in `\($0)`" } ?? ""):", ""] + members(of: body)
        }
        lines.append("")
        for answer in operation.answers {
            var text = "- **\(answer.status.code)**"
            switch answer.content {
            case .none: break
            case .json(let schema): text += " \(schema.summary)"
            case .text(let type): text += " \(type)"
            case .events(let events): text += " events " + events.map { "`\($0.name)`" }.joined(separator: ", ")
            case .problem(let code): text += " `\(code)`"
            }
            lines.append(answer.note.isEmpty ? text : "\(text): \(answer.note)")
        }
        return lines
    }

    private static func members(of schema: Schema) -> [String] {
        switch schema.form {
        case .object(let members, _, _): members.map { item($0.name, $0.schema, isRequired: $0.isRequired) }
        case .either(let schemas):
            schemas.enumerated().flatMap { index, schema in (index == 0 ? [] : ["", "or", ""]) + members(of: schema) }
        default: ["- \(schema.summary)"]
        }
    }

    private static func item(_ name: String, _ schema: Schema, isRequired: Bool) -> String {
        "- `\(name)`\(isRequired ? "" : "?") \(schema.summary)\(schema.note.map { ": \($0)" } ?? "")"
    }
}

extension Schema {
    /// What it is, in a few words.
    var summary: String {
        let text =
            switch form {
            case .any: "any JSON"
            case .boolean: "true or false"
            case .whole(let range):
                range.upperBound >= Self.wholeMax
                    ? "whole number from \(range.lowerBound) on" : "\(range.lowerBound) to \(range.upperBound)"
            case .number(let bounds): Self.summary(of: bounds)
            case .text(let text) where text.format == "date-time": "time (RFC 3339)"
            case .text(let text): text.count.map { "text of up to \($0.upperBound) characters" } ?? "text"
            case .words(let words): words.map { "`\($0)`" }.joined(separator: ", ")
            case .list(let element, _): "list of \(element.name ?? element.summary)"
            case .object(let members, let others, _):
                name
                    ?? (members.isEmpty
                        ? (others == nil ? "object" : "object of any members")
                        : "`{\(members.map { $0.isRequired ? $0.name : "\($0.name)?" }.joined(separator: ", "))}`")
            case .either(let schemas): schemas.map(\.summary).joined(separator: " or ")
            }
        return isNullable ? "\(text) or null" : text
    }

    private static func summary(of bounds: Bounds) -> String {
        func text(_ number: Double) -> String { number == number.rounded() ? String(Int(number)) : String(number) }
        return switch (bounds.least, bounds.most) {
        case (let least?, let most?):
            bounds.isOpen
                ? "number above \(text(least)), up to \(text(most))" : "number from \(text(least)) to \(text(most))"
        default: "number"
        }
    }
}
