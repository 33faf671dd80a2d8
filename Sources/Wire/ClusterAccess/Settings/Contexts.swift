import Glibc
package import Settings

/// The clusters that a person works with, each a configuration file with a name. One of them is used where no other is named.
package struct Contexts: Sendable {
    /// `~/.config/stormo/contexts`, by the rules of the XDG base directories.
    package let path: String

    /// Names are file names.
    package static let nameBytesMax = 64

    /// The present user's. Nil without a home directory.
    package init?(environment: [String: String]) {
        let places = [environment["XDG_CONFIG_HOME"], environment["HOME"].map { $0.isEmpty ? "" : "\($0)/.config" }]
        guard let base = places.compactMap({ $0 }).first(where: { !$0.isEmpty }) else { return nil }
        path = "\(base)/stormo/contexts"
    }

    /// The present user's. Throws without a home directory.
    package static func required(environment: [String: String]) throws(ConfigurationError) -> Contexts {
        guard let contexts = Contexts(environment: environment) else {
            throw .refused("there is no home directory for contexts: set HOME or XDG_CONFIG_HOME")
        }
        return contexts
    }

    private var currentPath: String { "\(path)/current" }

    /// The path of a context's file, which need not exist.
    package func file(_ name: String) -> String { "\(path)/\(name).yaml" }

    /// All names, sorted.
    package var names: [String] {
        guard Files.exists(path), let files = try? Files.names(in: path) else { return [] }
        return files.filter { $0.hasSuffix(".yaml") }.map { String($0.dropLast(5)) }.sorted()
    }

    /// The one that is used where none is named; nil for none.
    package var current: String? {
        guard let bytes = try? Files.read(currentPath, bytesMax: 1 << 10) else { return nil }
        let name = Text.trimmed(String(decoding: bytes, as: UTF8.self))
        return names.contains(name) ? name : nil
    }

    /// The file of a context; throws when there is none of the name.
    package func existing(_ name: String) throws(ConfigurationError) -> String {
        guard names.contains(name) else {
            let known = names.isEmpty ? "there are none" : "there are \(names.joined(separator: ", "))"
            throw .refused("no context is called '\(name)' in \(path): \(known); 'stormo context add' makes one")
        }
        return file(name)
    }

    /// Uses a context from now on; nil for none.
    package func use(_ name: String?) throws {
        guard let name else {
            unlink(currentPath)
            return
        }
        _ = try existing(name)
        try Files.replace(currentPath, with: Array("\(name)\n".utf8))
    }

    /// Writes a context's settings.
    package func save(_ name: String, _ lines: [String]) throws {
        guard Self.isName(name) else {
            throw ConfigurationError.refused(
                "'\(name)' is no name for a context: 1 to \(Self.nameBytesMax) letters, digits, '.', '_' and '-'")
        }
        try Files.makeDirectory(path)
        try Files.replace(file(name), with: Array((lines.joined(separator: "\n") + "\n").utf8), mode: 0o600)
    }

    /// Forgets a context. The files that it names stay.
    package func remove(_ name: String) throws {
        let file = try existing(name)
        if current == name { try use(nil) }
        unlink(file)
    }

    private static func isName(_ text: String) -> Bool {
        (1...nameBytesMax).contains(text.utf8.count) && text.first != "."
            && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "._-".contains($0)) }
    }
}
