import CMinizip

/// Writes a ZIP archive without compression (APPNOTE 6.3, section 4.3).
enum StoredArchive {
    /// `pieces` are a path and a content in turn.
    static func bytes(of pieces: [ArraySlice<UInt8>]) -> [UInt8] {
        var (entries, directory) = ([UInt8](), [UInt8]())
        for index in stride(from: 1, to: pieces.count, by: 2) {
            let (path, content) = (pieces[index - 1], pieces[index])
            // From the version that is needed to the length of the extra field, both headers are the same.
            var shared = number(10, bytes: 2) + [UInt8](repeating: 0, count: 8)
            for value in [checksum(content), content.count, content.count] { shared += number(value, bytes: 4) }
            shared += number(path.count, bytes: 2) + [0, 0]
            for part in [[0x50, 0x4B, 1, 2, 10, 0], shared, [UInt8](repeating: 0, count: 10)] { directory += part }
            directory += number(entries.count, bytes: 4) + path
            for part in [[0x50, 0x4B, 3, 4], shared, Array(path), Array(content)] { entries += part }
        }
        var end: [UInt8] = [0x50, 0x4B, 5, 6, 0, 0, 0, 0]
        for _ in 0..<2 { end += number(pieces.count / 2, bytes: 2) }
        for value in [directory.count, entries.count] { end += number(value, bytes: 4) }
        return entries + directory + end + [0, 0]
    }

    private static func number(_ value: Int, bytes count: Int) -> [UInt8] {
        (0..<count).map { UInt8(truncatingIfNeeded: value >> (8 * $0)) }
    }

    private static func checksum(_ content: ArraySlice<UInt8>) -> Int {
        content.withUnsafeBufferPointer { Int(crc32(0, $0.baseAddress, UInt32($0.count))) }
    }
}
