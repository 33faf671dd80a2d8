import JSON
import Wire

/// What the cluster stores for a request with an `Idempotency-Key`: which attempt may run, or the response.
package struct StoredClaim: Sendable {
    /// A digest of the request.
    package let request: String
    /// Names the attempt that holds the claim.
    package let holder: String
    /// Shared by all attempts, so that they create the same things.
    package let number: UInt64
    /// After this millisecond of the cluster's time, no write of the holder takes effect. The claims of releases up to 0.6.0 have
    /// none, and no node admits their gateways.
    var settledMs: UInt64 = 0
    /// The cluster's time just before the first claim was sent.
    var begun: HybridTime?
    /// See ``Resumption/since``. Nil in a first claim, which cannot know its own version.
    var since: Ballot?
    var response: StoredResponse?
    /// The status of a response that was too large to store.
    var oversizedStatus: Int?
    /// Whether its holder speaks version 1 of the protocol. Only such claims have the member `until`.
    private(set) var isOfEarlierProtocol = false

    /// A claim whose holder can write no more.
    package init(request: String, holder: String, number: UInt64) {
        (self.request, self.holder, self.number) = (request, holder, number)
    }

    /// Nil for bytes that are no claim.
    package init?(_ bytes: [UInt8]) {
        guard let document = try? JSONValue(parsing: bytes), case .string(let request)? = document["request"],
            case .string(let holder)? = document["claim"],
            case .string(let text)? = document["number"], let number = Hex.number(text[...])
        else { return nil }
        self.init(request: request, holder: holder, number: number)
        if case .number(let settled)? = document["settled"] { settledMs = UInt64(settled.text) ?? 0 }
        if case .string(let text)? = document["begun"] { begun = Hex.number(text[...]).map { HybridTime($0) } }
        if case .string(let text)? = document["since"] { since = Ballot(text) }
        if case .number(let status)? = document["oversized"] { oversizedStatus = Int(status.text) }
        response = StoredResponse(in: document)
        isOfEarlierProtocol = document["until"] != nil
    }

    /// The document as it is stored.
    package var bytes: [UInt8] {
        var writer = JSONWriter(capacity: 256 + (response?.body.count ?? 0) * 3 / 2)
        writer.object { writer in
            writer.member("request", request)
            writer.member("claim", holder)
            writer.member("number", Hex.fixed(number))
            if let response { return response.writeMembers(to: &writer) }
            writer.member("settled", settledMs)
            if let begun { writer.member("begun", Hex.fixed(begun.rawValue)) }
            if let since { writer.member("since", since.description) }
            if let oversizedStatus { writer.member("oversized", oversizedStatus) }
        }
        return writer.bytes
    }

    /// The value for `since`. The claim's own version may be a ballot that was promised long before the request.
    func start(storedAt version: Ballot) -> Ballot {
        since ?? max(version, Ballot(time: begun ?? .zero, node: .none))
    }
}

/// The parts of a response that a repetition gets again.
package struct StoredResponse: Sendable {
    /// In base 64, a body of this size still fits into a value.
    package static let bodyBytesMax = 700 << 10
    /// The statuses that blame the request itself, and so are true of every attempt at it.
    package static let invalidRequestStatuses = [400, 413, 422]

    /// The HTTP status.
    package let status: Int
    /// The headers that do not depend on the gateway.
    package let headers: [(name: String, value: String)]
    /// The body.
    package let body: [UInt8]

    /// Puts a response together.
    package init(status: Int, headers: [(name: String, value: String)], body: [UInt8]) {
        (self.status, self.headers, self.body) = (status, headers, body)
    }

    /// Such a refusal holds the key only against the same request, so that a form can be corrected and sent again.
    var refusesInvalidRequest: Bool { Self.invalidRequestStatuses.contains(status) }

    fileprivate init?(in document: JSONValue) {
        guard case .number(let number)? = document["status"], let status = Int(number.text),
            case .object(let object)? = document["headers"], case .string(let text)? = document["body"],
            let body = Base64.decode(text)
        else { return nil }
        let headers: [(name: String, value: String)] = object.members.compactMap { member in
            if case .string(let value) = member.value { (member.name, value) } else { nil }
        }
        self.init(status: status, headers: headers, body: body)
    }

    fileprivate func writeMembers(to writer: inout JSONWriter) {
        writer.member("status", status)
        writer.name("headers")
        writer.object { for header in headers { $0.member(header.name, header.value) } }
        writer.member("body", Base64.encode(body))
    }
}
