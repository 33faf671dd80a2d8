/// The paths and names that exist in a project.
struct ProjectIndex {
    /// Files and folders from the project's root, each as its components.
    private var paths: Set<[Substring]> = [[]]
    /// The words of each source file outside its comment lines.
    private var words: [Set<String>] = []
    private(set) var folderNames: Set<Substring> = []

    /// `text` returns the content of one of `files`.
    init(files: [String], text: (String) -> String) {
        for file in files {
            let parts = file.split(separator: "/")
            for count in 1...parts.count { paths.insert(Array(parts.prefix(count))) }
            folderNames.formUnion(parts.dropLast())
            if Self.definesNames(file) { words.append(Self.words(in: text(file))) }
        }
    }

    func contains(path: [Substring]) -> Bool { paths.contains(path) }

    /// Whether a path matches `pattern`, either from the root or only in its last components.
    /// A component with `*`, or a placeholder (`NAME`, `VERSION`, `<name>`), matches any name.
    func contains(pattern: [Substring], fromRoot: Bool) -> Bool {
        if contains(path: pattern) { return true }
        let isWildcard = pattern.map { part in
            part.contains { "*<{…".contains($0) } || ["NAME", "VERSION"].contains(part.prefix { $0 != "." })
        }
        return paths.contains { path in
            let skipped = path.count - pattern.count
            guard fromRoot ? skipped == 0 : skipped >= 0 else { return false }
            return pattern.indices.allSatisfy { isWildcard[$0] || path[skipped + $0] == pattern[$0] }
        }
    }

    /// Whether one source file has all of `names`, as the file of a type has the type and its member.
    func contains(names: [String]) -> Bool {
        words.contains { found in names.allSatisfy(found.contains) }
    }

    /// Pages also name headers, unit options and fields of the protocol, so literals and the shipped configuration count.
    /// The tests of this checker are left out, because they invent names.
    private static func definesNames(_ file: String) -> Bool {
        guard !file.hasPrefix("Tests/Support/TidyTests/PageReferencesTests") else { return false }
        return file.hasSuffix(".swift")
            || !file.hasPrefix("Tests/")
                && [".js", ".ts", ".py", ".sh", ".service", "/messages.json"].contains(where: file.hasSuffix)
    }

    /// A raw identifier, such as a test's name between backticks, is one word.
    private static func words(in text: String) -> Set<String> {
        var words: Set<String> = []
        for line in text.utf8.split(separator: UInt8(ascii: "\n")) {
            let code = Substring(line.drop { $0 == UInt8(ascii: " ") })
            guard !code.hasPrefix("//") else { continue }
            words.formUnion(TidyRules.tokens(String(code)))
            if code.hasPrefix("@Test") || code.hasPrefix("func `") {
                words.formUnion(code.split(separator: "`").map(String.init))
            }
        }
        return words
    }
}
