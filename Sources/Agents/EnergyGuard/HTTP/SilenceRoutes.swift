import EnergyGuardRules
import Gateway
import HTTPTypes
import StormoClient

/// Silences of the table *Energy*: what is covered by one is stored and not reported.
struct SilenceRoutes {
    let energy: EnergyStore

    var routes: [Route] {
        let rules = energy.settings.rules
        return [
            Route(.get, "/silences", .client, .listSilences(rules), touches: .all(.read, .floor), list),
            Route(.post, "/silences", .operator, .addSilence(rules), touches: .closed, add),
            Route(.delete, "/silences/{id}", .operator, .removeSilence, touches: .closed, remove),
        ]
    }

    private func list(_ call: Call) async throws -> Response {
        Response.list(try await energy.silences().map { try $0.encoded() })
    }

    private func add(_ call: Call) async throws -> Response {
        let document = try await energy.addSilence(Silence(call.fields()))
        return .json(try document.encoded(), status: .created, headers: [.location: "/silences/\(document.id)"])
    }

    private func remove(_ call: Call) async throws -> Response {
        let id = call.parameter("id")
        guard try await energy.removeSilence(id: id) else {
            throw Problem.notFound("silence", "there is no silence \(id)")
        }
        return Response(status: .noContent)
    }
}
