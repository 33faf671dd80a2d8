import CLZ4

/// The rows of one block, decompressed. They are valid while the block lives.
final class RunBlock {
    /// A block ends with the row that reaches this size, which LZ4 typically reduces to a page.
    static let rawBytesMin = 6 << 10

    private let bytes: UnsafeMutableRawBufferPointer
    private let starts: [UInt16]

    /// Returns nil for a block that is damaged.
    init?(stored: UnsafeRawBufferPointer, seed: UInt64) {
        guard let content = Sealed.open(stored, seed: seed), content.count > 4, content.half(0) <= UInt16.max else {
            return nil
        }
        let bytes = UnsafeMutableRawBufferPointer.allocate(byteCount: Int(content.half(0)), alignment: 8)
        let count = LZ4_decompress_safe(
            content.baseAddress?.advanced(by: 4), bytes.baseAddress, Int32(content.count - 4), Int32(bytes.count))
        var starts: [UInt16] = []
        starts.reserveCapacity(128)
        var next = 0
        while next + Row.headerBytes < count {
            starts.append(UInt16(next))
            let lengths = UnsafeRawBufferPointer(bytes).half(next)
            next += Row.headerBytes + Int(lengths & 0xffff) + Int(lengths >> 16)
        }
        (self.bytes, self.starts) = (bytes, starts)
        guard count == bytes.count, next == bytes.count else { return nil }
    }

    deinit { bytes.deallocate() }

    /// Appends the stored form of some rows, without the checksum.
    static func compress(_ rows: UnsafeRawBufferPointer, into stored: inout RawBuffer) {
        stored.append(UInt32(rows.count))
        let room = stored.extend(by: Int(LZ4_compressBound(Int32(rows.count))))
        let count = LZ4_compress_default(rows.baseAddress, room.baseAddress, Int32(rows.count), Int32(room.count))
        precondition(count > 0, "LZ4 cannot fail with the room that it asks for")
        stored.removeLast(room.count - Int(count))
    }

    var count: Int { starts.count }

    @inline(__always)
    subscript(_ number: Int) -> Row {
        let lengths = UnsafeRawBufferPointer(bytes).half(Int(starts[number]))
        let key = Int(starts[number]) + Row.headerBytes
        let state = key + Int(lengths & 0xffff)
        return Row(
            key: UnsafeRawBufferPointer(rebasing: bytes[key..<state]),
            state: UnsafeRawBufferPointer(rebasing: bytes[state..<state + Int(lengths >> 16)]))
    }
}
