import Testing

@Suite struct UpgradeTableTests {
    private static let releases: [Substring: String] = [
        "secondRelease": "0.2.0", "transactions": "0.3.0", "fourthRelease": "0.4.0", "fifthRelease": "0.5.0",
        "sixthRelease": "0.6.0", "eighthRelease": "0.8.0",
    ]

    @Test func `the page on upgrades or the changelog lists each stored format with its release`() throws {
        let page = ["docs/operations/upgrades.md", "CHANGELOG.md"].compactMap(SourceTree.text).joined()
        let listed = Set(
            page.matches(of: /\n\| ([^|]+) \| (\d+\.\d+\.\d+) \|/).flatMap { row in
                row.1.split(separator: "; ").map { "\($0): \(row.2)" }
            })
        let sources = SourceTree.allPaths().filter { $0.hasPrefix("Sources/") && $0.hasSuffix(".swift") }
        let declared = Set(try sources.compactMap(SourceTree.text).flatMap(Self.formats))
        #expect(declared.contains("grants: 0.2.0"))
        #expect(declared.subtracting(listed).sorted() == [], "add these to the table")
        #expect(listed.subtracting(declared).sorted() == [], "the source has no such formats")
    }

    /// Finds the calls of the initialiser, and of the file's functions that return a format. A call that names no feature
    /// has the first one in its function.
    private static func formats(in source: String) throws -> [String] {
        guard source.contains("StoredFormat(") else { return [] }
        let helpers = source.matches(of: /func (\w+)\([^)]*\) -> StoredFormat \{[^}]*/)
        return try source.matches(of: /(\w+)\(\s*"([^"]+)"([^)]*)/).compactMap { call -> String? in
            let helper = helpers.first { $0.1 == call.1 }
            guard helper != nil || call.1 == "StoredFormat" else { return nil }
            let words = "\(call.3) \(helper?.0 ?? "")".split { !$0.isLetter }
            let release = words.compactMap { releases[$0] }.first
            let known = try #require(release, "add the feature of '\(call.2)' to `releases`")
            return "\(call.2): \(known)"
        }
    }
}
