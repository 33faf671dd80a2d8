package import FoundationEssentials

/// Hundreds of numbers that are one text in JSON, base64 of their bytes (IEEE 754, little-endian as every host that Swift runs on): exact
/// to the last bit, and read and written in a fraction of the time that as many JSON numbers take.
package struct PackedNumbers<Number: BinaryFloatingPoint & BitwiseCopyable & Sendable>: Equatable, Sendable {
    /// The numbers. Those that were read may be infinite or no numbers.
    package let values: [Number]

    /// Their bytes.
    @inlinable package var bytes: Data { values.withUnsafeBytes { Data($0) } }

    /// Packs numbers.
    package init(_ values: [Number]) { self.values = values }
}

// Inlinable, since generic code that is not made for one kind of number takes as long as JSON.
extension PackedNumbers: Codable {
    /// Writes the text.
    @inlinable
    package func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(bytes)
    }

    /// Reads the text; one that is not of whole numbers is refused.
    @inlinable
    package init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        let data = try container.decode(Data.self)
        let size = MemoryLayout<Number>.size
        guard data.count.isMultiple(of: size) else {
            throw DecodingError.dataCorruptedError(
                in: container, debugDescription: "\(data.count) bytes, which are no whole numbers of \(size)")
        }
        self.init(
            [Number](unsafeUninitializedCapacity: data.count / size) { numbers, count in
                count = data.copyBytes(to: numbers) / size
            })
    }
}
