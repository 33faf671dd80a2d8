import Foundation
import HTTPTypes
import Testing

@testable import Gateway
@testable import Stormo

/// Runs the pages' `may` in Node, and compares each prediction with the gateway's decision.
@Suite struct PageRightsTests {
    private struct Question: Encodable {
        var role = "limited"
        var grants: [String]?
        let access: String
        let kind: String
        var name: String?
        var isPrefix = false
    }

    private static let script = """
        import { readFileSync } from "node:fs";
        const source = readFileSync(process.argv[1], "utf8").replace(/^import .*$/m, "");
        const { may } = await import(`data:text/javascript,${encodeURIComponent(source)}`);
        const predict = ({ role, grants, access, kind, name, isPrefix }) => {
            globalThis.session = { role, grants };
            return may(access, kind, name, { isPrefix });
        };
        console.log(JSON.stringify(JSON.parse(readFileSync(process.argv[2], "utf8")).map(predict)));
        """

    /// The pages receive no messages.
    private let accesses = Access.allCases.filter { $0 != .consume }

    private func expectPredictions(_ cases: [(question: Question, isPermitted: Bool)]) throws {
        let source = URL(filePath: #filePath).appending(path: "../../../../Sources/Gateway/Web/rights.js").standardized
        let file = FileManager.default.temporaryDirectory.appending(path: "rights-\(UUID()).json")
        try JSONEncoder().encode(cases.map(\.question)).write(to: file)
        defer { try? FileManager.default.removeItem(at: file) }
        let (process, pipe) = (Process(), Pipe())
        process.executableURL = URL(filePath: "/usr/bin/env")
        process.arguments = ["node", "--input-type=module", "--eval", Self.script, source.path, file.path]
        process.standardOutput = pipe
        try process.run()
        let output = try pipe.fileHandleForReading.readToEnd() ?? Data()
        process.waitUntilExit()
        try #require(process.terminationStatus == 0, "node failed or is missing")
        let predictions = try JSONDecoder().decode([Bool].self, from: output)
        #expect(predictions.count == cases.count && Set(predictions) == [true, false])
        let wrong = zip(cases, predictions).filter { $0.isPermitted != $1 }.prefix(5).map { "\($0.0)" }
        #expect(wrong == [])
    }

    @Test func `a role may do what the routes permit`() throws {
        let (context, extensions) = try ReferenceCommand.gateway()
        let services = GatewayServices(context, extensions: extensions, accounts: { Accounts() }, monotonicMs: { 0 })
        var cases: [(question: Question, isPermitted: Bool)] = []
        for route in services.routes {
            // Of an application's kinds, the pages ask only whether they can be read.
            guard let (access, kind) = route.resources?.subject, accesses.contains(access),
                access == .read || ResourceKind.builtIn.contains(where: { $0.name == kind.name })
            else { continue }
            for role in [AccessRole.client, .operator, .admin] {
                let question = Question(role: role.name, access: "\(access)", kind: kind.name, name: route.path)
                cases.append((question, role >= route.role))
            }
        }
        try expectPredictions(cases)
    }

    @Test func `grants permit what the gateway permits`() throws {
        var single = [Grant.readEverything]
        for verb in Grant.Verb.allCases {
            for kind in Applications.resourceKinds {
                single += ["*", "ab", "ab*", "a:b"].compactMap { try? Grant("\(verb.rawValue):\(kind.name):\($0)") }
            }
        }
        let pairs = zip(single, single.reversed()).map { [$0, $1] }
        let sets: [[Grant]] = [[]] + single.map { [$0] } + pairs
        try expectPredictions(sets.flatMap { decisions(under: Grants($0)) })
    }

    private func decisions(under grants: Grants) -> [(question: Question, isPermitted: Bool)] {
        let (identity, texts) = (Identity(name: "limited", role: .client, grants: grants), grants.texts)
        var cases: [(question: Question, isPermitted: Bool)] = []
        for kind in Applications.resourceKinds {
            for access in accesses {
                var question = Question(grants: texts, access: "\(access)", kind: kind.name)
                cases.append((question, grants.all.contains { $0.applies(to: access, kind) }))
                for name in ["a", "ab", "abc", "a:b"] {
                    (question.name, question.isPrefix) = (name, false)
                    cases.append((question, identity.may(access, kind, name)))
                    guard access == .read else { continue }
                    question.isPrefix = true
                    cases.append((question, !identity.readable(kind, under: Array(name.utf8)).isEmpty))
                }
            }
        }
        return cases
    }
}
