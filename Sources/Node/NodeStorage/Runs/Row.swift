import Wire

/// A key and its encoded state, in place in a block. The numbers never change their meaning.
///
///     row      bytes of the key 2, bytes of the state 2, key, state
///     state    kind 1, then by kind:
///       marker       nothing
///       promise      ballot 16
///       others       accepted ballot 16, promise, version, has base 1, [base], expiry, and then
///         value        its bytes
///         largeValue   file 8, position 8, bytes 4, XXH64 8
///
/// The other ballots resemble the accepted one, so they are stored as their XOR with it. These and the expiry are short numbers: a
/// count of bytes, then the low bytes.
struct Row {
    enum Kind: UInt8 {
        /// The key is forgotten. The row hides those of older runs.
        case marker = 0
        case promise = 1
        case tombstone = 2
        case value = 3
        case largeValue = 4
    }

    static let headerBytes = 4
    /// A value of at least this size lies beside the runs.
    static let largeValueBytesMin = 16 << 10

    let key: UnsafeRawBufferPointer
    /// Never empty.
    let state: UnsafeRawBufferPointer

    var isMarker: Bool { state[0] == Kind.marker.rawValue }
    var hasValue: Bool { state[0] >= Kind.value.rawValue }

    var largeValue: LargeValue? {
        guard state[0] == Kind.largeValue.rawValue, state.count > LargeValue.encodedBytes else { return nil }
        let start = state.count - LargeValue.encodedBytes
        let extent = Extent(
            file: state.word(start), position: Int(clamping: state.word(start + 8)), bytes: Int(state.half(start + 16)))
        return LargeValue(extent: extent, checksum: state.word(start + 20))
    }

    /// Bytes before compression, with the large value.
    var rawBytes: Int { Self.headerBytes + key.count + state.count + (largeValue?.extent.diskBytes ?? 0) }

    /// What the row counts for as the newest one of its key.
    var tally: Tally { isMarker ? Tally() : Tally(key: key, hasValue: hasValue, bytes: rawBytes) }

    /// Decodes the state. A large value comes out empty.
    func decoded() throws(WireError) -> RegisterState {
        var reader = ByteReader(state)
        guard let kind = Kind(rawValue: try reader.integer("kind")) else {
            throw .invalid(field: "kind of row", found: "\(state[0])", expected: "0 to 4")
        }
        if kind == .marker { return .empty }
        let ballot = try reader.ballot()
        if kind == .promise { return RegisterState(promised: ballot, accepted: nil) }
        let promised = try reader.ballot(near: ballot)
        let version = try reader.ballot(near: ballot)
        let base = try reader.bool("base") ? try reader.ballot(near: ballot) : nil
        let expiryMs = try reader.shortNumber()
        let cell = Cell(
            version: version, base: base,
            content: kind == .tombstone ? .tombstone : .value(kind == .value ? reader.rest() : []),
            expiryMs: expiryMs == 0 ? nil : expiryMs)
        return RegisterState(promised: promised, accepted: AcceptedCell(ballot: ballot, cell: cell))
    }
}

/// Where a value lies beside the runs.
struct LargeValue {
    static let encodedBytes = 28

    var extent: Extent
    /// Seeded with the key's token.
    let checksum: UInt64
}

extension RawBuffer {
    /// Appends a row's state up to its value.
    mutating func appendHead(of state: borrowing RegisterState, isLarge: Bool = false) {
        guard let accepted = state.accepted else {
            guard state.promised != .zero else { return append(Row.Kind.marker.rawValue) }
            append(Row.Kind.promise.rawValue)
            return append(state.promised)
        }
        append((isLarge ? Row.Kind.largeValue : state.hasValue ? .value : .tombstone).rawValue)
        append(accepted.ballot)
        append(state.promised, near: accepted.ballot)
        append(accepted.cell.version, near: accepted.ballot)
        append(UInt8(accepted.cell.base == nil ? 0 : 1))
        if let base = accepted.cell.base { append(base, near: accepted.ballot) }
        append(shortNumber: accepted.cell.expiryMs ?? 0)
    }

    mutating func append(_ value: LargeValue) {
        append(value.extent.file)
        append(UInt64(value.extent.position))
        append(UInt32(value.extent.bytes))
        append(value.checksum)
    }

    private mutating func append(_ ballot: Ballot) {
        append(ballot.time.rawValue)
        append(ballot.node.rawValue)
    }

    private mutating func append(_ ballot: Ballot, near other: Ballot) {
        append(shortNumber: ballot.time.rawValue ^ other.time.rawValue)
        append(shortNumber: ballot.node.rawValue ^ other.node.rawValue)
    }

    private mutating func append(shortNumber number: UInt64) {
        let zeroBytes = number.leadingZeroBitCount / 8
        append(UInt8(8 - zeroBytes))
        append(number)
        removeLast(zeroBytes)
    }
}

extension ByteReader {
    fileprivate mutating func shortNumber() throws(WireError) -> UInt64 {
        let count: UInt8 = try integer("length of a number")
        return try view("number", count: Int(count)).reversed().reduce(0) { $0 << 8 | UInt64($1) }
    }

    fileprivate mutating func ballot(near other: Ballot) throws(WireError) -> Ballot {
        let time = HybridTime(try shortNumber() ^ other.time.rawValue)
        return Ballot(time: time, node: NodeID(try shortNumber() ^ other.node.rawValue))
    }
}
