package import Wire

/// Records that must be copied out of their topic, because a delay could outlast its retention.
package struct QueueCopy: Hashable, Sendable {
    package var offsets: Range<Offset>
    /// Names the copies that they have so far; 0 for none.
    package var previousExpiryMs: UInt64
    /// Names the new copies.
    package var expiryMs: UInt64
    /// Whether the chore found a record gone. Its nack is then stale, since the worker has the last copy.
    package var isIncomplete = false
    /// The index of its delivery in the nack that asked for it.
    var place: Int?

    /// The stored form of a copy. It is shorter than the record is in a batch, so every record fits into a value.
    package static func encode(_ record: Record) -> [UInt8] {
        var writer = ByteWriter()
        writer.integer(UInt8(1))
        writer.integer(record.timestampMs)
        writer.optional(record.key) { $0.blob($1) }
        writer.integer(UInt16(record.headers.count))
        for header in record.headers {
            writer.text(header.name)
            writer.blob(header.value)
        }
        writer.raw(record.value)
        return writer.bytes
    }

    /// Reads the stored form; throws for another version and for damaged bytes.
    package static func decode(_ bytes: [UInt8]) throws(WireError) -> Record {
        try ByteReader.read(bytes, version: 1, of: "the copy of a record") { reader throws(WireError) in
            var record = Record(key: nil, value: [], timestampMs: try reader.integer("timestamp"))
            if try reader.bool("key") { record.key = try reader.blob("key", max: bytes.count) }
            for _ in 0..<(try reader.integer("headers", as: UInt16.self)) {
                let name = try reader.text("header", max: bytes.count)
                record.headers.append(.init(name: name, value: try reader.blob("header", max: bytes.count)))
            }
            record.value = reader.rest()
            return record
        }
    }
}

extension QueueState {
    /// Lets the entries that begin within the copied offsets refer to their copies.
    mutating func markCopied(_ copy: QueueCopy) {
        var index = window.partitionPoint { $0.offset >= copy.offsets.lowerBound }
        while index < window.count, copy.offsets.contains(window[index].offset) {
            defer { index += 1 }
            // After a redrive the entry has another copy, which may be its only one.
            guard window[index].copyExpiryMs == copy.previousExpiryMs else { continue }
            var rest = window[index]
            window[index].count = rest.dropRecords(before: copy.offsets.upperBound)
            window[index].copyExpiryMs = copy.expiryMs
            if rest.count > 0 { window.insert(rest, at: index + 1) }
            if index > 0, window[index - 1].isContinued(by: window[index]) {
                let count = window.remove(at: index).count
                index -= 1
                window[index].count += count
            }
        }
    }
}

extension QueueState.Entry {
    /// Whether its records have copies. They last until the message is settled, whatever expiry names them.
    func hasCopy(atMs nowMs: UInt64) -> Bool { copyExpiryMs > (RecoveryMutation.copyExpiresUnsettled.isOn ? nowMs : 0) }
}

extension QueueState {
    /// Whether an unsettled message may need a copy of this record. `loaded` must have all shelves.
    package func needsCopy(of offset: Offset, in loaded: QueueShelves) -> Bool {
        let index = firstEntry(endingAfter: offset)
        return index < window.count && window[index].offset <= offset || loaded.holds(offset, in: self)
    }
}
