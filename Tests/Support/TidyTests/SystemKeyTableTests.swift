import Testing

@Suite struct SystemKeyTableTests {
    @Test func `every system key that the source spells out has a family in SystemKeys`() throws {
        let table = try #require(SourceTree.text("Sources/Wire/Wire/Keys/SystemKeys.swift"))
        let prefixes = table.matches(of: /case \w+ = "(.+)"/).map(\.1)
        for file in SourceTree.swiftFiles("Sources") {
            for line in file.lines where line.contains(".system(\"") && !line.contains("throw ") {
                #expect(prefixes.contains { line.contains(".system(\"\($0)") }, "\(file.path): \(line)")
            }
        }
    }
}
