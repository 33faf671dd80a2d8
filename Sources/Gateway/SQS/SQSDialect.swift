import HTTPTypes

/// The two protocols of SQS.
enum SQSDialect: Sendable {
    /// The action is named by the header `X-Amz-Target`.
    case json(action: String)
    /// A form with the field `Action`, which gets XML.
    case query

    init(_ headers: HTTPFields) {
        let prefix = "AmazonSQS."
        self =
            headers[.amzTarget].map { .json(action: String($0.dropFirst($0.hasPrefix(prefix) ? prefix.count : 0))) }
            ?? .query
    }

    func parse(_ body: [UInt8], query: Substring) throws(SQSError) -> (SQSAction, SQSInput) {
        if case .json(let name) = self { return (try SQSAction(name: name), try SQSInput(json: body)) }
        let input = SQSInput.form(try SQSForm(query.isEmpty ? body : body + "&\(query)".utf8))
        return (try SQSAction(name: input.text("Action")), input)
    }

    /// `result` is nil for an action that never has one.
    func response(to action: SQSAction, _ result: SQSOutput.Members?, requestID: String) -> Response {
        guard case .query = self else { return response(SQSOutput.structure(result ?? []).json, requestID) }
        var members: SQSOutput.Members = result.map { [("\(action.rawValue)Result", .structure($0))] } ?? []
        members.append(("ResponseMetadata", .structure([("RequestId", .text(requestID))])))
        return response(SQSOutput.xml(root: "\(action.rawValue)Response", members), requestID)
    }

    func response(for error: SQSError, requestID: String) -> Response {
        var refusal = response([], requestID)
        refusal.status = HTTPResponse.Status(code: error.status)
        switch self {
        case .json:
            let type = "com.amazonaws.sqs#\(error.kind.rawValue)"
            refusal.body = SQSOutput.structure([("__type", .text(type)), ("message", .text(error.message))]).json
            refusal.headers[.amznQueryError] = "\(error.code);\(error.fault)"
        case .query:
            let details = SQSOutput.structure([
                ("Type", .text(error.fault)), ("Code", .text(error.code)), ("Message", .text(error.message)),
            ])
            refusal.body = SQSOutput.xml(root: "ErrorResponse", [("Error", details), ("RequestId", .text(requestID))])
        }
        return refusal
    }

    private static let jsonType = HTTPField(name: .contentType, value: "application/x-amz-json-1.0")
    private static let xmlType = HTTPField(name: .contentType, value: "text/xml; charset=utf-8")

    private func response(_ body: [UInt8], _ requestID: String) -> Response {
        let type = if case .json = self { Self.jsonType } else { Self.xmlType }
        return Response(
            status: .ok, headers: HTTPFields([type, HTTPField(name: .amznRequestID, value: requestID)]), body: body)
    }
}
