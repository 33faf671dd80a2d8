// The protocol's own types in its encodings, shared by all messages.

extension ByteWriter {
    /// Appends a ballot: time, then node.
    public mutating func ballot(_ value: Ballot) {
        fields(bytesMax: 16) { $0.ballot(value) }
    }

    /// Appends a key behind its length.
    public mutating func key(_ value: Key) { keyPrefix(value.bytes) }

    /// Appends the start of a key, which may be empty, after its 16-bit length.
    mutating func keyPrefix(_ value: [UInt8]) {
        integer(UInt16(value.count))
        raw(value)
    }

    /// Appends a cell.
    public mutating func cell(_ value: Cell) {
        fields(bytesMax: ByteCursor.cellHeadBytesMax) { $0.head(of: value) }
        if case .value(let bytes) = value.content { raw(bytes) }
    }

    /// Appends an accepted cell: ballot, then cell.
    package mutating func accepted(_ value: AcceptedCell) {
        ballot(value.ballot)
        cell(value.cell)
    }
}

extension ByteReader {
    /// An integer of at least `min`, and at most `max`.
    mutating func integer<T: FixedWidthInteger>(_ field: StaticString, min: T, max: T = .max) throws(WireError) -> T {
        let value: T = try integer(field)
        guard value >= min, value <= max else {
            let expected = max == .max ? "at least \(min)" : "\(min) to \(max)"
            throw .invalid(field: "\(field)", found: "\(value)", expected: expected)
        }
        return value
    }

    /// A size or a count that has only a limit.
    mutating func integer(_ field: StaticString, max: UInt32) throws(WireError) -> UInt32 {
        let value: UInt32 = try integer(field)
        guard value <= max else { throw .overLimit(field: "\(field)", found: Int(value), max: Int(max)) }
        return value
    }

    /// An integer for which 0 stands for none.
    mutating func nonzeroInteger(_ field: StaticString) throws(WireError) -> UInt64? {
        let value: UInt64 = try integer(field)
        return value == 0 ? nil : value
    }

    /// A value of an enumeration by its number.
    public mutating func raw<T: RawRepresentable>(_ field: StaticString, _ type: T.Type) throws(WireError) -> T
    where T.RawValue: FixedWidthInteger {
        let number: T.RawValue = try integer(field)
        guard let value = T(rawValue: number) else {
            throw .invalid(field: "\(field)", found: "\(number)", expected: "a number that this version knows")
        }
        return value
    }

    /// A ballot.
    public mutating func ballot(_ field: StaticString = "ballot") throws(WireError) -> Ballot {
        let time = HybridTime(try integer(field))
        return Ballot(time: time, node: NodeID(try integer(field)))
    }

    /// A key of 1 to 512 bytes.
    public mutating func key(_ field: StaticString = "key") throws(WireError) -> Key {
        try Key(try keyPrefix(field)).validated()
    }

    /// The start of a key: 0 to 512 bytes.
    mutating func keyPrefix(_ field: StaticString) throws(WireError) -> [UInt8] {
        let count = Int(try integer(field, as: UInt16.self))
        guard count <= WireLimits.keyBytesMax else {
            throw .overLimit(field: "\(field)", found: count, max: WireLimits.keyBytesMax)
        }
        return try raw(field, count: count)
    }

    /// A cell.
    public mutating func cell() throws(WireError) -> Cell {
        let version = try ballot("version")
        let base = try optional("base") { reader throws(WireError) in try reader.ballot("base") }
        let expiryMs = try nonzeroInteger("expiry")
        let kind: UInt8 = try integer("content")
        guard kind <= 3 else { throw .invalid(field: "content", found: "\(kind)", expected: "0 to 3") }
        var cell = Cell(version: version, base: base, content: .tombstone, expiryMs: expiryMs)
        if kind & 2 != 0 { cell.intent = try Intent(from: &self) }
        if kind & 1 != 0 { cell.content = .value(try blob("value", max: WireLimits.valueBytesMax)) }
        return cell
    }

    /// An accepted cell.
    package mutating func accepted() throws(WireError) -> AcceptedCell {
        let ballot = try ballot("accepted ballot")
        return AcceptedCell(ballot: ballot, cell: try cell())
    }
}
