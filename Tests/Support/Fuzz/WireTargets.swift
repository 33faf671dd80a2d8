import Membership
import Wire
import WireProbe

/// Fuzz targets for the binary formats.
enum WireTargets {
    /// The input is a frame. It is also tried with a correct length and checksum, which mutation alone never produces.
    static func frames(_ bytes: [UInt8]) {
        decodeFrame(bytes)
        guard bytes.count >= FrameHeader.size else { return }
        var writer = ByteWriter()
        writer.integer(UInt32(bytes.count - 4))
        writer.integer(UInt32(truncatingIfNeeded: XXH64.hash(Array(bytes[8...]))))
        writer.raw(bytes[8...])
        decodeFrame(writer.bytes)
    }

    /// The input is a message type in two bytes and a body. The body is also tried as each value that messages carry as bytes.
    static func messages(_ bytes: [UInt8]) {
        guard bytes.count >= 2 else { return }
        let body = Array(bytes[2...])
        if let gossip = try? MembershipMessage(body) {
            check((try? MembershipMessage(gossip.encoded())) == gossip, "gossip survives a round trip")
        }
        if let lease = try? Lease(body) {
            check((try? Lease(lease.encoded)) == lease, "a lease survives a round trip")
        }
        if let group = try? GroupRegister(body) {
            check((try? GroupRegister(group.encoded)) == group, "a group's register survives a round trip")
        }
        guard let type = MessageType(rawValue: UInt16(bytes[0]) | UInt16(bytes[1]) << 8),
            let message = body.withUnsafeBytes({ try? Message(type, body: $0) })
        else { return }
        let again = message.encodedBody.withUnsafeBytes { try? Message(type, body: $0) }
        check(again == message, "a message survives a round trip")
    }

    /// The input is a record batch. The three ways to read its records must agree.
    static func batches(_ bytes: [UInt8]) {
        let decoded: RecordBatch? = bytes.withUnsafeBytes {
            var reader = ByteReader($0)
            return try? RecordBatch(from: &reader)
        }
        guard let batch = decoded else { return }
        var writer = ByteWriter()
        batch.encode(into: &writer)
        check(bytes.starts(with: writer.bytes), "a batch is encoded as it was read")
        check(batch.endOffset > batch.baseOffset, "a batch covers an offset")
        let entries = try? batch.entries()
        check(((try? batch.validate()) != nil) == (entries != nil), "validation accepts exactly the readable batches")
        check((try? batch.outlines())?.map(\.offset) == entries?.map(\.offset), "outlines have the records' offsets")
        guard let entries else { return }
        let isKept = { (entry: RecordBatch.Entry) in entry.offset.isMultiple(of: 2) }
        let compacted = try? batch.compacted(keeping: isKept).entries()
        check(compacted == entries.filter(isKept), "compaction keeps the chosen records at their offsets")
    }

    /// The input is a file for `stormo wire decode`. It arrives in two pieces, as from a pipe.
    static func captures(_ bytes: [UInt8]) {
        var capture = Capture()
        let middle = bytes.count / 2
        guard let first = try? capture.feed(Array(bytes[..<middle])),
            let second = try? capture.feed(Array(bytes[middle...]))
        else { return }
        for case .frame(let frame) in first + second + capture.finish() {
            check(frame.bytes.count <= bytes.count, "a frame consists of captured bytes")
            _ = frame.bytes.withUnsafeBytes { FrameInspector().decode($0) }
        }
    }

    private static func decodeFrame(_ bytes: [UInt8]) {
        _ = bytes.withUnsafeBytes { FrameInspector().decode($0) }
        guard case .frame(let frame, let consumed)? = bytes.withUnsafeBytes({ try? FrameDecoder.next($0) }) else {
            return
        }
        check((FrameHeader.size...bytes.count).contains(consumed), "a frame ends within the input")
        let header = frame.header
        var encoder = FrameEncoder(capacity: consumed)
        encoder.append(
            frame.message, requestID: header.requestID, time: header.time, epoch: header.epoch, trace: header.trace)
        guard case .frame(let again, _)? = encoder.output.bytes.withUnsafeBytes({ try? FrameDecoder.next($0) }) else {
            return check(false, "an encoded frame can be decoded")
        }
        check(again.message == frame.message && again.header.trace == header.trace, "a frame survives a round trip")
    }
}
