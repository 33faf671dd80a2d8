import JSON
import Testing
import Wire

@testable import WireProbe

struct CaptureTests {
    private static func frame(_ key: String, _ request: UInt32, answer: Bool = false) -> [UInt8] {
        var encoder = FrameEncoder()
        let message: Message =
            answer
            ? .readAnswer(ReadAnswer(cell: nil)) : .readRequest(ReadRequest(key: Key(key), consistency: .quorum))
        encoder.append(message, requestID: RequestID(request), answer: answer, time: .zero, epoch: .none)
        return encoder.output.bytes
    }

    /// Frames and notes of a capture that is read in pieces of a size.
    private static func read(_ bytes: [UInt8], pieces: Int = .max) throws -> (frames: [CapturedFrame], notes: [String])
    {
        var capture = Capture()
        var parts: [Capture.Part] = []
        var rest = bytes[...]
        while !rest.isEmpty {
            parts += try capture.feed(Array(rest.prefix(pieces)))
            rest = rest.dropFirst(pieces)
        }
        parts += capture.finish()
        var found: (frames: [CapturedFrame], notes: [String]) = ([], [])
        for part in parts {
            switch part {
            case .frame(let frame): found.frames.append(frame)
            case .note(let note), .damage(let note): found.notes.append(note)
            }
        }
        return found
    }

    private static func packets(_ frames: [[UInt8]]) -> [UInt8] {
        var writer = CaptureWriter()
        var bytes = CaptureWriter.beginning
        for (index, frame) in frames.enumerated() {
            bytes += writer.packets(
                frame, count: frame.count, from: .init("10.0.0.1:5000"), to: .init("10.0.0.2:7400"),
                timeUs: 1_000_000 + UInt64(index))
        }
        return bytes
    }

    @Test(arguments: [Int.max, 1, 7, 100])
    func whatIsWrittenIsReadAgain(_ pieces: Int) throws {
        let frames = (1...20).map { Self.frame("key \($0)", UInt32($0)) }
        let found = try Self.read(Self.packets(frames), pieces: pieces)
        #expect(found.frames.map(\.bytes) == frames && found.notes.isEmpty)
        #expect(found.frames[3].timeUs == 1_000_003)
        #expect(found.frames[0].source == "10.0.0.1:5000" && found.frames[0].destination == "10.0.0.2:7400")
    }

    @Test func framesLongerThanAPacketAreJoined() throws {
        var encoder = FrameEncoder()
        let noise = (0..<200_000).map { UInt8(truncatingIfNeeded: ($0 &* 2_654_435_761) >> 13) }
        encoder.append(
            .writeRequest(
                WriteRequest(
                    key: Key("a"), consistency: .quorum, change: .put(value: noise, ttlMs: nil, condition: .none))),
            requestID: RequestID(1), time: .zero, epoch: .none)
        let found = try Self.read(Self.packets([encoder.output.bytes]))
        #expect(found.frames.map(\.bytes) == [encoder.output.bytes])
    }

