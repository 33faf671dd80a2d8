import Wire

/// Reads fields by the protocol's table, and keeps where each of them stands. What was read before an error stays.
struct FieldDecoder {
    private(set) var fields: [DecodedField] = []
    private let table: ProtocolTable

    init(_ table: ProtocolTable) { self.table = table }

    /// Adds a field that was read by other means.
    mutating func add(
        _ name: String, path: String, depth: Int = 0, _ source: DecodedField.Source, offset: Int, count: Int,
        _ value: DecodedField.Value, note: String = ""
    ) {
        fields.append(
            DecodedField(
                name: name, path: path, depth: depth, source: source, offset: offset, count: count, value: value,
                note: note))
    }

    /// Reads a whole message. `base` is the offset of its first byte in `source`.
    mutating func message(
        _ layout: ProtocolTable.MessageLayout, _ bytes: UnsafeRawBufferPointer, _ source: DecodedField.Source, base: Int
    ) throws(WireError) {
        var reader = ByteReader(bytes)
        try structure(layout.body, &reader, Place(source: source, base: base, depth: 0))
        try reader.end(of: layout.name)
    }

    /// Where a reader stands.
    private struct Place {
        var source: DecodedField.Source
        var base: Int
        var depth: Int

        var deeper: Place { Place(source: source, base: base, depth: depth + 1) }
    }

    private mutating func structure(_ structure: Structure, _ reader: inout ByteReader, _ place: Place)
        throws(WireError)
    {
        // Numbers that later fields depend on.
        var numbers: [UInt64] = []
        for layout in structure.fields {
            numbers.append(try field(layout, &reader, place, numbers))
        }
    }

    private mutating func add(
        _ layout: FieldLayout, _ place: Place, at offset: Int, _ count: Int, _ value: DecodedField.Value,
        note: String = ""
    ) {
        fields.append(
            DecodedField(
                name: layout.name, path: layout.path, depth: place.depth, source: place.source,
                offset: place.base + offset, count: count, value: value, note: note))
    }

    /// Reads a field with its list or its presence. Returns its number, when it is one.
    private mutating func field(
        _ layout: FieldLayout, _ reader: inout ByteReader, _ place: Place, _ siblings: [UInt64]
    ) throws(WireError) -> UInt64 {
        let start = reader.offset
        if let max = layout.listMax {
            let count = try reader.number(width: 4, layout.name)
            guard count <= max else { throw .overLimit(field: layout.name, found: Int(count), max: max) }
            add(layout, place, at: start, 4, .list(Int(count)))
            var last: UInt64?
            for _ in 0..<count {
                let value = try self.value(layout, &reader, place.deeper, siblings)
                if layout.isAscending, let last, last >= value {
                    throw .invalid(field: layout.name, found: "\(value) behind \(last)", expected: "ascending order")
                }
                last = value
            }
            return 0
        }
        if layout.isOptional {
            let byte = try reader.number(width: 1, layout.name)
            guard byte <= 1 else { throw .invalid(field: layout.name, found: "\(byte)", expected: "0 or 1") }
            guard byte == 1 else {
                add(layout, place, at: start, 1, .absent)
                return 0
            }
        }
        return try value(layout, &reader, place, siblings)
    }

    private mutating func value(
        _ layout: FieldLayout, _ reader: inout ByteReader, _ place: Place, _ siblings: [UInt64]
    ) throws(WireError) -> UInt64 {
        let start = reader.offset
        switch layout.kind {
        case .integer(let width, let min, let max, let takesZero, let names):
            let number = try reader.number(width: width, layout.name)
            add(layout, place, at: start, width, .number(number), note: FieldNotes.note(on: number, layout))
            guard names.isEmpty || names[number] != nil else {
                throw .invalid(field: layout.name, found: "\(number)", expected: "a number that this version knows")
            }
            guard (min...max).contains(number) || takesZero && number == 0 else {
                throw .invalid(field: layout.name, found: "\(number)", expected: "\(min) to \(max)")
            }
            return number
        case .bool:
            let byte = try reader.number(width: 1, layout.name)
            guard byte <= 1 else { throw .invalid(field: layout.name, found: "\(byte)", expected: "0 or 1") }
            add(layout, place, at: start, 1, .bool(byte == 1))
            return byte
        case .text(let max):
            let count = Int(try reader.number(width: 2, layout.name))
            guard count <= max else { throw .overLimit(field: layout.name, found: count, max: max) }
            guard let text = String(validating: try reader.view(count, layout.name), as: UTF8.self) else {
                throw .invalid(field: layout.name, found: "bytes that are not UTF-8", expected: "UTF-8 text")
            }
            add(layout, place, at: start + 2, count, .text(text))
        case .bytes(let lengthWidth, let min, let max, let content):
            try bytes(layout, lengthWidth: lengthWidth, min...max, content, &reader, place)
        case .structure(let structure):
            add(layout, place, at: start, 0, .structure)
            try self.structure(structure, &reader, place.deeper)
        case .choice(let choice, let by):
            let number = if let by { siblings[by] } else { try reader.number(width: 1, layout.name) }
            guard let found = choice.cases.first(where: { $0.number == number }) else {
                throw .invalid(field: layout.name, found: "\(number)", expected: "a number that this version knows")
            }
            add(layout, place, at: start, by == nil ? 1 : 0, .choice(found.name))
            try structure(found.body, &reader, place.deeper)
        }
        return 0
    }

