package import Settings

/// The file of a context: one `name: 'value'` per line, for the settings that say how to reach a cluster.
///
/// The format is a subset of YAML, so that a context is also a configuration file and the client library needs no YAML parser.
/// The reader refuses every line that YAML could understand differently.
package enum ContextFile {
    /// Largest file that is read, in bytes: enough for the longest list of seeds.
    private static let bytesMax = 1 << 20

    /// The settings that the file may hold.
    package static let definitions =
        CommonSettings.process.filter { $0.channels.contains(.file) } + [CommonSettings.timeout.definition]
        + CommonSettings.http

    /// The line that gives a setting its value.
    package static func line(key: String, value: String) -> String {
        "\(key): '\(value.split(separator: "'", omittingEmptySubsequences: false).joined(separator: "''"))'"
    }

    /// Reads a file's values, by key of the setting.
    package static func entries(path: String) throws(ConfigurationError) -> [String: FileValue] {
        let bytes: [UInt8]
        do { bytes = try Files.read(path, bytesMax: bytesMax) } catch { throw .file(path: path, problem: error.reason) }
        guard let text = String(validating: bytes, as: UTF8.self) else {
            throw .file(path: path, problem: "it is not UTF-8 text")
        }
        return try entries(text: text, path: path)
    }

    /// Reads the text of a file; `path` appears only in errors and origins.
    package static func entries(text: String, path: String) throws(ConfigurationError) -> [String: FileValue] {
        var entries: [String: FileValue] = [:]
        for (index, line) in text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline).enumerated() {
            let place = "\(path):\(index + 1)"
            if [nil, "#"].contains(line.first { $0 != " " }) { continue }
            let key = String(line.prefix { $0 != ":" })
            let rest = line.dropFirst(key.count + 1)
            guard rest.first == " ", let value = scalar(Text.trimmed(rest)) else {
                throw .file(path: place, problem: "expected name: 'value', as 'stormo context add' writes it")
            }
            guard definitions.contains(where: { $0.key == key }) else {
                let keys = definitions.map(\.key).joined(separator: ", ")
                throw .file(path: place, problem: "\"\(key)\" is not a setting of a context: expected one of \(keys)")
            }
            guard entries.updateValue(FileValue(text: value, place: place), forKey: key) == nil else {
                throw .file(path: place, problem: "\"\(key)\" is given twice")
            }
        }
        return entries
    }

    /// The value of a text in single quotes, or of a word that has no special meaning in YAML; nil for anything else.
    private static func scalar(_ text: String) -> String? {
        guard text.count > 2, text.first == "'", text.last == "'" else {
            let isWord = text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "/._-,:".contains($0)) }
            guard isWord, let first = text.first, !"-,:".contains(first), text.last != ":" else { return nil }
            return text
        }
        let parts = text.dropFirst().dropLast().split(separator: "''", omittingEmptySubsequences: false)
        return parts.contains { $0.contains("'") } ? nil : parts.joined(separator: "'")
    }
}
