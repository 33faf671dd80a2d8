package import Wire

/// The stored form of a delayed record. Its topic, time and id are in its `TimerKey`.
package struct WaitingRecord: Hashable, Sendable {
    private static let version: UInt8 = 1

    package let record: Record
    /// Nil to choose it when the record is due.
    package let partition: UInt32?
    /// Whether the client chose the id; see `TimerID`.
    package let hasPointer: Bool

    /// The record is validated when it is encoded.
    package init(_ record: Record, partition: UInt32? = nil, hasPointer: Bool) {
        (self.record, self.partition, self.hasPointer) = (record, partition, hasPointer)
    }

    /// Throws for another version and for damaged bytes.
    package init(_ bytes: [UInt8]) throws(WireError) {
        self = try ByteReader.read(bytes, version: Self.version, of: "a delayed record") { reader throws(WireError) in
            let hasPointer = try reader.bool("pointer")
            let partition: UInt32? = try reader.bool("partition") ? reader.integer("partition") : nil
            return WaitingRecord(try reader.batchOfOne(), partition: partition, hasPointer: hasPointer)
        }
    }

    /// Throws for a record that no topic would accept.
    package func encoded() throws(WireError) -> [UInt8] {
        var writer = ByteWriter()
        writer.integer(Self.version)
        writer.bool(hasPointer)
        writer.optional(partition) { $0.integer($1) }
        try RecordBatch(records: [record]).encode(into: &writer)
        return writer.bytes
    }
}

extension ByteReader {
    mutating func batchOfOne() throws(WireError) -> Record {
        let records = try RecordBatch(from: &self).records()
        guard records.count == 1 else { throw .invalid(field: "records", found: "\(records.count)", expected: "1") }
        return records[0]
    }
}
