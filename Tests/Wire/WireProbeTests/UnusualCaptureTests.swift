import Testing
import Wire

@testable import WireProbe

/// Captures with encrypted traffic, unusual clocks and damaged headers.
struct UnusualCaptureTests {
    private static let tlsRecord: [UInt8] = [23, 3, 3, 0, 60] + [UInt8](repeating: 0xAB, count: 60)

    private static var frame: [UInt8] {
        var encoder = FrameEncoder()
        encoder.append(.readAnswer(ReadAnswer(cell: nil)), requestID: RequestID(1), time: .zero, epoch: .none)
        return encoder.output.bytes
    }

    private func parts(_ file: [UInt8]) throws -> [Capture.Part] {
        var capture = Capture()
        return try capture.feed(file) + capture.finish()
    }

    private func notes(_ file: [UInt8]) throws -> [String] {
        try parts(file).compactMap { if case .note(let note) = $0 { note } else { nil } }
    }

    private func pcap(_ segments: [(port: Int, bytes: [UInt8])]) -> [UInt8] {
        var writer = CaptureWriter()
        return CaptureWriter.beginning
            + segments.flatMap { port, bytes in
                writer.packets(
                    bytes, count: bytes.count, from: .init("127.0.0.1:\(port)"), to: .init("127.0.0.1:7400"), timeUs: 0)
            }
    }

    private func block(_ type: UInt32, _ words: [UInt32], _ data: [UInt8] = []) -> [UInt8] {
        var block = ByteWriter()
        let padded = data + [UInt8](repeating: 0, count: -data.count & 3)
        let length = UInt32(12 + 4 * words.count + padded.count)
        for word in [type, length] + words { block.integer(word) }
        block.raw(padded)
        block.integer(length)
        return block.bytes
    }

    private var section: [UInt8] { block(0x0A0D_0D0A, [0x1A2B_3C4D, 1, .max, .max]) }

    /// An IP packet with one frame.
    private var packet: [UInt8] { Array(pcap([(1, Self.frame)]).dropFirst(24 + 16)) }

    /// The time of the only packet of a pcapng file.
    private func timeUs(ticks: UInt64, resolution: UInt8, offsetSeconds: Int64 = 0) throws -> UInt64? {
        let offset = [offsetSeconds, offsetSeconds >> 32].map { UInt32(truncatingIfNeeded: $0) }
        var file = section + block(1, [101, 0, 0x1_0009, UInt32(resolution), 0x8_000E] + offset + [0])
        let size = UInt32(packet.count)
        file += block(6, [0, UInt32(ticks >> 32), UInt32(truncatingIfNeeded: ticks), size, size], packet)
        guard case .frame(let frame)? = try parts(file).first else { return nil }
        return frame.timeUs
    }

    @Test func everyClockResolutionIsRead() throws {
        #expect(try timeUs(ticks: 1_999_999_999_999_999, resolution: 15) == 1_999_999)
        #expect(try timeUs(ticks: 10_000_000_000_000_000_000, resolution: 24) == 10)
        #expect(try timeUs(ticks: 3 << 62, resolution: 0x80 | 63) == 1_500_000)
        #expect(try timeUs(ticks: .max, resolution: 0) == .max)
        #expect(try timeUs(ticks: 5_000, resolution: 3, offsetSeconds: -2) == 3_000_000)
        for resolution in UInt8.min...UInt8.max { #expect(try timeUs(ticks: .max, resolution: resolution) != nil) }
    }

    @Test func simplePacketBlocksAreReadWithoutATime() throws {
        let size = UInt32(packet.count)
        let found = try parts(section + block(1, [101, 0]) + block(3, [size], packet))
        guard case .frame(let frame)? = found.first else { throw CaptureError(description: "no frame in \(found)") }
        #expect(found.count == 1 && frame.bytes == Self.frame && frame.timeUs == nil)
        // The padding after a packet that was cut is not data.
        let cut = section + block(1, [101, 61]) + block(3, [size], Array(packet.prefix(61)))
        #expect(try notes(cut).contains { $0.contains("cut to 61 bytes") })
        #expect(throws: CaptureError.self) { try parts(section + block(3, [size], packet)) }
    }

    @Test func anUnknownLinkTypeIsNamed() throws {
        let notes = try notes(section + block(1, [127, 0]) + block(3, [UInt32(packet.count)], packet))
        #expect(notes.count == 1 && notes[0].hasPrefix("1 packet of link type 127 cannot be read"))
    }

    @Test func encryptedTrafficPointsToTheTap() throws {
        let insideRecord = Array(Self.tlsRecord.dropFirst(9))
        for file in [
            Self.tlsRecord, pcap([(1, Self.tlsRecord)]), pcap([(1, insideRecord), (1, Self.tlsRecord)]),
            pcap([(1, Self.tlsRecord), (2, Self.frame)]),
        ] {
            let notes = try notes(file)
            #expect(notes.count == 1 && notes[0].contains("TLS") && notes[0].contains("wire tap NODE --write"))
        }
        #expect(try notes(pcap([(1, Self.frame)])).isEmpty)
    }

    @Test func aSegmentHalfTheSequenceSpaceAwayIsIgnored() throws {
        var file = pcap([(1, Self.frame), (1, Self.frame)])
        // The top bit of the second segment's sequence number.
        file[file.count - Self.frame.count - 16] ^= 0x80
        #expect(try parts(file).count == 1)
    }

    @Test func manyFramesWithoutAnEndDoNotExhaustTheStack() throws {
        var writer = ByteWriter()
        let body = UInt32(WireLimits.valueBytesMax)
        for word in [body + 28, 0, UInt32(MessageType.writeRequest.rawValue), 0, 0, 0, 0, body] { writer.integer(word) }
        let found = try parts(Array(repeating: writer.bytes, count: 20_000).flatMap(\.self) + Self.frame)
        guard case .frame(let last)? = found.last else { throw CaptureError(description: "no frame in \(found)") }
        #expect(found.count == 2 && last.bytes == Self.frame)
    }
}
