import Foundation
import Settings
import Testing

@testable import CommandKit
@testable import Stormo

/// Which cluster a command asks.
@Suite struct ContextTests {
    private func withContexts(_ body: (Contexts, [String: String]) throws -> Void) throws {
        let home = FileManager.default.temporaryDirectory.appending(
            path: "stormo-context-\(UInt64.random(in: 0 ... .max))"
        )
        .path
        defer { Files.removeTree(home) }
        let environment = ["XDG_CONFIG_HOME": home]
        try body(try #require(Contexts(environment: environment)), environment)
    }

    @Test func theOneInUseCountsUntilAnotherIsUsedOrForgotten() throws {
        try withContexts { contexts, _ in
            #expect(contexts.names.isEmpty && contexts.current == nil)
            try contexts.save("prod", ["seeds: 10.0.0.1:7400"])
            try contexts.save("test", ["seeds: 10.0.0.2:7400"])
            try contexts.use("prod")
            #expect(contexts.names == ["prod", "test"] && contexts.current == "prod")
            #expect(throws: ConfigurationError.self) { try contexts.use("other") }
            try contexts.remove("prod")
            #expect(contexts.names == ["test"] && contexts.current == nil)
        }
    }

    @Test(arguments: ["prod", "it's", "'", "a: b # c", " [ü] ", "\"\\n\""])
    func `a value that is written is read back, also as YAML`(value: String) throws {
        let text = "# Comment\r\n\n\(ContextFile.line(key: "cluster", value: value))\r\nseeds: a:1,b:2\n"
        let entries = try ContextFile.entries(text: text, path: "x")
        #expect(entries["cluster"] == FileValue(text: value, place: "x:3"))
        #expect(try entries == ConfigurationFile(text: text, path: "x", known: SettingCatalogue.all).entries)
    }

    @Test(arguments: [
        "cluster: a # b", "cluster: \"a\"", "cluster: 'a' 'b'", "cluster: 'a", "cluster: ''", "cluster:a",
        "cluster: a:",
        "cluster: a\n  b", "cluster: a\ncluster: b", "seeds: [a:1]", "node:\n  name: a", "secret: a", "cluster",
    ])
    func `other YAML is left to the YAML parser`(text: String) {
        #expect(throws: ConfigurationError.self) { try ContextFile.entries(text: text, path: "x") }
    }

    @Test(arguments: ["", "../up", ".hidden", "a/b", "a b"])
    func namesAreFileNames(name: String) throws {
        try withContexts { contexts, _ in
            #expect(throws: ConfigurationError.self) { try contexts.save(name, []) }
        }
    }
}
