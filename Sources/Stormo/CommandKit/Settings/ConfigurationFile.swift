package import Settings

/// A configuration file: keys of settings with their texts and where each stands.
package struct ConfigurationFile: Sendable {
    /// By key of the setting, `node.listen`.
    package let entries: [String: FileValue]

    /// Largest file that is read, in bytes: a hundred times what all settings together take.
    package static let bytesMax = 1 << 20

    /// Reads a file. Every key in it must be one of `known`.
    package init(path: String, known: [SettingDefinition]) throws(ConfigurationError) {
        try self.init(text: try Self.text(path: path), path: path, known: known)
    }

    /// The text of a file.
    package static func text(path: String) throws(ConfigurationError) -> String {
        let bytes: [UInt8]
        do { bytes = try Files.read(path, bytesMax: bytesMax) } catch {
            throw .file(path: path, problem: error.reason)
        }
        guard let text = String(validating: bytes, as: UTF8.self) else {
            throw .file(path: path, problem: "it is not UTF-8 text")
        }
        return text
    }

    /// Reads the text of a file; `path` is only shown.
    package init(text: String, path: String, known: [SettingDefinition]) throws(ConfigurationError) {
        let root = try YAMLNode.document(text, path: path)
        var reader = Reader(path: path, known: known)
        switch root?.content {
        case nil: break
        case .mapping(let mapping): try reader.read(mapping, under: "")
        case .scalar(""): break
        default: throw .file(path: path, problem: "expected settings, one `name: value` to a line")
        }
        entries = reader.entries
    }

    private struct Reader {
        let path: String
        let known: [SettingDefinition]
        var entries: [String: FileValue] = [:]

        mutating func read(_ mapping: [(key: YAMLNode, value: YAMLNode)], under prefix: String)
            throws(ConfigurationError)
        {
            for (keyNode, value) in mapping {
                let place = "\(path):\(keyNode.line)"
                guard let word = keyNode.text else { throw .file(path: place, problem: "a key must be a word") }
                let key = prefix.isEmpty ? word : "\(prefix).\(word)"
                if prefix.isEmpty, known.contains(where: { !$0.section.name.isEmpty && $0.section.name == word }) {
                    switch value.content {
                    case .mapping(let inner): try read(inner, under: word)
                    case .scalar(""): break
                    default:
                        throw .file(
                            path: place, problem: "\"\(word)\" holds settings of its own, one to a line below it")
                    }
                    continue
                }
                guard let definition = known.first(where: { $0.isNamed(byKey: key) }) else {
                    let keys = known.filter { $0.channels.contains(.file) }.map(\.key)
                    throw .unknownKey(
                        key, place: place, nearest: Suggestion.nearest(to: key, among: keys, separator: "."))
                }
                guard definition.channels.contains(.file) else {
                    throw .file(path: place, problem: "\"\(key)\" cannot stand in a file; set \(definition.variable)")
                }
                entries[definition.key] = FileValue(text: try text(of: value, key: key, place: place), place: place)
            }
        }

        private func text(of value: YAMLNode, key: String, place: String) throws(ConfigurationError) -> String {
            switch value.content {
            case .scalar(let scalar):
                guard !scalar.isEmpty else {
                    throw .file(path: place, problem: "\"\(key)\" has no value; give one or remove the line")
                }
                return scalar
            case .sequence(let sequence):
                var parts: [String] = []
                for element in sequence {
                    guard let text = element.text else {
                        throw .file(path: place, problem: "\"\(key)\" is a list of plain values")
                    }
                    parts.append(text)
                }
                return parts.joined(separator: ",")
            default: throw .file(path: place, problem: "\"\(key)\" takes a value, not settings of its own")
            }
        }
    }
}
