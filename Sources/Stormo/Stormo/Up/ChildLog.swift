import CommandKit
import Settings

/// The log of a child, read for the reason of its end.
struct ChildLog: Sendable {
    /// How much of its end is looked at, in bytes: a crash prints the calls that led to it behind its reason.
    static let bytesMax = 64 << 10
    /// Longest reason, in characters.
    static let reasonMax = 500

    /// The file.
    let path: String
    /// How long it was when the child was started: what an earlier run has written is no reason.
    let start: Int

    /// The log of a child that is about to start.
    init(path: String) {
        self.path = path
        start = Files.size(path)
    }

    /// Why the child ended, as far as it said so.
    func reason(of exit: ChildExit) -> String? {
        guard exit != .code(0), let end = try? Files.tail(path, from: start, bytesMax: Self.bytesMax) else {
            return nil
        }
        return Self.reason(of: exit, in: String(decoding: end, as: UTF8.self))
    }

    /// The last line that reports an error. When there is none, the last line of all for a child that ended by itself;
    /// one that was killed did not know.
    static func reason(of exit: ChildExit, in text: String) -> String? {
        let lines = text.split(whereSeparator: \.isNewline).filter { !$0.allSatisfy(\.isWhitespace) }
        if let found = lines.reversed().lazy.compactMap({ error(in: $0) }).first { return shortened(found) }
        guard case .code = exit, let last = lines.last else { return nil }
        return shortened(Text.trimmed(last))
    }

    /// What a line says of an error: the last words of a command, of the Swift runtime, or a line of the log, which is a
    /// time, a level, and the rest.
    private static func error(in line: Substring) -> String? {
        let command = "stormo: "
        if line.hasPrefix(command) { return Text.trimmed(line.dropFirst(command.count)) }
        if let crash = line.firstRange(of: "Fatal error: ") { return String(line[crash.lowerBound...]) }
        let words = line.split(separator: " ", maxSplits: 2)
        return words.count == 3 && ["ERROR", "FATAL"].contains(words[1]) ? String(words[2]) : nil
    }

    private static func shortened(_ text: String) -> String {
        text.count > reasonMax ? text.prefix(reasonMax) + "…" : text
    }
}
