import Testing

@Suite struct PartitionStateTests {
    private let rule: PartitionState

    init() throws {
        let path = PartitionState.folder + "PartitionReplicas.swift"
        rule = PartitionState(declaration: SourceTree.file(path: path, text: try #require(SourceTree.text(path))))
    }

    private func intrusions(_ line: String, path: String = "Sources/Node/NodeCore/Node.swift") -> [String] {
        rule.intrusions(SourceTree.file(path: path, text: "private var logs: PartitionReplicas\n" + line))
    }

    @Test func `only its folder uses the state of the partitions`() {
        let files = SourceTree.swiftFiles("Sources/Node/NodeCore")
        #expect(files.contains { $0.path.hasSuffix("/Node.swift") })
        #expect(files.flatMap(rule.intrusions) == [])
    }

    @Test(arguments: [
        "extension PartitionReplicas {", "logs.turns.release(id)", "if self.logs.isLeaving {",
        "logs.partitions[id]?.log = nil", "logs.touch(id).log = nil",
        "func f(_ other: inout PartitionReplicas) { other.compactor.abandonPass(over: id) }",
    ])
    func `an intrusion is found outside the folder only`(_ line: String) {
        #expect(intrusions(line).count == 1)
        #expect(intrusions(line, path: PartitionState.folder + "Election.swift") == [])
    }

    @Test(arguments: ["logs.beginLeaving()", "let due = logs.nextTickMs", "topics.turns", "// logs.turns"])
    func `methods, read-only values and the fields of other types are allowed`(_ line: String) {
        #expect(intrusions(line) == [])
    }
}
