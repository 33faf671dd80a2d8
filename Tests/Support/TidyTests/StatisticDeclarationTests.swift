import Testing

@Suite struct StatisticDeclarationTests {
    private static let folder = "Sources/Wire/Wire/Statistics"

    @Test func `each statistic has a name of its own, and is in a list`() {
        let text = SourceTree.swiftFiles(Self.folder).flatMap(\.lines).joined(separator: " ")
        let declarations = text.matches(of: /static let (\w+) = Statistic\( *"(\w+)"/)
        let counters = text.matches(of: /case \w+ = *"(\w+):/)
        let names = declarations.map { $0.output.2 } + counters.map { $0.output.1 }
        #expect(names.count > 200 && Set(names).count == names.count)
        let listed = Set(text.matches(of: /(\w+)[,\]]/).map { $0.output.1 })
        let unlisted = declarations.map { $0.output.1 }.filter { !listed.contains($0) }
        #expect(unlisted.isEmpty)
    }
}
