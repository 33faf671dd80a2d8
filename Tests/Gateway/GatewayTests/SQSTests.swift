import JSON
import StormoClient
import Testing
import Wire

@testable import Gateway
@testable import GatewayTestKit

/// What no SDK sends, and what needs no cluster. `Tests/Process/SQS` tests the actions with real clients.
@Suite struct SQSTests {
    private static func authorization(
        _ key: String = "test", service: String = "sqs", signed: String = "host;x-amz-target"
    ) -> String {
        "AWS4-HMAC-SHA256 Credential=\(key)/20260101/us-east-1/\(service)/aws4_request, SignedHeaders=\(signed), Signature=00"
    }

    private func post(_ port: Int, _ body: String, key: String = "test", _ headers: String...) async throws
        -> HTTPExchange
    {
        try await HTTPExchange(
            port, "POST /000000000000/jobs", headers: ["Authorization: \(Self.authorization(key))"] + headers,
            body: Array(body.utf8))
    }

    @Test func `move tasks of version 1 are read and written`() throws {
        let text = """
            01 0100 71 01000000 0100 69 0000 0700 52554e4e494e47 0000
            0500000000000000 e803000000000000 0800000000000000 0200000000000000 01000000 0100 73
            12000000 30303030303030303030303030303131 2e39 d007000000000000
            """
        let stored = try #require(Hex.bytes(text.filter { !$0.isWhitespace }))
        let expected = MoveTasks(
            queue: "q",
            tasks: [MoveTask(id: "i", destination: nil, perSecondMax: 5, startedMs: 1_000, total: 8, moved: 2)],
            sources: ["s"], until: try #require(DeadLetterBound("0000000000000011.9")), workedMs: 2_000)
        #expect(try MoveTasks(stored) == expected && expected.encoded == stored)
    }

    @Test func `a signature must be recent, for SQS, and cover the action`() {
        func refusal(_ header: String, _ date: String = "20260101T120000Z") -> SQSError.Kind? {
            do {
                try SignatureV4(authorization: header).checkCoverage(
                    date: date, hasTarget: true, nowMs: 1_767_268_800_000, hostMs: 1_767_268_800_000 + 3_600_000)
            } catch {
                return error.kind
            }
            return nil
        }
        let times = ["114459", "114500", "121500", "121501", "1200"].map {
            refusal(Self.authorization(), "20260101T\($0)Z")
        }
        #expect(times == [.signatureDoesNotMatch, nil, nil, .signatureDoesNotMatch, .incompleteSignature])
        let nearHost = ["131500", "131501"].map { refusal(Self.authorization(), "20260101T\($0)Z") }
        #expect(nearHost == [nil, .signatureDoesNotMatch])
        #expect(refusal(Self.authorization(service: "sns")) == .signatureDoesNotMatch)
        for signed in ["host", "x-amz-target", "host;host;x-amz-target"] {
            #expect(refusal(Self.authorization(signed: signed)) == .incompleteSignature)
        }
        #expect(refusal("Bearer token") == .missingAuthenticationToken)
    }

    @Test func `the canonical request sorts the query and folds headers`() throws {
        let text = try SignatureV4(authorization: Self.authorization(signed: "a;host")).canonicalRequest(
            path: "/0/a%2Eb", query: "b=%3a&a",
            headers: [("a", "1   2"), ("host", "h"), ("b", "unsigned"), ("a", "3")], bodyDigest: "d")
        #expect(String(decoding: text, as: UTF8.self) == "POST\n/0/a%252Eb\na=&b=%3A\na:1 2,3\nhost:h\n\na;host\nd")
    }

    @Test func `a form's lists follow their numbers`() throws {
        let input = SQSInput.form(try SQSForm(Array("A.10=c&A.2=b+%2B&A.1=a=&B=lone&C=".utf8)))
        #expect(try ["A", "B", "C"].map { try input.texts("", element: $0) } == [["a=", "b +", "c"], ["lone"], []])
    }

    @Test func `a malformed request is refused in its protocol`() async throws {
        try await withGateway({ $0.servesSQS = true }) { port in
            let forms = [
                ("a=%ff", "MalformedQueryString"), ("a=1&a=2", "MalformedQueryString"), ("a=1", "MissingAction"),
                ((0...2_000).map(String.init).joined(separator: "&"), "MalformedQueryString"),
                ("Action=%3Cx", "InvalidAction"),
            ]
            for (form, code) in forms {
                let response = try await post(port, form)
                #expect(
                    response.status == "400" && response.text.contains("<Code>\(code)</Code>")
                        && !response.text.contains("<x"))
            }
            for body in ["{", "[]", #"{"QueueUrl":1}"#, #"{"AttributeNames":"All"}"#] {
                let response = try await post(port, body, "X-Amz-Target: AmazonSQS.ReceiveMessage")
                #expect(response.body?["__type"] == .string("com.amazonaws.sqs#InvalidParameterValue"))
                #expect(response.headers.contains("x-amzn-query-error: invalidparametervalue;sender"))
            }
            // These are refused although their bodies never come.
            #expect(try await post(port, "", key: "STORMO0", "Content-Length: 9").text.contains("InvalidClientTokenId"))
            #expect(
                try await post(port, "", "Content-Length: 9", "X-Forwarded-For: 192.0.2.1").text.contains(
                    "InvalidClientTokenId"))
            #expect(try await post(port, "", "Content-Length: 9000000").text.contains("InvalidParameterValue"))
        }
        try await withGateway { port async throws in
            #expect(try await post(port, "Action=ListQueues").code == "path_not_found")
        }
    }

    @Test(arguments: [true, false]) func `overload and rate limits fail every action but a receive`(isShed: Bool)
        async throws
    {
        try await withGateway({
            $0.servesSQS = true
            if isShed {
                $0.limits.requestsInFlightMax = 0
            } else {
                $0.callerRateLimit = RateLimit(perSecond: 0.001, burst: 1)
            }
        }) { port in
            _ = try await post(port, "Action=None")
            #expect(
                try await post(port, "Action=ListQueues").text.contains(
                    isShed ? "ServiceUnavailable" : "RequestThrottled"))
            let start = ContinuousClock.now
            #expect(
                try await post(port, "Action=ReceiveMessage").text.contains(
                    "<ReceiveMessageResult></ReceiveMessageResult>"))
            #expect(start.duration(to: .now) >= .seconds(1))
            let metrics = try await HTTPExchange(port, "GET /metrics").text
            #expect(metrics.contains("stormo_gateway_sqs_receives_failed_total 1\n"))
        }
    }

    @Test func `a user's transaction cannot touch deduplication keys`() async throws {
        let settings = ClientConfiguration(seeds: [], clusterName: "c", secret: [1], role: .tool, name: "test")
        await #expect(
            throws: ClientError.refused(.invalid, "writes[0]: keys that begin with the byte 0 belong to the system")
        ) {
            try await StormoClient(configuration: settings, logger: quiet).transact(
                Transaction(writes: [.put(SystemKeys.deduplication.key("x"), [])]))
        }
    }

    @Test func `an access key is stored, and expires with its token`() throws {
        var (accounts, key) = (Accounts(), AccessKey.random())
        _ = try accounts.addToken("jobs", role: .client, nowMs: 0, lifetimeMs: 10, accessKey: key)
        let known = KnownAccounts(try #require(Accounts(accounts.bytes)), after: nil)
        #expect("\(key.id) \(key.secret)".wholeMatch(of: /STORMO[A-Z0-9]{14} [A-Za-z0-9]{40}/) != nil)
        #expect(
            [9, 10].map { known.holder(ofAccessKey: key.id, nowMs: $0)?.1 } == [key, nil])
        #expect(!"\(accounts)".contains(key.secret))
    }

    @Test func `only an expired token gives way, and only in a full list`() throws {
        let tokens = (1..<Accounts.entriesMax).map {
            #"{"name":"t\#($0)","role":"client","digest":"00","created_ms":0,"expires_ms":\#(2_000 - $0)}"#
        }
        var accounts = try #require(
            Accounts(Array(#"{"version":1,"users":[],"tokens":[\#(tokens.joined(separator: ","))]}"#.utf8)))
        _ = try accounts.addToken("last", nowMs: 5_000, lifetimeMs: nil)
        #expect(throws: AccountError.tooMany("tokens")) { try accounts.addToken("new", nowMs: 1_000, lifetimeMs: nil) }
        let before = Set(accounts.tokens.map(\.name))
        _ = try accounts.addToken("new", nowMs: 5_000, lifetimeMs: nil)
        #expect(before.symmetricDifference(accounts.tokens.map(\.name)) == ["new", "t999"])
    }
}