    @Test func digitsAndBareBytesAreRead() throws {
        let frame = Self.frame("a", 1)
        #expect(try Self.read(frame + frame).frames.map(\.bytes) == [frame, frame])
        let digits = Hex.text(frame)
        #expect(
            try Self.read(Array("\(digits.prefix(20)) \n\(digits.dropFirst(20).uppercased())\n".utf8)).frames.count == 1
        )
        #expect(try Self.read(Array("\(digits)0".utf8)).notes == ["a hexadecimal digit is left over at the end"])
        #expect(try Self.read([]).notes == ["the input is empty"])
    }

    @Test func aCaptureThatBeginsWithinAFrameGoesOnWithTheNext() throws {
        let frames = (1...3).map { Self.frame("key \($0)", UInt32($0)) }
        let cut = [Array(frames[0].dropFirst(10))] + frames[1...]
        let found = try Self.read(Self.packets(cut))
        #expect(found.frames.map(\.bytes) == Array(frames[1...]))
        #expect(found.notes.count == 1 && found.notes[0].hasPrefix("\(frames[0].count - 10) bytes from 10.0.0.1:5000"))
    }

    @Test func aCutCaptureSaysWhatIsMissing() throws {
        let frames = [Self.frame("first", 1), Self.frame("second", 2)]
        let whole = frames[0] + frames[1]
        let found = try Self.read(Array(whole.dropLast(5)))
        #expect(found.frames.count == 2)
        let last = found.frames[1].bytes.withUnsafeBytes { FrameInspector().decode($0) }
        #expect(last.message == "readRequest" && last.problem?.hasPrefix("cut short") == true)
        let file = Self.packets(frames)
        #expect(
            try Self.read(Array(file.dropLast(5))).notes.first?.hasPrefix("the capture ends within a packet") == true)
    }

    @Test func framesOfAnotherVersionAreShownAsFarAsPossible() throws {
        var future = Self.frame("later", 2)
        future[8] = 0xFF
        future[9] = 0x7F
        let frames = [Self.frame("a", 1), future, Self.frame("b", 3)]
        let found = try Self.read(frames.flatMap(\.self))
        #expect(found.frames.map(\.bytes) == frames, "the length leads to the next frame")
        let decoded = found.frames[1].bytes.withUnsafeBytes { FrameInspector().decode($0) }
        #expect(decoded.message == nil && decoded.type == 0x7FFF && decoded.requestID == 2)
        #expect(decoded.problem == "message type 32767 is unknown here: the sender speaks a newer version")
    }

    @Test func framesBehindDamageAreFound() throws {
        let frames = (1...4).map { Self.frame("key \($0)", UInt32($0)) }
        // One that cannot be a frame, but for its length; one of an unknown type, whole; and a beginning without an end.
        var broken = frames[0]
        broken[11] = 1
        #expect(try Self.read(broken + frames[1]).frames.map(\.bytes) == [frames[1]])
        var unknown = frames[0]
        unknown[8] = 200
        let checksum = UInt32(truncatingIfNeeded: XXH64.hash(Array(unknown[8...])))
        for index in 0..<4 { unknown[4 + index] = UInt8(truncatingIfNeeded: checksum >> UInt32(8 * index)) }
        #expect(try Self.read(unknown + frames[1]).frames.map(\.bytes) == [unknown, frames[1]])
        var long = frames[0]
        long[2] = 1
        let found = try Self.read(long + frames[1] + frames[2])
        #expect(found.frames.map(\.bytes) == Array(frames[1...2]) && found.notes.count == 1)
        let zeros = [UInt8](repeating: 0, count: 1 << 19)
        let behind = try Self.read(zeros + frames[3], pieces: 1 << 16)
        #expect(behind.frames.map(\.bytes) == [frames[3]] && behind.notes[0].hasPrefix("\(zeros.count) bytes"))
        // With more in front of the first one it is another file.
        let foreign = try Self.read(Array(repeating: zeros, count: 6).flatMap(\.self) + frames[3], pieces: 1 << 20)
        #expect(foreign.frames.isEmpty && foreign.notes.count == 1)
    }

    @Test func aLostPacketCostsItsOwnFramesOnly() throws {
        let frames = (1...6).map { Self.frame("key \($0)", UInt32($0)) }
        let packets = (0..<6).map { index in
            Self.packets(Array(frames[...index])).suffix(16 + 40 + frames[index].count)
        }
        let file = CaptureWriter.beginning + packets.enumerated().filter { $0.offset != 2 }.flatMap(\.element)
        let found = try Self.read(file)
        #expect(found.frames.map(\.bytes) == Array(frames[..<2]) + Array(frames[3...]))
        #expect(found.notes.count == 1 && found.notes[0].hasPrefix("\(frames[2].count) bytes from 10.0.0.1:5000"))
    }

    @Test func digitsAreTakenAsPeopleWriteThem() throws {
        let frame = Self.frame("a", 1)
        let pairs = frame.map { Hex.text([$0]) }
        for text in [
            "0x" + pairs.joined(), pairs.joined(separator: ":"), pairs.map { "0x" + $0 }.joined(separator: ", "),
        ] {
            #expect(try Self.read(Array(text.utf8)).frames.map(\.bytes) == [frame], "\(text)")
        }
        let error = #expect(throws: CaptureError.self) { try Self.read(Array("26 00 zz".utf8)) }
        #expect(error?.description.hasPrefix("'z' at character 7 is no hexadecimal digit") == true)
        #expect(throws: CaptureError.self) { try Self.read([0x1F, 0x8B, 8, 0, 0]) }
    }

    @Test func otherProtocolsAreNamed() throws {
        var writer = CaptureWriter()
        let text = Array(String(repeating: "GET / HTTP/1.1\r\nHost: a\r\n\r\n", count: 10).utf8)
        let packet = writer.packets(
            text, count: text.count, from: .init("10.0.0.1:1"), to: .init("10.0.0.2:80"), timeUs: 0)
        let found = try Self.read(CaptureWriter.beginning + packet)
        #expect(found.frames.isEmpty && found.notes.count == 1)
        #expect(found.notes[0].contains("was the right port captured?"))
    }

    @Test func damagedFilesAreRefusedWithAReason() {
        var file = Self.packets([Self.frame("a", 1)])
        file[24 + 8 + 3] = 0x7F
        #expect(throws: CaptureError.self) { try Self.read(file) }
    }

    @Test func segmentsComeInOrderHoweverTheyArrive() throws {
        func segment(_ sequence: UInt32, _ bytes: [UInt8], isOpening: Bool = false) throws -> TCPSegment {
            var writer = CaptureWriter()
            let packet = writer.packets(
                bytes, count: max(1, bytes.count), from: .init("10.0.0.1:1"), to: .init("10.0.0.2:2"), timeUs: 0)
            var ip = Array(packet.dropFirst(16))
            for index in 0..<4 { ip[24 + index] = UInt8(truncatingIfNeeded: sequence >> UInt32(24 - 8 * index)) }
            if isOpening { ip[33] = 2 }
            return try #require(TCPSegment(CapturedPacket(timeUs: 0, link: 101, bytes: ip[...])))
        }
        var stream = ByteStream()
        var text: [UInt8] = []
        var gaps = 0
        func add(_ segment: TCPSegment) {
            for part in stream.add(segment, timeUs: 0) {
                switch part {
                case .bytes(let bytes, _): text += bytes
                case .gap: gaps += 1
                }
            }
        }
        // The numbers run over the end of their 32 bits.
        add(try segment(.max - 1, [], isOpening: true))
        add(try segment(2, [4, 5]))
        add(try segment(.max, [1, 2]))
        add(try segment(.max, [1, 2, 3]))
        add(try segment(1, [3]))
        #expect(text == [1, 2, 3, 4, 5] && gaps == 0)
        // One that never comes is given up in the end.
        for index in 0..<70 as Range<UInt32> { add(try segment(5 + index, [UInt8(index)])) }
        #expect(gaps == 1 && text.count == 75)
    }
}

