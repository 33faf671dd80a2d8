/// The rule that `PartitionReplicas` owns its state. Its extensions in several files share its fields, so the compiler cannot
/// hide all of them from the rest of the module.
struct PartitionState {
    static let folder = "Sources/Node/NodeCore/Partitions/"

    /// The stored fields, and the methods that return a `Partition`.
    let members: Set<String>

    /// Reads the members from the file that declares the type.
    init(declaration: SourceTree.File) {
        members = Set(
            declaration.code.compactMap { line in
                let field = line.wholeMatch(of: /\s{4}(?:[\w()]+ )*(?:var|let) (\w+)[^{]*/)?.output.1
                return (field ?? line.firstMatch(of: /func (\w+)\(.*-> Partition\b/)?.output.1).map(String.init)
            })
    }

    /// Extensions of the type, and uses of those members, in a file outside the folder.
    func intrusions(_ file: SourceTree.File) -> [TidyRules.Finding] {
        guard file.path.hasPrefix("Sources/Node/NodeCore/"), !file.path.hasPrefix(Self.folder) else { return [] }
        let mentions = file.code.filter { TidyRules.tokens($0).contains("PartitionReplicas") }
        guard !mentions.isEmpty else { return [] }
        let holders = mentions.flatMap { $0.matches(of: /(\w+)(?::| =) (?:[a-z]+ )?PartitionReplicas/) }
            .map { String($0.output.1) }
        return file.code.enumerated().compactMap { index, line in
            let place = "\(file.path):\(index + 1)"
            if line.contains("extension PartitionReplicas") { return "\(place): move the extension to \(Self.folder)" }
            let tokens = TidyRules.tokens(line)
            let use = tokens.indices.dropFirst(2).first {
                holders.contains(tokens[$0 - 2]) && tokens[$0 - 1] == "." && members.contains(tokens[$0])
            }
            return use.map {
                "\(place): `\(tokens[$0])` belongs to PartitionReplicas; add a method or a read-only value"
            }
        }
    }
}
