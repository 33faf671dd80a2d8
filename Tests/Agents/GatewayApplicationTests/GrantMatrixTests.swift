import ApplicationKit
import DroneDispatch
import EnergyGuard
import HTTPTypes
import JSON
import Settings
import StormoClient
import Synchronization
import TestKit
import Testing
import Wire
import WireTransport

@testable import Gateway
@testable import GatewayTestKit

/// Every route and SQS action against every grant. The requests come from the declarations, and the outcomes from the manual's table.
struct GrantMatrixTests {
    /// A token with one grant.
    private struct Holder {
        let verb: String
        let kind: String
        let name: String
        var token = ""
        let key = AccessKey.random()

        var grant: String { "\(verb):\(kind):\(name)" }

        func may(_ access: Access, _ kind: String, _ name: String?) -> Bool {
            let permitted: [Access] =
                switch (verb, self.kind) {
                case ("read", "*"): [.view, .read]
                case ("read", _): [.view, .read, .consume]
                case ("write", "queue"): [.view, .read, .consume, .write, .manage]
                case ("write", _): [.view, .read, .publish, .write]
                case ("publish", _): [.publish]
                case ("view", _): [.view]
                case ("manage", _): [.view, .manage]
                default: []
                }
            return permitted.contains(access) && [kind, "*"].contains(self.kind)
                && (name == nil || [name, "*"].contains(self.name))
        }

        /// Whether the gateway admits the request of ``request(_:by:at:)``.
        func opens(_ resources: Resources) -> Bool {
            switch resources {
            case .closed: false
            case .everything: kind == "*"
            case .all(let access, let kind), .queryPrefix(let access, let kind, _): may(access, kind.name, "*")
            case .path(let access, let kind, _), .query(let access, let kind, _), .body(let access, let kind, _),
                .bodyNames(let access, let kind, _):
                may(access, kind.name, "7")
            case .eachChecked(let access, let kind): may(access, kind.name, nil)
            case .filtered(let kind): may(["topic", "queue"].contains(kind.name) ? .view : .read, kind.name, nil)
            case .eachEntry: may(.publish, "topic", "7")
            case .topicSettings: may(.manage, "topic", "7")
            case .ofStream: true
            }
        }

        func opens(_ right: SQSRight?) -> Bool {
            switch right {
            case nil: true
            case .describe: may(.view, "queue", "7") || may(.publish, "topic", "sqs.7")
            case .send: may(.publish, "topic", "sqs.7")
            case .receive: may(.consume, "queue", "7")
            // It needs two grants.
            case .manage: false
            }
        }
    }

    static let applications: [any Application.Type] = [
        DroneDispatchApplication.self, EnergyGuardApplication.self,
    ]
    /// The content of every resource called 7, a name that all kinds allow.
    private static let secret = "confidential"
    /// For the routes whose declaration is a function. A new one fails the test until it is listed.
    private static let bodies = [
        "/receive": #"{"queues":["7"]}"#, "/readings": #"{"piano":7}"#,
        "/kv/batch/read": #"{"keys":["7"]}"#, "/kv/batch/write": #"{"writes":[{"key":"7","value":1}]}"#,
    ]

    /// The route's path, with 7 for each parameter.
    static func path(of route: Route) -> String {
        route.path.split(separator: "/").map { $0.hasPrefix("{") ? "/7" : "/\($0)" }.joined()
    }

    private func with(_ body: (RealGateway, [Route]) async throws -> Void) async throws {
        let routes = Mutex<[Route]>([])
        try await RealGateway.with(
            { ($0.limits.accountsMs, $0.servesSQS) = (200, true) },
            extensions: { context in
                let extensions = try Self.applications.map { application in
                    let settings = try ResolvedSettings(
                        application.gatewaySettings, catalogue: application.settings, flags: [:], environment: [:])
                    return try application.gatewayExtension(context, settings)
                }
                let services = GatewayServices(
                    context, extensions: extensions, accounts: { Accounts() }, monotonicMs: { 0 })
                routes.withLock { $0 = services.routes.filter { $0.role != .open } }
                return extensions
            }
        ) { try await body($0, routes.withLock { $0 }) }
    }

    /// Stores a token for each verb, kind and sort of name.
    private func holders(at gateway: RealGateway) async throws -> [Holder] {
        var holders = [Holder(verb: "read", kind: "*", name: "*")]
        for kind in ResourceKind.builtIn + Self.applications.flatMap({ $0.resourceKinds }) {
            for verb in Grant.Verb.allCases where verb.kinds?.contains(kind.name) ?? true {
                holders += ["7", "70", "*"].map { Holder(verb: verb.rawValue, kind: kind.name, name: $0) }
            }
        }
        var accounts = Accounts()
        for (index, holder) in holders.enumerated() {
            holders[index].token = try accounts.addToken(
                holder.grant, grants: Grants([try Grant(holder.grant)]), nowMs: 0, lifetimeMs: nil,
                accessKey: holder.key)
        }
        try await gateway.client.put(Accounts.key, accounts.bytes)
        let last = LimitedAccount(gateway: gateway, name: "", token: holders[0].token)
        try await eventually("the gateway knows them") { try await last.call("GET /session").text.contains("limited") }
        return holders
    }

