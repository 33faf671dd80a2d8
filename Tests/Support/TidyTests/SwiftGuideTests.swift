import Testing

/// `SwiftPackageTests` compiles and runs the package in `clients/swift`; this keeps the guide equal to it.
@Suite struct SwiftGuideTests {
    @Test func `the guide shows the files of the example package, and no other Swift code`() throws {
        let page = try #require(SourceTree.text("docs/guide/swift.md"))
        let blocks = page.matches(of: /(?s)```swift\n(.*?)```/).map { String($0.1) }
        let sources = SourceTree.swiftFiles("clients/swift/Sources").map(\.path).filter { !$0.hasSuffix("/main.swift") }
        let paths = ["clients/swift/Package.swift"] + sources
        for path in paths { #expect(blocks.contains(try #require(SourceTree.text(path))), "\(path)") }
        #expect(blocks.count == paths.count)
    }
}
