/// Finds the links, paths and names in Markdown pages that lead nowhere.
///
/// The shape of a text decides whether it is checked, so no list of exceptions is needed. Settings, keys, routes, flags and
/// the files of a running cluster have none of these shapes.
struct PageReferences {
    private let index: ProjectIndex
    private let pages: [String: MarkdownPage]

    private let testName = /(\w+Tests)[.\/:] ?`?(\w+ [^`]+?)`?(?:\(\))?/
    private let qualifiedName = /(\w+(?:\.[A-Za-z]\w*)*)(?:\([\w:]*\))?/

    /// `text` returns the content of one of `files`.
    init(files: [String], text: (String) -> String) {
        index = ProjectIndex(files: files, text: text)
        pages = Dictionary(
            uniqueKeysWithValues: files.filter { $0.hasSuffix(".md") }.map { ($0, MarkdownPage(text($0))) })
    }

    var findings: [TidyRules.Finding] {
        pages.sorted { $0.key < $1.key }.flatMap { path, page in
            page.references.flatMap { line, reference in
                problems(of: reference, in: path).map { "\(path):\(line): \($0)" }
            }
        }
    }

    private func problems(of reference: MarkdownPage.Reference, in page: String) -> [String] {
        switch reference {
        case .link(let target): problem(ofLink: target, in: page).map { [$0] } ?? []
        case .span(let text): problem(ofSpan: text, in: page).map { [$0] } ?? problems(ofCommand: text)
        case .codeLine(let text): problems(ofCommand: text)
        }
    }

    private func problem(ofLink target: String, in page: String) -> String? {
        guard !target.contains(":") else { return nil }
        let parts = target.split(separator: "#", maxSplits: 1, omittingEmptySubsequences: false)
        var path = page.split(separator: "/").dropLast(parts[0].isEmpty ? 0 : 1)
        for part in parts[0].split(separator: "/") where part != "." {
            if part == "..", !path.isEmpty { path.removeLast() } else { path.append(part) }
        }
        guard index.contains(path: Array(path)) else { return "the link \(target) leads to no file" }
        guard parts.count == 2, let linked = pages[path.joined(separator: "/")] else { return nil }
        return linked.anchors.contains(String(parts[1])) ? nil : "the link \(target) leads to no heading"
    }

    /// Checks a span that is one test, one partial path or one name.
    private func problem(ofSpan text: String, in page: String) -> String? {
        if let test = text.wholeMatch(of: testName) {
            return index.contains(names: [String(test.1), String(test.2)]) ? nil : "there is no test \(text)"
        }
        let parts = text.split(separator: "/")
        guard let first = parts.first, !text.contains(" "), !text.hasPrefix("/"), !isFromRoot(text[...]) else {
            return nil
        }
        let isSourceFile =
            parts.count == 1 && [".swift", ".md", ".py", ".sh"].contains { first.hasSuffix($0) && first != $0 }
        let beginsWithFolder =
            first.first?.isUppercase == true && index.folderNames.contains(first)
            || index.contains(path: page.split(separator: "/").dropLast() + [first])
        if isSourceFile || beginsWithFolder {
            return index.contains(pattern: parts, fromRoot: false) ? nil : "there is no path that ends in \(text)"
        }
        return text.wholeMatch(of: qualifiedName).flatMap { problem(ofName: $0.1) }
    }

    /// Checks the words of a command that are unmistakable: paths from the root, filters of tests, and mutants.
    private func problems(ofCommand text: String) -> [String] {
        let words = text.split { " \"'=(),;:#".contains($0) }
        return zip([""] + words, words).compactMap { previous, word in
            if isFromRoot(word) {
                return index.contains(pattern: word.split(separator: "/"), fromRoot: true)
                    ? nil : "there is no path \(word)"
            }
            let isName = ["--filter", "--only"].contains(previous) && word.allSatisfy { $0.isLetter || $0.isNumber }
            return isName ? problem(ofName: word) : nil
        }
    }

    /// Only Swift's spelling mixes upper and lower case: `Node`, `readSkipsWriteBack`, `NodeFact.promiseFloor`.
    private func problem(ofName name: Substring) -> String? {
        let parts = name.split(separator: ".").map(String.init)
        guard parts[0].first?.isLetter == true, parts[0].contains(where: \.isUppercase),
            parts[0].contains(where: \.isLowercase), !index.folderNames.contains(name), !index.contains(names: parts)
        else { return nil }
        return "the source has no name \(name)"
    }

    private func isFromRoot(_ word: Substring) -> Bool {
        guard let slash = word.firstIndex(of: "/") else { return false }
        return index.contains(path: [word[..<slash]])
    }
}
