import Wire

/// The stored form of `RecordAges.doubtedMs`, so that a second boot with the same wrong clocks deletes nothing either. Version 1 is that
/// number.
package enum DoubtedOutage {
    /// Zero for an absent fact, and for one of an unknown version.
    package static func decode(_ bytes: [UInt8]?) -> UInt64 {
        guard let bytes else { return 0 }
        let found = try? ByteReader.read(bytes, version: 1, of: "an outage") { reader throws(WireError) in
            try reader.integer("length", as: UInt64.self)
        }
        return found ?? 0
    }

    /// A length of zero records that the probation has ended.
    package static func encode(_ lengthMs: UInt64) -> [UInt8] {
        var writer = ByteWriter()
        writer.integer(UInt8(1))
        writer.integer(lengthMs)
        return writer.bytes
    }
}
