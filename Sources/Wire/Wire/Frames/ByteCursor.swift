/// Writes little-endian fields into memory that it does not own. It traps at the end of that memory.
@usableFromInline package struct ByteCursor {
    @usableFromInline let room: UnsafeMutableRawBufferPointer
    @usableFromInline var count = 0

    /// The caller keeps the memory alive.
    @inlinable package init(_ room: UnsafeMutableRawBufferPointer) { self.room = room }

    /// What was written.
    @inlinable package var bytes: UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(start: room.baseAddress, count: count)
    }

    /// Keeps only the `lowBytes` of the value, but needs room for all of it.
    @inlinable @inline(__always)
    package mutating func integer<T: FixedWidthInteger & BitwiseCopyable>(_ value: T, lowBytes: Int = T.bitWidth / 8) {
        precondition(count + MemoryLayout<T>.size <= room.count)
        room.storeBytes(of: value.littleEndian, toByteOffset: count, as: T.self)
        count += lowBytes
    }

    /// Writes bytes without a length.
    @inlinable @inline(__always) package mutating func raw(_ value: UnsafeRawBufferPointer) {
        precondition(count + value.count <= room.count)
        UnsafeMutableRawBufferPointer(rebasing: room[count...]).copyMemory(from: value)
        count += value.count
    }

    /// Writes bytes without a length.
    @inlinable @inline(__always) package mutating func raw(_ value: [UInt8]) { value.withUnsafeBytes { raw($0) } }

    /// Writes the UTF-8 without a length.
    @inlinable @inline(__always) package mutating func literal(_ text: StaticString) {
        raw(UnsafeRawBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount))
    }

    /// Writes the UTF-8 without a length.
    package mutating func utf8(_ text: String) {
        var text = text
        text.withUTF8 { raw(UnsafeRawBufferPointer($0)) }
    }

    /// Writes the digits of `Hex.fixed`.
    package mutating func hex(_ value: UInt64) {
        precondition(count + 16 <= room.count)
        Hex.write(value, to: room.assumingMemoryBound(to: UInt8.self), at: count)
        count += 16
    }

    /// Writes the time, then the node.
    @inlinable @inline(__always) package mutating func ballot(_ value: Ballot) {
        integer(value.time.rawValue)
        integer(value.node.rawValue)
    }

    /// The room that `head` needs.
    @inlinable package static var cellHeadBytesMax: Int { 46 + Intent.encodedBytes }

    /// Writes a cell up to the bytes of its value.
    @inlinable @inline(__always) package mutating func head(of cell: borrowing Cell) {
        ballot(cell.version)
        integer(UInt8(cell.base == nil ? 0 : 1))
        if let base = cell.base { ballot(base) }
        integer(cell.expiryMs ?? 0)
        let valueBytes: Int? = if case .value(let bytes) = cell.content { bytes.count } else { nil }
        let kind: UInt8 = valueBytes == nil ? 0 : 1
        if let held = cell.intent {
            integer(kind | 2)
            intent(held)
        } else {
            integer(kind)
        }
        if let valueBytes { integer(UInt32(valueBytes)) }
    }
}

extension ByteWriter {
    /// Appends several fields for the cost of one: every append checks the buffer's capacity and ownership.
    @inlinable @inline(__always) package mutating func fields(bytesMax: Int, _ write: (inout ByteCursor) -> Void) {
        withUnsafeTemporaryAllocation(byteCount: bytesMax, alignment: 8) { room in
            var cursor = ByteCursor(room)
            write(&cursor)
            raw(cursor.bytes)
        }
    }
}
