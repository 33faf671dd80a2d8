import ArgumentParser
import CommandKit
import StormoClient
import Wire

extension KeyCommand {
    struct Scan: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "scan", abstract: "List the keys that begin with a prefix, in their order.",
            discussion: """
                Lists all of them, each as it is at some moment of the scan. In the text a line end inside a value is \
                written as \\n; -o jsonl keeps every byte, and 'stormo kv import' reads it.

                  stormo kv scan config/
                  stormo kv scan log/ --reverse --limit 10
                  stormo kv scan -o jsonl > keys.jsonl
                """)

        @Argument(help: "What the keys begin with; left out, all keys.") var prefix = ""
        @Option(help: "End after this many keys.") var limit: Int?
        @Flag(help: "Leave the values out.") var keysOnly = false
        @Flag(help: "List from the last key to the first.") var reverse = false
        @OptionGroup var flags: ClientFlags
        @OptionGroup var format: OutputOptions

        func run() async throws {
            if let limit, limit < 1 { throw ValidationError("--limit is at least 1") }
            guard prefix.utf8.count <= WireLimits.keyBytesMax else {
                throw ValidationError("a prefix has at most \(WireLimits.keyBytesMax) bytes")
            }
            let (prefix, limit, keysOnly) = (Array(prefix.utf8), limit ?? .max, keysOnly)
            let (reverse, format) = (reverse, format)
            let session = try ClientSession(flags, name: "kv")
            try await session.run { client in
                var list = PrintedList(format)
                var left = limit
                var after: [UInt8]? = []
                while let from = after, left > 0 {
                    let page = try await client.scan(
                        prefix: prefix, after: from, limit: min(left, WireLimits.scanItemsMax), keysOnly: keysOnly,
                        isDescending: reverse)
                    left -= page.items.count
                    after = page.resumeAfter
                    let items = page.items.map { item in
                        var printed = PrintedKey(item.key, VersionedValue(item.cell), keysOnly: keysOnly)
                        printed.values = keysOnly ? nil : ValueFormat.text.rawValue
                        return printed
                    }
                    guard list.add(items, lines: page.items.map { Self.line($0, keysOnly: keysOnly) }) else { return }
                }
                list.end()
            }
        }

        private static func line(_ item: ScanItem, keysOnly: Bool) -> String {
            let key = PrintedBytes.line(item.key.bytes)
            return keysOnly ? key : "\(key)\t\(PrintedBytes.line(VersionedValue(item.cell)?.value ?? []))"
        }
    }
}
