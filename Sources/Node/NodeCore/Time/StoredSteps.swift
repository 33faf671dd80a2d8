package import Wire

/// The stored form of `TimeSteps`. Version 1 has only the length of the outages that were on probation, and version 2 the whole list.
package enum StoredSteps {
    /// Returns no steps for an absent fact, and for one of an unknown version. The outage of version 1 ends at `floorMs`, the time that
    /// the node had reached, and its probation of `waitMs` begins again.
    package static func decode(_ bytes: [UInt8]?, floorMs: UInt64, waitMs: UInt64) -> TimeSteps {
        guard let bytes, let version = bytes.first, (1...2).contains(version) else { return TimeSteps() }
        let found = try? ByteReader.read(bytes, version: version, of: "the steps") { reader throws(WireError) in
            guard version == 1 else { return try TimeSteps(from: &reader) }
            var steps = TimeSteps()
            let lengthMs = try reader.integer("length", as: UInt64.self)
            steps.add(fromMs: floorMs - min(floorMs, lengthMs), toMs: floorMs, waitMs: waitMs, errorMs: 0)
            return steps
        }
        return found ?? TimeSteps()
    }

    /// Returns version 2 of the stored form.
    package static func encode(_ steps: TimeSteps) -> [UInt8] {
        var writer = ByteWriter()
        writer.integer(UInt8(2))
        steps.encode(into: &writer)
        return writer.bytes
    }
}
