import EnergyGuardRules
import Gateway
import HTTPTypes
import Logging
import StormoClient
import Wire

extension UnreadableDocument: ProblemConvertible {
    var problem: Problem { .conflict("damaged_document", "the stored document \(key) cannot be read: \(cause)") }
}

/// `GET` and `PUT` of a ``BuildingDocument``, with its version as the entity tag.
struct BuildingDocumentRoutes<Document: BuildingDocument> {
    let gateway: GatewayContext
    let energy: EnergyStore

    /// The entity tag while no document is stored.
    private static var unsetVersion: String { "default" }

    func routes(at path: String, read: Operation, replace: Operation) -> [Route] {
        [
            Route(.get, path, .client, read, touches: .all(.read, .floor), self.read),
            Route(.put, path, .admin, replace, touches: .closed, self.replace),
        ]
    }

    private func read(_ call: Call) async throws -> Response {
        let stored = try await energy.document(Document.self)
        let tag = stored.version?.description ?? Self.unsetVersion
        let headers: HTTPFields = [.eTag: EntityTag.quoted(tag)]
        if let header = call.header(.ifNoneMatch), EntityTag.isNamed(tag, in: header) {
            return Response(status: .notModified, headers: headers)
        }
        return .json(stored.value.encoded(), headers: headers)
    }

    private func replace(_ call: Call) async throws -> Response {
        var document = try Document(call.fields())
        let wanted = try WriteCondition(call)
        if document.needsZone, try await energy.zone() == nil { throw Problem.zoneUnknown }
        var condition = wanted == .version(Self.unsetVersion) ? .absent : wanted
        if let amend = document.amendment {
            let stored = try await energy.document(Document.self)
            document = try amend(stored.value)
            // A change that another request has made meanwhile must not be lost.
            if let version = stored.version, condition == .none || condition == .present {
                condition = .version(version.description)
            }
            if condition == .none { condition = .absent }
        }
        let answer = try await condition.apply(to: Document.key, gateway) { condition throws(ClientError) in
            try await energy.store(document, if: condition)
        }
        call.logger.notice("\(Document.key) changed", metadata: ["by": "\(call.identity.name)"])
        return .json(
            document.encoded(), headers: answer.version.map { [.eTag: EntityTag.quoted($0.description)] } ?? [:])
    }
}
