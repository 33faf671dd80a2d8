import Wire

/// Puts small files into one (the format ustar of POSIX.1-1988), which every system unpacks.
struct TarArchive {
    private static let blockBytes = 512

    private let directory: String
    private let timeMs: UInt64
    private var content: [UInt8] = []

    /// An archive whose files stand in one directory, all of the same time.
    init(directory: String, timeMs: UInt64) {
        self.directory = directory
        self.timeMs = timeMs
    }

    /// Adds a file; with the directory its name has at most 100 bytes.
    mutating func add(_ name: String, _ bytes: [UInt8]) {
        let path = Array("\(directory)/\(name)".utf8.prefix(100))
        var header = [UInt8](repeating: 0, count: Self.blockBytes)
        func put(_ text: some Sequence<UInt8>, at offset: Int) {
            for (index, byte) in text.enumerated() { header[offset + index] = byte }
        }
        func octal(_ number: UInt64, digits: Int) -> [UInt8] {
            let text = String(number, radix: 8)
            return Array((String(repeating: "0", count: max(0, digits - text.count)) + text).utf8)
        }
        put(path, at: 0)
        put(octal(0o644, digits: 7), at: 100)
        put(octal(0, digits: 7), at: 108)
        put(octal(0, digits: 7), at: 116)
        put(octal(UInt64(bytes.count), digits: 11), at: 124)
        put(octal(timeMs / 1_000, digits: 11), at: 136)
        put("        ".utf8, at: 148)
        header[156] = UInt8(ascii: "0")
        put("ustar\u{0}00".utf8, at: 257)
        put(octal(header.reduce(0) { $0 + UInt64($1) }, digits: 6) + [0, 0x20], at: 148)
        content += header + bytes
        let rest = bytes.count % Self.blockBytes
        if rest > 0 { content += [UInt8](repeating: 0, count: Self.blockBytes - rest) }
    }

    /// The whole archive, with its end.
    var bytes: [UInt8] { content + [UInt8](repeating: 0, count: 2 * Self.blockBytes) }
}
