import CYAML
package import Settings

/// A YAML value with its line. Scalars stay texts, so YAML's guesses about types do not matter.
package struct YAMLNode: Sendable {
    /// An alias has the content of its anchor.
    package enum Content: Sendable {
        case scalar(String)
        case sequence([YAMLNode])
        /// In the order of the file. No key stands twice.
        case mapping([(key: YAMLNode, value: YAMLNode)])
    }

    package let content: Content
    /// The first line is 1.
    package let line: Int

    /// The text of a scalar.
    package var text: String? { if case .scalar(let text) = content { text } else { nil } }

    /// Parses a text with at most one document, which may be JSON. Returns nil if it has none; `path` is only shown.
    package static func document(_ text: String, path: String) throws(ConfigurationError) -> YAMLNode? {
        // libyaml would count a byte order mark as a column, and the first line would stand deeper than the next ones.
        let bytes = Array(text.utf8.dropFirst(text.unicodeScalars.first == "\u{FEFF}" ? 3 : 0))
        guard !bytes.isEmpty else { return nil }
        return try bytes.withUnsafeBufferPointer { input throws(ConfigurationError) in
            try YAMLReader(input, path: path).document()
        }
    }
}

/// Builds a tree from libyaml's events. It must not outlive its input.
private final class YAMLReader {
    private struct Event {
        let kind: yaml_event_type_t
        let line: Int
        /// The anchor that the event defines, or that an alias refers to.
        var anchor: String?
        var text = ""
    }

    /// Bounds the recursion. No file that Stormo reads nests deeper than four levels.
    private static let depthMax = 64

    /// libyaml keeps a pointer to the parser in the parser, so its address must not change.
    private let parser = UnsafeMutablePointer<yaml_parser_t>.allocate(capacity: 1)
    private let input: UnsafeBufferPointer<UInt8>
    private let path: String
    private var anchors: [String: YAMLNode] = [:]

    init(_ input: UnsafeBufferPointer<UInt8>, path: String) {
        self.input = input
        self.path = path
        precondition(yaml_parser_initialize(parser) == 1, "libyaml has no memory for a parser")
        yaml_parser_set_encoding(parser, YAML_UTF8_ENCODING)
        yaml_parser_set_input_string(parser, input.baseAddress, input.count)
    }

    deinit {
        yaml_parser_delete(parser)
        parser.deallocate()
    }

    func document() throws(ConfigurationError) -> YAMLNode? {
        var root: YAMLNode?
        while case let event = try nextEvent(), event.kind != YAML_STREAM_END_EVENT {
            guard event.kind == YAML_DOCUMENT_START_EVENT else { continue }
            guard root == nil else { throw refusal("expected one document, but another begins", line: event.line) }
            root = try node(beginningWith: try nextEvent(), depth: 1)
        }
        return root
    }

    private func node(beginningWith first: Event, depth: Int) throws(ConfigurationError) -> YAMLNode {
        guard depth <= Self.depthMax else {
            throw refusal("values are nested more than \(Self.depthMax) levels deep", line: first.line)
        }
        let content: YAMLNode.Content
        switch first.kind {
        case YAML_ALIAS_EVENT:
            guard let node = first.anchor.flatMap({ anchors[$0] }) else {
                throw refusal("the alias *\(first.anchor ?? "") has no anchor before it", line: first.line)
            }
            return node
        case YAML_SEQUENCE_START_EVENT: content = .sequence(try nodes(until: YAML_SEQUENCE_END_EVENT, depth: depth + 1))
        case YAML_MAPPING_START_EVENT:
            content = try mapping(of: try nodes(until: YAML_MAPPING_END_EVENT, depth: depth + 1))
        default: content = .scalar(first.text)
        }
        let node = YAMLNode(content: content, line: first.line)
        if let anchor = first.anchor { anchors[anchor] = node }
        return node
    }

    private func nodes(until end: yaml_event_type_t, depth: Int) throws(ConfigurationError) -> [YAMLNode] {
        var nodes: [YAMLNode] = []
        while case let event = try nextEvent(), event.kind != end {
            nodes.append(try node(beginningWith: event, depth: depth))
        }
        return nodes
    }

    /// Keys and values alternate in `nodes`.
    private func mapping(of nodes: [YAMLNode]) throws(ConfigurationError) -> YAMLNode.Content {
        let pairs = (0..<nodes.count / 2).map { (key: nodes[2 * $0], value: nodes[2 * $0 + 1]) }
        var seen: Set<String> = []
        for (key, _) in pairs {
            if let name = key.text, !seen.insert(name).inserted {
                throw refusal("the key \"\(name)\" stands twice", line: key.line)
            }
        }
        return .mapping(pairs)
    }

    private func nextEvent() throws(ConfigurationError) -> Event {
        var raw = yaml_event_t()
        guard yaml_parser_parse(parser, &raw) == 1 else { throw syntaxError() }
        defer { yaml_event_delete(&raw) }
        var event = Event(kind: raw.type, line: raw.start_mark.line + 1)
        var anchor: UnsafeMutablePointer<UInt8>?
        switch raw.type {
        case YAML_ALIAS_EVENT: anchor = raw.data.alias.anchor
        case YAML_SEQUENCE_START_EVENT: anchor = raw.data.sequence_start.anchor
        case YAML_MAPPING_START_EVENT: anchor = raw.data.mapping_start.anchor
        case YAML_SCALAR_EVENT:
            let scalar = raw.data.scalar
            anchor = scalar.anchor
            event.text = String(decoding: UnsafeBufferPointer(start: scalar.value, count: scalar.length), as: UTF8.self)
        default: break
        }
        event.anchor = anchor.map { String(cString: $0) }
        return event
    }

    private func syntaxError() -> ConfigurationError {
        let state = parser.pointee
        let problem = state.problem.map { String(cString: $0) } ?? "it is not YAML"
        // An invalid character has only an offset.
        guard state.error != YAML_READER_ERROR else {
            return refusal(problem, line: 1 + input.prefix(state.problem_offset).count { $0 == UInt8(ascii: "\n") })
        }
        let context = state.context.map { ", \(String(cString: $0)) of line \(state.context_mark.line + 1)" } ?? ""
        return refusal(
            "\(problem) at column \(state.problem_mark.column + 1)\(context)", line: state.problem_mark.line + 1)
    }

    private func refusal(_ problem: String, line: Int) -> ConfigurationError {
        .file(path: "\(path):\(line)", problem: problem)
    }
}
