import Wire

/// Keys with their values, as they stand in a file of a backup.
///
/// A part ends behind a key whose hash says so, not after a number of keys. So it has the same content in the next backup when
/// none of its keys has changed, and is not stored again.
struct KeyPart {
    struct Item: Hashable, Sendable {
        var key: [UInt8]
        var value: [UInt8]
        /// When it expires, in milliseconds since 1970; nil for never.
        var expiryMs: UInt64?

        /// A layer stores a deletion as a value that expired in 1970.
        static func deletion(of key: [UInt8]) -> Item { Item(key: key, value: [], expiryMs: 0) }

        var isDeletion: Bool { expiryMs == 0 }
    }

    /// A key ends a part with a chance of its size divided by these bytes, so that parts are of similar size whatever the values are…
    private static let bytesPerEnd: UInt64 = 256 << 10
    /// …when it has as many bytes, and at the latest with these.
    private static let bytesRange = (64 << 10)...(8 << 20)
    /// Most that a part unpacks to: the last value may come on top.
    private static let unpackedMax = bytesRange.upperBound + (2 << 20)

    private var writer = ByteWriter(capacity: 1 << 20)
    private(set) var count: UInt64 = 0

    /// Adds a key. Returns whether the part ends here.
    mutating func add(_ item: Item) -> Bool {
        let start = writer.count
        writer.integer(UInt16(item.key.count))
        writer.raw(item.key)
        writer.optional(item.expiryMs) { $0.integer($1) }
        writer.blob(item.value)
        count += 1
        let isEnd = XXH64.hash(item.key) % Self.bytesPerEnd < writer.count - start
        return isEnd && writer.count >= Self.bytesRange.lowerBound || writer.count >= Self.bytesRange.upperBound
    }

    /// The bytes of the file: the length of the content, and the content as an LZ4 block, or as it is when that is shorter.
    var encoded: [UInt8] {
        var file = ByteWriter(capacity: 16)
        file.integer(UInt32(writer.count))
        return file.bytes + (writer.bytes.withUnsafeBytes { LZ4Block.compress($0) } ?? writer.bytes)
    }

    /// Reads a file.
    static func items(_ file: [UInt8]) throws(WireError) -> [Item] {
        var (reader, items) = (try Reader(file), [Item]())
        while let item = try reader.next() { items.append(item) }
        return items
    }

    /// Decodes a file's items one at a time.
    struct Reader {
        private let content: [UInt8]
        private var offset = 0

        init(_ file: [UInt8]) throws(WireError) {
            content = try ByteReader.read(file[...]) { reader throws(WireError) in
                let count = Int(try reader.integer("length", as: UInt32.self))
                guard count <= unpackedMax else { throw .overLimit(field: "length", found: count, max: unpackedMax) }
                let packed = try reader.view("keys", count: reader.remaining)
                return packed.count == count ? Array(packed) : try LZ4Block.decompress(packed, rawCount: count)
            }
        }

        /// Returns the next item, and skips those under none of the `prefixes` without copying them.
        mutating func next(under prefixes: [[UInt8]]? = nil) throws(WireError) -> Item? {
            try ByteReader.read(content[offset...]) { reader throws(WireError) in
                defer { offset += reader.offset }
                while reader.remaining > 0 {
                    let key = try reader.view("key", count: Int(try reader.integer("key length", as: UInt16.self)))
                    let expiryMs = try reader.bool("expiry") ? try reader.integer("expiry", as: UInt64.self) : nil
                    let count = Int(try reader.integer("value", as: UInt32.self))
                    guard count <= WireLimits.valueBytesMax else {
                        throw .overLimit(field: "value", found: count, max: WireLimits.valueBytesMax)
                    }
                    let value = try reader.view("value", count: count)
                    guard prefixes?.contains(where: { key.starts(with: $0) }) ?? true else { continue }
                    return Item(key: Array(key), value: Array(value), expiryMs: expiryMs)
                }
                return nil
            }
        }
    }
}
