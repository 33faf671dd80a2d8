package import Wire

/// The stored form of a delayed record. Its topic, time and id are in its `TimerKey`.
package struct WaitingRecord: Hashable, Sendable {
    /// The clock that the time in its key belongs to. The number is stored as the batch's epoch, which earlier releases leave at zero
    /// and do not read.
    package enum Basis: UInt32, Sendable {
        case unknown = 0
        /// The time of day.
        case date = 1
        /// The cluster's time.
        case delay = 2
    }

    private static let version: UInt8 = 1

    package let record: Record
    /// Nil to choose it when the record is due.
    package let partition: UInt32?
    /// Whether the client chose the id; see `TimerID`.
    package let hasPointer: Bool
    package let basis: Basis

    /// The record is validated when it is encoded.
    package init(_ record: Record, partition: UInt32? = nil, hasPointer: Bool, basis: Basis = .unknown) {
        (self.record, self.partition, self.hasPointer, self.basis) = (record, partition, hasPointer, basis)
    }

    /// Whether it waits for the cluster's time. A record of an earlier release waits for the clock that is behind, so it is never early.
    package func isDelay(underLeadMs leadMs: Int64) -> Bool { basis == .unknown ? leadMs < 0 : basis == .delay }

    /// Throws for another version and for damaged bytes.
    package init(_ bytes: [UInt8]) throws(WireError) {
        self = try ByteReader.read(bytes, version: Self.version, of: "a delayed record") { reader throws(WireError) in
            let hasPointer = try reader.bool("pointer")
            let partition: UInt32? = try reader.bool("partition") ? reader.integer("partition") : nil
            let batch = try RecordBatch(from: &reader)
            return WaitingRecord(
                try batch.onlyRecord(), partition: partition, hasPointer: hasPointer,
                basis: Basis(rawValue: batch.epoch) ?? .unknown)
        }
    }

    /// Throws for a record that no topic would accept.
    package func encoded() throws(WireError) -> [UInt8] {
        var writer = ByteWriter()
        writer.integer(Self.version)
        writer.bool(hasPointer)
        writer.optional(partition) { $0.integer($1) }
        var batch = try RecordBatch(records: [record])
        batch.epoch = basis.rawValue
        batch.encode(into: &writer)
        return writer.bytes
    }
}

extension RecordBatch {
    func onlyRecord() throws(WireError) -> Record {
        let records = try records()
        guard records.count == 1 else { throw .invalid(field: "records", found: "\(records.count)", expected: "1") }
        return records[0]
    }
}
