import Gateway
import HTTPTypes
import JSON
import Logging
import StormoClient

/// The destinations of alerts and their tests: `/admin/destinations`. No request can add or change one.
struct DestinationRoutes {
    let energy: EnergyStore

    var routes: [Route] {
        [
            Route(.get, "/admin/destinations", .operator, .listDestinations, touches: .closed, list),
            Route(.post, "/admin/destinations/test", .operator, .testDestinations, touches: .closed, test),
        ]
    }

    private func list(_ call: Call) async throws -> Response {
        try await respond(with: energy.destinations()) { id throws(ClientError) in try await energy.newestTest(of: id) }
    }

    private func test(_ call: Call) async throws -> Response {
        let id = call.query["id"]
        let destinations = try await energy.destinations().filter { id == nil || $0.id == id }
        guard !destinations.isEmpty else {
            let which = id == nil ? "a destination; set energy.destinations" : "a destination with this id"
            throw Problem.notFound("destination", "no running detector has \(which)")
        }
        call.logger.notice("test of destinations requested", metadata: ["by": "\(call.identity.name)"])
        return try await respond(with: destinations) { id throws(ClientError) in try await energy.runTest(of: id) }
    }

    private func respond(
        with destinations: [ListedDestination],
        testOf: @escaping @Sendable (String) async throws(ClientError) -> DestinationTest?
    ) async throws -> Response {
        let tests = try await pipelined(destinations.map(\.id), inFlightMax: energy.settings.inFlightMax, testOf)
        let items = zip(destinations, tests).map { destination, test in
            var json = JSONWriter()
            json.object { json in
                json.member("id", destination.id)
                json.member("format", destination.format.rawValue)
                json.member("address", destination.address)
                guard let test else { return }
                json.name("test")
                json.object { json in
                    json.member("state", test.state.rawValue)
                    json.member("at", test.at)
                    if let detail = test.detail { json.member("detail", detail) }
                }
            }
            return json.bytes
        }
        return Response.list(items)
    }
}

extension Operation {
    private static let destination = Schema.object([
        .required("id", .text), .required("format", .words(Destination.Format.self)),
        .required("address", .text, "The e-mail address, or the URL without its path and query."),
        .optional(
            "test",
            .object([
                .required("state", .words(DestinationTest.State.self)), .required("at", .moment),
                .optional("detail", .text, "Why the test failed."),
            ]), "The newest test of the last week."),
    ]).named("Destination")

    fileprivate static let listDestinations = Operation(
        "listDestinations", .alerts, "Lists the destinations that the running detectors send alerts to.",
        answers: [.json(.counted(destination))])

    fileprivate static let testDestinations = Operation(
        "testDestinations", .alerts, "Sends a test message to destinations, and returns the result of each.",
        details: "A detector makes one attempt per destination. The response waits for the results, for at most 40 s.",
        parameters: [.query("id", .text, "Only this destination. Default: all.")],
        answers: [
            .json(.counted(destination)),
            .problem(.notFound, "destination_not_found", "no running detector has the destination"),
        ])
}