    private mutating func bytes(
        _ layout: FieldLayout, lengthWidth: Int, _ range: ClosedRange<Int>, _ content: FieldLayout.Content?,
        _ reader: inout ByteReader, _ place: Place
    ) throws(WireError) {
        var count = range.lowerBound
        if lengthWidth > 0 {
            count = Int(try reader.number(width: lengthWidth, layout.name))
        } else if range.lowerBound != range.upperBound {
            count = reader.remaining
        }
        guard count <= range.upperBound else {
            throw .overLimit(field: layout.name, found: count, max: range.upperBound)
        }
        guard count >= range.lowerBound else {
            throw .invalid(field: layout.name, found: "\(count) bytes", expected: "at least \(range.lowerBound)")
        }
        let start = reader.offset
        let view = try reader.view(count, layout.name)
        if content == .membershipMessage {
            var inner = ByteReader(view)
            add(layout, place, at: start, 0, .structure)
            try structure(
                table.membership, &inner, Place(source: place.source, base: place.base + start, depth: place.depth + 1))
            return try inner.end(of: "the membership message")
        }
        add(layout, place, at: start, count, .bytes(Array(view)))
        if content == .records { try records(view, base: place.base + start, place) }
    }

    // MARK: Records

    /// Reads the records of the batch whose other fields were read just now.
    private mutating func records(_ payload: UnsafeRawBufferPointer, base: Int, _ place: Place) throws(WireError) {
        func number(_ name: String) -> Int {
            guard case .number(let value)? = fields.last(where: { $0.name == name })?.value else { return 0 }
            return Int(truncatingIfNeeded: value)
        }
        let codec = number("codec")
        let isSparse = codec & 2 != 0
        guard codec & 1 != 0 else {
            return try records(payload, isSparse, Place(source: place.source, base: base, depth: place.depth + 1))
        }
        let raw = try LZ4Block.decompress(payload, rawCount: number("raw_count"))
        let inner = Place(source: .records, base: 0, depth: place.depth + 1)
        let failure: WireError? = raw.withUnsafeBytes { bytes in
            do throws(WireError) { try records(bytes, isSparse, inner) } catch { return error }
            return nil
        }
        if let failure { throw failure }
    }

    private mutating func records(
        _ bytes: UnsafeRawBufferPointer, _ isSparse: Bool, _ place: Place
    ) throws(WireError) {
        var reader = ByteReader(bytes)
        while reader.remaining > 0 {
            add(
                "record", path: "", depth: place.depth, place.source, offset: place.base + reader.offset, count: 0,
                .structure)
            let inner = place.deeper
            if isSparse { try number("place", width: 4, &reader, inner) }
            try number("timestamp_ms", width: 8, &reader, inner, .clock)
            let key = try reader.number(width: 4, "key")
            // All ones: no key, which is not the same as an empty one.
            if key != UInt32.max { try blob("key", Int(key), &reader, inner) }
            try blob("value", Int(try reader.number(width: 4, "value")), &reader, inner)
            let headers = try reader.number(width: 2, "headers")
            guard headers <= WireLimits.storedHeadersMax else {
                throw .overLimit(field: "headers", found: Int(headers), max: WireLimits.storedHeadersMax)
            }
            for _ in 0..<headers { try structure(table.recordHeader, &reader, inner) }
        }
    }

    private mutating func number(
        _ name: String, width: Int, _ reader: inout ByteReader, _ place: Place, _ shown: FieldLayout.Shown? = nil
    ) throws(WireError) {
        let start = reader.offset
        let value = try reader.number(width: width, name)
        add(
            name, path: "stormo.record." + name, depth: place.depth, place.source, offset: place.base + start,
            count: width, .number(value), note: FieldNotes.note(on: value, shown))
    }

    private mutating func blob(_ name: String, _ count: Int, _ reader: inout ByteReader, _ place: Place)
        throws(WireError)
    {
        let start = reader.offset
        let bytes = Array(try reader.view(count, name))
        add(
            name, path: "stormo.record." + name, depth: place.depth, place.source, offset: place.base + start,
            count: count, .bytes(bytes))
    }
}

extension ByteReader {
    /// An integer of 1, 2, 4 or 8 bytes.
    fileprivate mutating func number(width: Int, _ field: String) throws(WireError) -> UInt64 {
        guard remaining >= width else { throw .truncated(field: field, needed: width, available: remaining) }
        return switch width {
        case 1: UInt64(try integer("number", as: UInt8.self))
        case 2: UInt64(try integer("number", as: UInt16.self))
        case 4: UInt64(try integer("number", as: UInt32.self))
        default: try integer("number", as: UInt64.self)
        }
    }

    /// `count` bytes in place.
    fileprivate mutating func view(_ count: Int, _ field: String) throws(WireError) -> UnsafeRawBufferPointer {
        guard remaining >= count else { throw .truncated(field: field, needed: count, available: remaining) }
        return try view("bytes", count: count)
    }
}
