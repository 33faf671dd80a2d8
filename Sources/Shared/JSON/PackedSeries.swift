import FoundationEssentials

/// Series of measured numbers as one short text in JSON, exact to the last bit.
///
/// Measurements have few decimal digits and change little from one to the next. So a series is written as the differences of its values in
/// units of its last digit, as zigzag varints (as in Protocol Buffers): one to three bytes each, where ``PackedNumbers`` takes eight. A series
/// that is not of that kind is written as it is.
package struct PackedSeries: Sendable {
    /// The series, all of one length. NaN stands for what is absent; those that were read may be infinite.
    package let series: [[Double]]

    /// Packs series of one length.
    package init(_ series: [[Double]]) { self.series = series }

    /// Units in a whole, by decimal places.
    private static let scales: [Double] = [1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9]
    /// In place of the decimal places: each value is its eight bytes, little-endian.
    private static let unscaled: UInt8 = 0xFF
    /// In place of a difference, all of which are written one higher.
    private static let absent: UInt64 = 0

    /// The length, then of each series its decimal places and its values.
    var bytes: [UInt8] {
        var bytes: [UInt8] = []
        Self.append(varint: UInt64(series.first?.count ?? 0), to: &bytes)
        for values in series { Self.append(values, to: &bytes) }
        return bytes
    }

    /// Reads ``bytes``; nil for anything else.
    init?(bytes: [UInt8]) {
        var rest = bytes[...]
        guard let count = Self.varint(&rest), count <= rest.count else { return nil }
        var series: [[Double]] = []
        while let places = rest.popFirst() {
            guard let values = Self.values(Int(count), places: places, &rest) else { return nil }
            series.append(values)
        }
        self.series = series
    }

    /// A value as a whole number of units; nil when that would not give it back.
    private static func units(of value: Double, scale: Double) -> Int64? {
        guard let units = Int64(exactly: (value * scale).rounded()), units.magnitude < 1 << 53 else { return nil }
        return (Double(units) / scale).bitPattern == value.bitPattern ? units : nil
    }

    private static func append(_ values: [Double], to bytes: inout [UInt8]) {
        let places = scales.firstIndex { scale in values.allSatisfy { $0.isNaN || units(of: $0, scale: scale) != nil } }
        guard let places else {
            bytes.append(unscaled)
            return values.withUnsafeBytes { bytes.append(contentsOf: $0) }
        }
        bytes.append(UInt8(places))
        var previous: Int64 = 0
        for value in values {
            guard let units = units(of: value, scale: scales[places]) else {
                append(varint: absent, to: &bytes)
                continue
            }
            let difference = units - previous
            append(varint: UInt64(bitPattern: difference << 1 ^ difference >> 63) + 1, to: &bytes)
            previous = units
        }
    }

    private static func values(_ count: Int, places: UInt8, _ rest: inout ArraySlice<UInt8>) -> [Double]? {
        if places == unscaled {
            guard rest.count >= 8 * count else { return nil }
            defer { rest = rest.dropFirst(8 * count) }
            return rest.withUnsafeBytes { raw in
                (0..<count).map { raw.loadUnaligned(fromByteOffset: 8 * $0, as: Double.self) }
            }
        }
        guard places < scales.count else { return nil }
        var values: [Double] = []
        values.reserveCapacity(count)
        var units: Int64 = 0
        for _ in 0..<count {
            guard let word = varint(&rest) else { return nil }
            guard word != absent else {
                values.append(.nan)
                continue
            }
            units &+= Int64((word - 1) >> 1) ^ -Int64((word - 1) & 1)
            values.append(Double(units) / scales[Int(places)])
        }
        return values
    }

    private static func append(varint: UInt64, to bytes: inout [UInt8]) {
        var rest = varint
        while rest >= 0x80 {
            bytes.append(UInt8(rest & 0x7F) | 0x80)
            rest >>= 7
        }
        bytes.append(UInt8(rest))
    }

    private static func varint(_ rest: inout ArraySlice<UInt8>) -> UInt64? {
        var value: UInt64 = 0
        for shift in stride(from: 0, to: 63, by: 7) {
            guard let byte = rest.popFirst() else { return nil }
            value |= UInt64(byte & 0x7F) << shift
            if byte < 0x80 { return value }
        }
        return nil
    }
}

extension PackedSeries: Codable {
    /// Writes the text.
    package func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(Data(bytes))
    }

    /// Reads the text; throws `DecodingError` for one that is cut short or of something else.
    package init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        guard let read = PackedSeries(bytes: Array(try container.decode(Data.self))) else {
            throw DecodingError.dataCorruptedError(in: container, debugDescription: "expected packed series of numbers")
        }
        self = read
    }
}
