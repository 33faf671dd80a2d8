import ArgumentParser
import HTTPTypes
import Testing

@testable import Gateway
@testable import Stormo

/// Walks the route table of a gateway with all applications.
@Suite struct RouteDeclarationTests {
    @Test func everyRouteThatNeedsATokenDeclaresItsResources() throws {
        let (context, extensions) = try ReferenceCommand.gateway()
        let services = GatewayServices(context, extensions: extensions, accounts: { Accounts() }, monotonicMs: { 0 })
        let kinds = Applications.resourceKinds.map(\.name)
        #expect(Set(kinds).count == kinds.count)
        #expect(services.routes.contains { $0.path == "/readings" })
        for route in services.routes where route.role != .open {
            let name: Comment = "\(route.method.rawValue) \(route.path)"
            guard let resources = route.resources else {
                Issue.record("\(route.method.rawValue) \(route.path) needs a `touches:` argument")
                continue
            }
            if let kind = resources.subject?.kind { #expect(kinds.contains(kind.name), name) }
            let parameters = route.describedParameters
            switch resources {
            case .path(_, _, let parameter): #expect(route.openPath.contains("{\(parameter)}"), name)
            case .topicSettings: #expect(route.openPath.contains("{topic}"), name)
            case .query(_, _, let parameter), .queryPrefix(_, _, let parameter):
                #expect(parameters.contains { $0.place == .query && $0.name == parameter }, name)
            case .body, .bodyNames, .eachEntry, .ofStream: #expect(route.body == .json, name)
            case .everything, .filtered: #expect(route.method == .get, name)
            case .closed, .all, .eachChecked: break
            }
            if [.put, .patch, .delete].contains(route.method), let access = resources.subject?.access {
                #expect(access == .write || access == .manage, name)
            }
        }
    }

    @Test(arguments: [
        ([], "say what it may do"), (["--role", "client", "--read-only"], "take the place of a role"),
        (["--allow", "write:floors:3"], "one of key, topic, queue, lock, schedule, drone, floor"),
        (["--allow", "write:floor:03"], "a floor's number"), (["--allow", "write:floor:3*"], "by prefix"),
        (["--allow", "write:drone:a/b"], "letters, digits"),
    ])
    func aTokenWithUnclearRightsIsRefused(options: [String], reason: String) {
        let error = #expect(throws: (any Error).self) { try TokenCommand.Create.parse(["t"] + options) }
        #expect(error.map { TokenCommand.Create.message(for: $0) }?.contains(reason) == true)
    }

    @Test func theOptionsBecomeGrants() throws {
        let command = try TokenCommand.Create.parse(["t", "--allow", "write:drone:d7*", "--read-only"])
        #expect(command.rights.identity("t").grants?.texts == ["read:*:*", "write:drone:d7*"])
    }
}
