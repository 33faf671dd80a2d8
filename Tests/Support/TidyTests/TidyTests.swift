import Testing

/// The rules of the house, checked over the whole project.
@Suite struct TidyTests {
    private static let sources = SourceTree.swiftFiles("Sources")
    private static let tests = SourceTree.swiftFiles("Tests")
    private static let paths = SourceTree.allPaths()

    private func findings(_ files: [SourceTree.File], _ rule: (SourceTree.File) -> [TidyRules.Finding]) -> String {
        files.flatMap(rule).joined(separator: "\n")
    }

    @Test func `the sources are found`() {
        #expect(Self.sources.count > 50)
        #expect(Self.tests.contains { $0.path == "Tests/Support/TidyTests/TidyTests.swift" })
    }

    @Test func `the core does not know what it must not know`() {
        #expect(findings(Self.sources, TidyRules.imports) == "")
    }

    @Test func `no file is too long`() {
        #expect(findings(Self.sources + Self.tests, TidyRules.length) == "")
    }

    @Test func `nothing ends the process without a reason`() {
        #expect(findings(Self.sources, TidyRules.crashes) == "")
    }

    @Test func `what other targets use is described`() {
        #expect(findings(Self.sources, TidyRules.documentation) == "")
    }

    @Test func `no tuple is made around an awaited call`() {
        #expect(findings(Self.sources + Self.tests, TidyRules.awaitedTuples) == "")
    }

    @Test func `no task lives in its caller's frame`() {
        #expect(findings(Self.sources + Self.tests, TidyRules.asyncLets) == "")
    }

    @Test func `nothing is left unfinished`() {
        #expect(findings(Self.sources + Self.tests, TidyRules.unfinished) == "")
    }

    @Test func `the links, paths and names in every page exist`() {
        #expect(Self.paths.contains("docs/internals/README.md"))
        let findings = PageReferences(files: Self.paths) { SourceTree.text($0) ?? "" }.findings
        for finding in findings { Issue.record("\(finding)") }
    }

    @Test func `scripts of pages import files that are there`() {
        let scripts = Self.paths.filter { $0.hasPrefix("Sources/") && $0.hasSuffix(".js") }
        #expect(scripts.count > 20)
        for script in scripts {
            for match in (SourceTree.text(script) ?? "").matches(of: /from "\.\/([^"]+)"/) {
                #expect(scripts.contains { $0.hasSuffix("/Web/\(match.output.1)") }, "\(script): \(match.output.1)")
            }
        }
    }

    @Test func `the folders of the source are there`() {
        for room in [
            "Sources/Wire/Wire", "Sources/Wire/CLZ4", "Sources/Wire/WireTransport", "Sources/Wire/StormoClient",
            "Sources/Node/Membership",
            "Sources/Node/NodeCore", "Sources/Node/NodeStorage", "Sources/Node/CSQLite", "Sources/Node/NodeShell",
            "Sources/Gateway",
            "Sources/Gateway/Web", "Sources/Agents/DroneDispatch/Rules", "Sources/Agents/EnergyGuard/Rules",
            "Sources/Agents/ApplicationKit", "Sources/Stormo/Stormo", "proto-spec", "docs/internals", "deploy", "Tests",
        ] {
            #expect(SourceTree.hasFolder(room), "\(room)")
        }
    }

    @Test func `the documents are there`() {
        for path in [
            "README.md", "ARCHITECTURE.md", "CONTRIBUTING.md", "CHANGELOG.md", "LICENSE", "Makefile",
            ".ci/run", "SECURITY.md",
            "docs/configuration.md", "docs/internals/README.md", "deploy/stormo.yaml",
        ] {
            #expect(SourceTree.text(path) != nil, "\(path)")
        }
    }

    @Test func `what the documents report to make can be made`() throws {
        let makefile = try #require(SourceTree.text("Makefile"))
        let targets = Set(
            makefile.split(separator: "\n").compactMap { line in
                line.first?.isLetter ?? false ? line.split(separator: ":").first.map(String.init) : nil
            })
        for path in ["README.md", "CONTRIBUTING.md", "ARCHITECTURE.md"] {
            let text = try #require(SourceTree.text(path))
            for match in text.matches(of: /`?make ([a-z-]+)(?:`|\n| )/) {
                // "make sure" and the like are no commands: those stand in code.
                guard match.output.0.hasPrefix("`") || match.output.0.hasSuffix("`") else { continue }
                #expect(targets.contains(String(match.output.1)), "\(path): make \(match.output.1)")
            }
        }
        #expect(try #require(SourceTree.text("README.md")).contains("make up"))
        #expect(try #require(SourceTree.text("README.md")).contains("make test"))
    }
}
