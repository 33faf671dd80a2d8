import ApplicationKit
import DroneDispatch
import EnergyGuard
import HTTPTypes
import JSON
import Settings
import Testing

@testable import Gateway
@testable import GatewayTestKit

struct SchemaValidationTests {
    private enum Colour: String, CaseIterable {
        case red, green
    }

    private static let schema = Schema.closed([
        .required("name", .text(1...4)), .optional("count", .whole(1...3)), .optional("on", .flag),
        .optional("share", .number(above: 0, upTo: 1)), .optional("colour", .words(Colour.self)),
        .optional("at", .time), .optional("wait", .seconds(msRange: 100...2_000)),
        .optional("code", .text(matching: "^[a-f]+$")), .optional("labels", .map(.text)),
        .optional("places", .list(.object([.required("x", .number)]), 0...2)),
        .optional("steps", .list(.count).expecting("counts")),
        .optional("from", .either([.words(Colour.self), .time])),
        .optional("not_two", .count.validated { $0.number == 2 ? "is two" : nil }),
        .optional("shape", .either([circle.when { !$0.has("side") }, .closed([.required("side", .count)])])),
    ]).alsoAccepting([.optional("version", .whole(1...1))])

    private static let circle = Schema.closed([.required("inner", .count), .required("outer", .count)]).relating {
        guard let inner = $0.given("inner"), let outer = $0.given("outer"), inner.whole > outer.whole else { return [] }
        return [FieldError(field: "inner", detail: "is beyond outer")]
    }

    private func review(_ text: String, _ schema: Schema = schema) throws -> BodyReview {
        BodyReview(try JSONValue(parsing: Array(text.utf8)), against: schema)
    }