struct FieldEncoderTests {
    @Test func errorsSayWhatIsExpected() throws {
        func problem(_ name: String, _ json: String) -> String {
            do {
                _ = try FieldEncoder.message(named: name, from: .init(parsing: Array(json.utf8)))
                return ""
            } catch { return "\(error)" }
        }
        #expect(problem("readRequest", #"{"key":"a"}"#) == "")
        #expect(problem("readReques", "{}") == "no message is called 'readReques'; did you mean readRequest?")
        #expect(problem("readRequest", #"{"kee":"a"}"#) == "there is no field 'kee'; known are key, consistency")
        #expect(
            problem("readRequest", #"{"key":"a","consistency":"most"}"#)
                == "consistency is 'most', expected one of quorum, one, all, any, serial, local")
        #expect(problem("readRequest", "{}").hasPrefix("readRequest: key is an empty key"))
        #expect(
            problem("writeRequest", #"{"key":"a","change":{"value":"b"}}"#)
                == "change needs a 'kind': one of put, delete, acquire, renew, release")
        #expect(problem("writeRequest", #"{"key":"a","change":"put"}"#) == "change.value is missing")
        #expect(
            problem("writeRequest", #"{"key":"a","change":"putt"}"#).hasPrefix("change is 'putt', expected one of put,")
        )
        #expect(problem("reachRequest", #"{"wait_ms":4294967296}"#) == "wait_ms is 4294967296, more than 32 bits hold")
        #expect(problem("readRequest", #"{"key":{"hex":"0"}}"#).contains("hexadecimal digits"))
    }
}
