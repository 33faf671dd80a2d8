/// The parts of a Markdown page that refer to something, and the anchors that other pages can refer to.
struct MarkdownPage {
    enum Reference: Equatable {
        /// The target of a link or an image.
        case link(String)
        /// The text between backticks.
        case span(String)
        /// One line of a fenced or indented block.
        case codeLine(String)
    }

    /// Lines are counted from 1.
    private(set) var references: [(line: Int, reference: Reference)] = []
    private(set) var anchors: Set<String> = []

    init(_ text: String) {
        let inline = /(?s)(`+)(.+?)\1(?!`)|\]\(([^)\s]+)/
        // A span may continue on the next line, but not in the next paragraph.
        var paragraph: [Substring] = []
        var isFenced = false
        for (index, line) in (text + "\n").split(separator: "\n", omittingEmptySubsequences: false).enumerated() {
            let content = line.drop { $0 == " " }
            let isFence = content.hasPrefix("```")
            if isFence || content.isEmpty {
                isFenced = isFenced != isFence
                let prose = paragraph.joined(separator: "\n")
                for match in prose.matches(of: inline) {
                    let linesAbove = prose[..<match.range.lowerBound].utf8.count { $0 == UInt8(ascii: "\n") }
                    let span = match.2.map { $0.split(whereSeparator: \.isWhitespace).joined(separator: " ") }
                    let reference = span.map(Reference.span) ?? .link(String(match.3 ?? ""))
                    references.append((index + 1 - paragraph.count + linesAbove, reference))
                }
                paragraph = []
            } else if isFenced || (paragraph.isEmpty && line.hasPrefix("    ")) {
                references.append((index + 1, .codeLine(String(content))))
            } else {
                if line.hasPrefix("#") { addAnchor(heading: line.drop { $0 == "#" }.dropFirst()) }
                paragraph.append(line)
            }
        }
    }

    /// Follows GitHub: lower case, no punctuation, hyphens for spaces, and a number for a repeated heading.
    private mutating func addAnchor(heading: Substring) {
        let name = heading.lowercased().filter { $0.isLetter || $0.isNumber || " -_".contains($0) }
            .replacing(" ", with: "-")
        var repetitions = 0
        while !anchors.insert(repetitions == 0 ? name : "\(name)-\(repetitions)").inserted { repetitions += 1 }
    }
}