    @Test(
        arguments: [
            (#""count":null"#, []), (#""count":3.0"#, []), (#""count":1.5"#, ["count"]), (#""count":4"#, ["count"]),
            (#""count":"1""#, ["count"]), (#""on":1"#, ["on"]), (#""share":1"#, []), (#""share":0"#, ["share"]),
            (#""colour":"blue""#, ["colour"]), (#""at":-1"#, ["at"]), (#""at":"noon""#, ["at"]), (#""wait":0.1"#, []),
            (#""wait":0.09"#, ["wait"]), (#""code":"abc""#, []), (#""code":"abx""#, ["code"]),
            (#""labels":{"a":"b","c":1}"#, ["labels.c"]), (#""places":[{"x":1,"y":2}]"#, []),
            (#""places":[{"x":1e999},{}]"#, ["places[0].x", "places[1].x"]), (#""places":[1,2,3]"#, ["places"]),
            (#""steps":[1,-1,-2]"#, ["steps"]), (#""from":"red""#, []), (#""from":5"#, []),
            (#""from":"now""#, ["from"]),
            (#""not_two":2"#, ["not_two"]), (#""not_two":-1"#, ["not_two"]), (#""on":1,"onn":1"#, ["onn", "on"]),
            (#""shape":{"side":1}"#, []), (#""shape":{"side":-1}"#, ["shape.side"]),
            (#""shape":{"inner":1}"#, ["shape.outer"]), (#""shape":{"inner":2,"outer":1}"#, ["shape.inner"]),
            (#""version":1"#, []), (#""version":2"#, ["version"]), (#""code":"abc\n""#, ["code"]),
            (#""name":null"#, ["name"]), (#""name":"ééé""#, ["name"]), (#""":1"#, [""]),
        ] as [(String, [String])])
    func namesEveryInvalidField(members: String, fields: [String]) throws {
        #expect(try review(#"{"name":"a",\#(members)}"#).errors.map(\.field) == fields)
    }

    @Test(arguments: [
        ("[]", "body: expected an object, found an array"), ("{}", "name: is missing; expected a string"),
        (#"{"name":"a","count":7}"#, "count: expected a whole number from 1 to 3, found 7"),
        (#"{"name":"a","at":1772440200000}"#, "at: expected seconds since 1970, found what looks like milliseconds"),
        (#"{"name":"a","steps":[-1]}"#, "steps: expected counts"),
        (#"{"name":"a","share":2}"#, "share: expected a number above 0, up to 1, found 2"),
        (#"{"name":"a","at":"1960-01-01T00:00:00Z"}"#, "at: lies before 1970"),
    ])
    func saysWhatWasExpected(body: String, message: String) throws {
        #expect(try review(body).errors.map { "\($0.field): \($0.detail)" } == [message])
    }

    @Test func anAcceptedBodyIsReadWithoutChecks() throws {
        let body = try review(
            #"{"name":"a","count":2e0,"on":null,"colour":"red","at":"1970-01-01T00:00:02Z","from":1.5,"wait":0.25,"places":[{"x":7}]}"#
        ).accept()
        #expect(body["name"].text == "a" && body.given("count")?.whole == 2)
        #expect(body.given("on") == nil && !body.has("on") && body.has("count"))
        #expect(body["colour"].word(Colour.self) == .red)
        #expect([body["at"].timeMs, body["from"].timeMs] == [2_000, 1_500] && body["wait"].durationMs == 250)
        #expect(body["places"].elements.map { $0["x"].number } == [7])
    }

    @Test func aHandlerSeesOnlyValidMembersAndAddsItsOwnErrors() throws {
        var review = try review(#"{"name":"a","count":9,"places":[{}]}"#)
        #expect(review.valid.has("count") && review.valid.given("count") == nil && review.valid.given("places") == nil)
        #expect(review.valid.given("name")?.text == "a")
        review.add("name", "is taken")
        review.add("count", "is named once")
        #expect(review.errors.map(\.field) == ["count", "places[0].x", "name"])
    }

    @Test func aFullListOfErrorsHidesNoInvalidMember() throws {
        let unknown = (0..<500).map { #""u\#($0)":1"# }.joined(separator: ",")
        let review = try review(#"{\#(unknown),"name":7}"#)
        #expect(review.errors.count == 100 && review.valid.given("name") == nil)
    }

    @Test func bodiesThatReleasesAcceptedStayAccepted() async throws {
        try await RealGateway.with { gateway in
            let lock = try await gateway.call("POST /lock/acquire", #"{"name":"l","owner":"o","ttl":5,"ttl_sec":"x"}"#)
            #expect(lock.body?["ttl_sec"] == .number(JSONNumber(checked: "5")), "\(lock.text)")
            let read = #"{"name":"t","partitions":[],"configuration":{"partitions":1,"replication_factor":1}}"#
            #expect(try await gateway.call("PUT /topics/t", read).status == "201")
            let seek = try await gateway.call("POST /groups/g/seek", #"{"topic":"t","to":"latest","offset":null}"#)
            #expect(seek.status == "200", "\(seek.text)")
        }
    }

    @Test func anInvalidPathIsRefusedBeforeAnInvalidBody() async throws {
        try await RealGateway.with { gateway in
            let requests = [
                ("PUT /queues/a:b", "invalid_queue"), ("POST /queues/a:b/ack", "invalid_queue"),
                ("PUT /topics/a:b", "invalid_topic"),
            ]
            for (head, code) in requests {
                let response = try await gateway.call(head, #"{"unknown":1}"#)
                #expect(response.code == code, "\(head)")
            }
        }
    }

    /// A new route belongs here only if it is a hot path, or if its errors depend on stored data.
    @Test func onlyTheseRoutesOptOutOfValidation() async throws {
        var routes: [Route] = []
        func extensions(_ context: GatewayContext) throws -> [GatewayExtension] {
            let applications: [any Application.Type] = [DroneDispatchApplication.self, EnergyGuardApplication.self]
            let additions = try applications.map {
                let settings = try ResolvedSettings(
                    $0.gatewaySettings, catalogue: $0.settings, flags: [:], environment: [:])
                return try $0.gatewayExtension(context, settings)
            }
            routes =
                GatewayServices(context, extensions: additions, accounts: { Accounts() }, monotonicMs: { 0 }).routes
            return []
        }
        try await withGateway(extensions: extensions) { _ in }
        let optedOut = routes.filter { $0.body == .json && $0.operation?.isCheckedByHandler != false }
        let ownReaders =
            ["/kv", "/key"].flatMap {
                ["PUT \($0)/{key...}", "POST \($0)/cas", "POST \($0)/batch/read", "POST \($0)/batch/write"]
            } + ["POST /topics/{topic}/records", "POST /readings", "POST /txn"]
        let reviewing = [
            "PUT /topics/{topic}", "POST /deliveries", "PUT /admin/thresholds", "PUT /drones/{id}",
            "PATCH /drones/{id}",
            "POST /drones/{id}/telemetry", "POST /internal/broadcast",
        ]
        #expect(Set(optedOut.map { "\($0.method) \($0.path)" }) == Set(ownReaders + reviewing))
    }

    @Test func aRouteIsValidatedUnlessItsHandlerDoesThat() async throws {
        let operation = Operation("try", .keys, "Tries.", body: Self.schema, answers: [])
        var addition = GatewayExtension()
        addition.routes = [
            Route(.post, "/default", .client, operation) { _ in Response(status: .noContent) },
            Route(.post, "/own", .client, operation.checkedByHandler) { _ in Response(status: .noContent) },
        ]
        try await RealGateway.with(extensions: { [addition] _ in [addition] }) { gateway in
            let refused = try await gateway.call("POST /default", "{}")
            #expect(refused.status == "422" && refused.code == "invalid_body")
            #expect(try await gateway.call("POST /default", #"{"name":"a"}"#).status == "204")
            #expect(try await gateway.call("POST /own", "{}").status == "204")
        }
    }
}