    private func request(_ route: Route, by holder: Holder, at gateway: RealGateway) async throws -> HTTPExchange {
        var (target, body) = (Self.path(of: route), "{}")
        switch try #require(route.resources, "\(route.path) needs a `touches:` argument") {
        case .query(_, _, let name): target += "?\(name)=7"
        case .queryPrefix(_, _, let name): target += "?\(name)=7"
        case .body(_, _, let name): body = #"{"\#(name)":"7"}"#
        case .bodyNames:
            body = try #require(Self.bodies[route.path.replacing("/key/", with: "/kv/")], "\(route.path) needs a body")
        case .eachEntry:
            body = #"{"records":[{"topic":"7","value":1}]}"#
            if route.path == "/txn/batch" {
                body = #"{"transactions":[{"idempotency_key":"7","transaction":\#(body)}]}"#
            }
        default: break
        }
        return try await LimitedAccount(gateway: gateway, name: holder.grant, token: holder.token).call(
            "\(route.isStream ? "HEAD" : route.method.rawValue) \(target)", route.body == .json ? body : nil)
    }

    private func request(_ action: SQSAction, by holder: Holder, at gateway: RealGateway) async throws -> HTTPExchange {
        let arn = SQSAddress.arn(of: "7")
        let handle = Base64.encode(Array(#"{"taskId":"1","sourceArn":"\#(arn)"}"#.utf8))
        let body = Array(#"{"QueueUrl":"/0/7","QueueName":"7","SourceArn":"\#(arn)","TaskHandle":"\#(handle)"}"#.utf8)
        let date = Timestamp.rfc3339(milliseconds: SystemClock.wallMs).prefix(19).filter { !"-:".contains($0) } + "Z"
        let scope = [String(date.prefix(8)), "here", "sqs", "aws4_request"]
        let start =
            "AWS4-HMAC-SHA256 Credential=\(holder.key.id)/\(scope.joined(separator: "/")), SignedHeaders=host;x-amz-target, Signature="
        let (signature, target) = (try SignatureV4(authorization: start + "00"), "AmazonSQS.\(action.rawValue)")
        let canonical = signature.canonicalRequest(
            path: "/", query: "", headers: [("host", "localhost:\(gateway.port)"), ("x-amz-target", target)],
            bodyDigest: try SQSDigest.sha256.text(of: body))
        let key = scope.reduce(Array("AWS4\(holder.key.secret)".utf8)) { Digests.hmacSHA256(Array($1.utf8), key: $0) }
        let text = signature.stringToSign(date: String(date), requestDigest: try SQSDigest.sha256.text(of: canonical))
        return try await HTTPExchange(
            gateway.port, "POST /",
            headers: [
                "Authorization: \(start)\(Hex.text(Digests.hmacSHA256(text, key: key)))", "X-Amz-Date: \(date)",
                "X-Amz-Target: \(target)",
            ], body: body)
    }

    /// The version of every key that a request can change, and the ends of all topics.
    private func state(of client: StormoClient) async throws -> [String] {
        var state: [String] = []
        let families: [SystemKeys] = [.topic, .queue, .lock, .timer, .timerID, .group, .response, .outcome]
        for prefix in [""] + (families.map { $0.key() } + [Accounts.key]).map(\.description) {
            state += try await client.scanAll(prefix: prefix).map { "\($0.key) \($0.cell.version)" }
        }
        return state + (try await client.topics().map { "\($0.name) \($0.partitions.map(\.extent?.highWatermark))" })
    }

    @Test func `a grant opens what its verb names, and a refusal shows and changes nothing`() async throws {
        try await with { gateway, routes in
            let (holders, value) = (try await holders(at: gateway), #""value":"\#(Self.secret)""#)
            for (head, body) in [
                ("PUT /kv/7", "{\(value)}"), ("PUT /topics/7", #"{"partitions":1}"#),
                ("POST /topics/7/records", #"{"records":[{\#(value)}]}"#), ("PUT /queues/7", #"{"topic":"7"}"#),
                ("POST /lock/acquire", #"{"name":"7","owner":"\#(Self.secret)","ttl":600}"#),
                ("PUT /schedules/7", #"{"topic":"7","cron":"0 0 29 2 *","record":{\#(value)}}"#),
            ] {
                let response = try await gateway.call(head, body)
                try #require(response.status.hasPrefix("20"), "\(response.text)")
            }
            #expect(routes.count > 100 && holders.count > 50)
            let before = try await state(of: gateway.client)
            // The refusals come first, because the other requests change the state.
            for isOpen in [false, true] {
                for holder in holders {
                    for route in routes where holder.opens(route.resources ?? .closed) == isOpen {
                        let response = try await request(route, by: holder, at: gateway)
                        let place: Comment = "\(holder.grant) \(route.method) \(route.path): \(response.text)"
                        #expect((response.status == "403") != isOpen && response.status != "401", place)
                        if !isOpen || holder.name == "70" { #expect(!response.text.contains(Self.secret), place) }
                    }
                    for action in SQSAction.allCases where holder.opens(action.right) == isOpen {
                        let response = try await request(action, by: holder, at: gateway)
                        let place: Comment = "\(holder.grant) \(action): \(response.text)"
                        #expect(response.text.contains("lacks the grant") != isOpen, place)
                        #expect((response.status == "403") != isOpen, place)
                    }
                }
                if !isOpen { #expect(try await state(of: gateway.client) == before) }
            }
        }
    }

    @Test func `a read-only user creates nothing`() async throws {
        try await with { gateway, routes in
            let reader = try await holders(at: gateway)[0]
            let before = try await state(of: gateway.client)
            let account = LimitedAccount(gateway: gateway, name: "", token: reader.token)
            for route in routes where route.method == .get {
                _ = try await request(route, by: reader, at: gateway)
                if route.isStream { _ = try await account.open(Self.path(of: route)) }
            }
            #expect(try await account.call("GET /zones").status == "200")
            #expect(try await state(of: gateway.client) == before)
        }
    }
}
