import Testing

/// The rules themselves, on small texts.
@Suite struct TidyRulesTests {
    private func file(_ text: String, path: String = "Sources/Node/NodeCore/Thing.swift") -> SourceTree.File {
        SourceTree.file(path: path, text: text)
    }

    @Test(arguments: [
        "import NIOCore", "internal import Foundation", "@preconcurrency import CSQLite",
        "import struct Logging.Logger",
    ])
    func `the core cannot import the world`(_ line: String) {
        #expect(TidyRules.imports(file(line)).contains { $0.contains("Sources/Node/NodeCore must not import") })
    }

    @Test func `what it may import is fine, and so are comments`() {
        #expect(
            TidyRules.imports(file("package import Wire\nimport DequeModule\n// import NIOCore\n/* import NIOCore */"))
                .isEmpty)
        #expect(TidyRules.imports(file("import NIOCore", path: "Sources/Node/NodeShell/Thing.swift")).isEmpty)
        #expect(!TidyRules.imports(file("import Foundation", path: "Sources/Stormo/Stormo/Thing.swift")).isEmpty)
    }

    @Test(arguments: ["let x = try! f()", "let x = y as! Z", "fatalError()"])
    func `an unexplained crash is found`(_ line: String) {
        #expect(TidyRules.crashes(file(line)).count == 1)
        #expect(TidyRules.crashes(file("// It is fine here.\n" + line)).isEmpty)
        #expect(TidyRules.crashes(file(line + "  // It is fine here.")).isEmpty)
        #expect(TidyRules.crashes(file("// " + line)).isEmpty)
        #expect(TidyRules.crashes(file("let text = \"\(line)\"")).isEmpty)
    }

    @Test func `a message is a reason`() {
        #expect(TidyRules.crashes(file("fatalError(\"two primaries of one epoch\")")).isEmpty)
    }

    @Test(
        arguments: [
            "package func f() {}", "public static let xMax = 1", "package init() { a = b + 1 }",
            "package init?(_ a: Int) {}",
            "    package struct S {}",
            "@discardableResult package mutating func g() {}", "package private(set) var yMax = 2",
            "package subscript(i: Int) -> Int { 0 }",
            "public final class C {}", "package class D {}", "package class func h() {}",
            "package nonisolated(unsafe) var zMax = 1",
        ])
    func `an undescribed declaration is found`(_ line: String) {
        #expect(TidyRules.documentation(file(line)).count == 1)
        #expect(TidyRules.documentation(file("/// Does it.\n" + line)).isEmpty)
        #expect(TidyRules.documentation(file("/// Does it.\n@inlinable\n" + line)).isEmpty)
        #expect(TidyRules.documentation(file("// Does it.\n" + line)).count == 1)
    }

    @Test(arguments: [
        "package import Wire", "func f() {}", "let package = Package()", "initialize()", "private func g() {}",
    ])
    func `other lines need no description`(_ line: String) {
        #expect(TidyRules.documentation(file(line)).isEmpty)
    }

    @Test func `a generated file may be long and undescribed`() {
        let text = String(repeating: "package func f() {}\n", count: 601)
        let generated = file(text, path: "Sources/Wire/Wire/Codecs.generated.swift")
        #expect(TidyRules.length(generated).isEmpty && TidyRules.documentation(generated).isEmpty)
    }

    @Test func `lines are counted without the last line end`() {
        #expect(TidyRules.length(file(String(repeating: "x\n", count: 600))).isEmpty)
        #expect(TidyRules.length(file(String(repeating: "x\n", count: 601))).count == 1)
    }

    @Test(arguments: [
        "return (index, try await f(index))", "group.addTask { (node, try? await ask(node)) }",
        "return (index, .success(try await f(1, 2)))", "let a = (\n    index,\n    await f()\n)",
        "g(1, (2, await f()))",
    ])
    func `a tuple around an awaited call is found`(_ text: String) {
        #expect(TidyRules.awaitedTuples(file(text)).count == 1)
    }

    @Test(arguments: [
        "let value = try await f(index)\nreturn (index, value)", "return (await f(), index)", "f(index, await g())",
        "Pair(index: 1, value: await f())", "[1, await f()]", "let (a, b) = await f()", "g((1, { await f() }))",
    ])
    func `other awaited calls are fine`(_ text: String) {
        #expect(TidyRules.awaitedTuples(file(text)).isEmpty)
    }

    @Test func `a bound child task is found, but not its mention`() {
        #expect(TidyRules.asyncLets(file("async let a = f()\n// async let b\nlet c = SideTask { f() }")).count == 1)
    }

    @Test func `text of several lines is no code`() {
        #expect(TidyRules.crashes(file("let t = \"\"\"\n  fatalError()\n  \"\"\"\nlet x = 1")).isEmpty)
    }
}
