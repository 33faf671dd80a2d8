import Testing

/// The checker of pages, on a small invented project.
@Suite struct PageReferencesTests {
    private static let project = [
        "README.md": "# Kiln\n## Fire it, `now`!\n## Limits\n## Limits\n```\n# Comment\n```",
        "docs/samples/one.json": "",
        "deploy/kiln.service": "LimitNOFILE=64",
        "Sources/Oven/Parts/Door.swift": """
        /// Replaces `OldDoor`.
        struct Hinge { func swing(to angle: Int) { header = "ETag" } }
        enum Mutation { case doorStaysOpen }
        """,
        "Tests/OvenTests/HingeTests.swift":
            "@Suite struct HingeTests {\n    @Test func `a door, once shut, stays shut`() {}\n}",
    ]

    private func findings(_ page: String) -> [String] {
        let files = Self.project.merging(["docs/page.md": page]) { $1 }
        return PageReferences(files: Array(files.keys)) { files[$0] ?? "" }.findings
    }

    @Test(arguments: [
        "[a](../README.md)", "[a](../README.md#fire-it-now)", "[a](../README.md#limits-1)", "# Here\n[a](#here)",
        "![a](./samples/one.json)", "[a](../Sources/Oven/)", "[a](..)", "`Sources/Oven/Parts/Door.swift`",
        "`Sources/*/Parts`",
        "`Sources/NAME/Parts/`", "`Oven/Parts`", "`Parts`", "`Door.swift`", "`samples/one.json`", "`Hinge`",
        "`Hinge.swing(to:)`", "`ETag`", "`LimitNOFILE`", "`doorStaysOpen`", "`HingeTests`",
        "`HingeTests/a door, once shut, stays shut`", "`` HingeTests.`a door, once shut,\nstays shut`() ``",
        "    swift test --filter OvenTests", "`make ARGS=\"--only doorStaysOpen\"`",
    ])
    func `a reference to something that exists is accepted`(page: String) {
        #expect(findings(page) == [])
    }

    @Test(arguments: [
        "[a](https://example.org/gone.md#gone)", "`node.listen`", "`GET /kv/{key}`", "`/etc/kiln/gone.sh`",
        "`text/csv`",
        "`state.sqlite`", "`STORMO_SECRET`", "`Retry-After`", "`16MiB`", "`.build/release/kiln`", "`--only n1`",
        "`.swift`",
        "`[a](gone.md)`", "```swift\nlet gone = `Gone`[0](gone)\n```", "Gone in Sources/Gone", "a lone `\n\nGone `",
    ])
    func `text that is no reference is not checked`(page: String) {
        #expect(findings(page) == [])
    }

    @Test(arguments: [
        ("[a](README.md)", "the link README.md leads to no file"),
        ("[a](../../README.md)", "the link ../../README.md leads to no file"),
        ("[a](../README.md#comment)", "the link ../README.md#comment leads to no heading"),
        ("[a](#limits)", "the link #limits leads to no heading"),
        ("`Sources/Parts`", "there is no path Sources/Parts"),
        ("`Sources/*/Gone`", "there is no path Sources/*/Gone"),
        ("    docs/gone.py --fast", "there is no path docs/gone.py"),
        ("`Hinge.swift`", "there is no path that ends in Hinge.swift"),
        ("`Oven/Gone`", "there is no path that ends in Oven/Gone"),
        ("`samples/two.json`", "there is no path that ends in samples/two.json"),
        ("`OldDoor`", "the source has no name OldDoor"),
        ("`Door`", "the source has no name Door"),
        ("`HingeTests.swing()`", "the source has no name HingeTests.swing"),
        ("`doorStaysShut`", "the source has no name doorStaysShut"),
        ("`HingeTests/a door opens`", "there is no test HingeTests/a door opens"),
        ("`swift test --filter GoneTests`", "the source has no name GoneTests"),
        ("    make ARGS=\"--only doorStaysShut\"", "the source has no name doorStaysShut"),
    ])
    func `a reference to something missing is reported`(page: String, problem: String) {
        #expect(findings(page) == ["docs/page.md:1: \(problem)"])
    }

    @Test func `a finding names its line`() {
        let page = "# Title\n\nOne `long\nspan` and\n`Gone`.\n```sh\ncat docs/gone\n```\n`Lost`"
        #expect(findings(page).map { $0.split(separator: ":")[1] } == ["5", "7", "9"])
    }
}
