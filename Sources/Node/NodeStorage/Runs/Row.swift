import Wire

/// A key and its encoded state, in place in a block. The numbers never change their meaning.
///
///     row      bytes of the key 2, bytes of the state 2, key, state
///     state    kind 1, then by kind:
///       marker       nothing
///       promise      ballot 16
///       others       accepted ballot 16, promise, version, flags 1, [base], [intent 25], expiry, and then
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
    /// Of a state up to its value.
    static let headBytesMax = 81 + Intent.encodedBytes
    fileprivate static let hasBaseFlag: UInt8 = 1
    fileprivate static let hasIntentFlag: UInt8 = 2
    /// A value of at least this size lies beside the runs.
    static let largeValueBytesMin = 16 << 10

    let key: UnsafeRawBufferPointer
    /// Never empty.
    let state: UnsafeRawBufferPointer

    /// See `Key.isLocal`.
    var isLocal: Bool { key.count >= 2 && key[0] == 0 && key[1] == 0 }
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

    /// The higher of the promised and the accepted ballot.
    func highestBallot() throws(WireError) -> Ballot {
        if isMarker { return .zero }
        var reader = ByteReader(.init(rebasing: state[1...]))
        let ballot = try reader.ballot()
        return state[0] == Kind.promise.rawValue ? ballot : max(ballot, try reader.ballot(near: ballot))
    }

    /// The time after which `RegisterState.isDead(beforeMs:)` holds: 0 for a marker, and the maximum for a row that cannot be read.
    var aliveUntilMs: UInt64 {
        if isMarker { return 0 }
        guard (Kind.tombstone.rawValue...Kind.largeValue.rawValue).contains(state[0]) else { return .max }
        var place = 17
        func skipNumbers(_ count: Int) {
            for _ in 0..<count where place < state.count { place += 1 + Int(state[place]) }
        }
        func number(at start: Int) -> UInt64 {
            // The word that ends with the number lies within the state, because a ballot precedes it.
            let count = Int(min(8, state[start]))
            return count == 0 ? 0 : state.word(start + count - 7) &>> UInt64(64 - 8 * count)
        }
        let promise = place
        skipNumbers(4)
        guard place < state.count, case let flags = state[place], flags <= Self.hasBaseFlag else { return .max }
        place += 1
        if flags == Self.hasBaseFlag { skipNumbers(2) }
        guard place < state.count, place + Int(state[place]) < state.count else { return .max }
        let (accepted, expiryMs) = (state.word(1), number(at: place))
        let touchedMs = HybridTime(max(accepted, accepted ^ number(at: promise))).milliseconds
        return !hasValue ? touchedMs : expiryMs == 0 ? .max : max(touchedMs, expiryMs)
    }

    /// Decodes the state. A large value comes out empty.
    func decoded() throws(WireError) -> RegisterState {
        var reader = ByteReader(state)
        guard let kind = Kind(rawValue: try reader.view("kind", count: 1)[0]) else {
            throw .invalid(field: "kind of row", found: "\(state[0])", expected: "0 to 4")
        }
        if kind == .marker { return .empty }
        let ballot = try reader.ballot()
        if kind == .promise { return RegisterState(promised: ballot, accepted: nil) }
        let promised = try reader.ballot(near: ballot)
        let version = try reader.ballot(near: ballot)
        let flags = try reader.view("flags", count: 1)[0]
        guard flags <= 3 else { throw .invalid(field: "flags of a row", found: "\(flags)", expected: "0 to 3") }
        let base = flags & Self.hasBaseFlag != 0 ? try reader.ballot(near: ballot) : nil
        let intent = flags & Self.hasIntentFlag != 0 ? try Intent(from: &reader) : nil
        let expiryMs = try reader.shortNumber()
        var cell = Cell(
            version: version, base: base,
            content: kind == .tombstone ? .tombstone : .value(kind == .value ? reader.rest() : []),
            expiryMs: expiryMs == 0 ? nil : expiryMs)
        cell.intent = intent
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

extension ByteCursor {
    /// Writes a row's state up to its value.
    mutating func rowHead(of state: borrowing RegisterState) {
        guard let accepted = state.accepted else {
            guard state.promised != .zero else { return integer(Row.Kind.marker.rawValue) }
            integer(Row.Kind.promise.rawValue)
            return ballot(state.promised)
        }
        integer((state.hasValue ? Row.Kind.value : .tombstone).rawValue)
        ballot(accepted.ballot)
        ballot(state.promised, near: accepted.ballot)
        ballot(accepted.cell.version, near: accepted.ballot)
        integer(
            (accepted.cell.base == nil ? 0 : Row.hasBaseFlag) | (accepted.cell.intent == nil ? 0 : Row.hasIntentFlag))
        if let base = accepted.cell.base { ballot(base, near: accepted.ballot) }
        if let held = accepted.cell.intent { intent(held) }
        shortNumber(accepted.cell.expiryMs ?? 0)
    }

    private mutating func ballot(_ ballot: Ballot, near other: Ballot) {
        shortNumber(ballot.time.rawValue ^ other.time.rawValue)
        shortNumber(ballot.node.rawValue ^ other.node.rawValue)
    }

    private mutating func shortNumber(_ number: UInt64) {
        let count = 8 - number.leadingZeroBitCount / 8
        integer(UInt8(count))
        integer(number, lowBytes: count)
    }
}

extension RawBuffer {
    mutating func append(_ value: LargeValue) {
        append(value.extent.file)
        append(UInt64(value.extent.position))
        append(UInt32(value.extent.bytes))
        append(value.checksum)
    }
}

extension ByteReader {
    fileprivate mutating func shortNumber() throws(WireError) -> UInt64 {
        let count = try view("length of a number", count: 1)[0]
        if count == 0 { return 0 }
        return try view("number", count: Int(count)).reversed().reduce(0) { $0 << 8 | UInt64($1) }
    }

    fileprivate mutating func ballot(near other: Ballot) throws(WireError) -> Ballot {
        let time = HybridTime(try shortNumber() ^ other.time.rawValue)
        return Ballot(time: time, node: NodeID(try shortNumber() ^ other.node.rawValue))
    }
}
