import Testing
import Wire

@testable import WireProbe

struct FrameTapTests {
    private static func read(_ key: String) -> Message {
        .readRequest(ReadRequest(key: Key(key), consistency: .quorum))
    }

    private static func pass(
        _ message: Message, _ request: UInt32, answer: Bool = false, received: Bool = true, atUs: UInt64 = 0,
        connection: UInt32 = 1, _ body: (FrameTap.Passing) -> Void
    ) {
        var encoder = FrameEncoder()
        encoder.append(message, requestID: RequestID(request), answer: answer, time: .zero, epoch: .none)
        encoder.output.bytes.withUnsafeBytes {
            body(
                FrameTap.Passing(
                    bytes: $0, message: message, isReceived: received, connection: connection, peer: "gateway",
                    address: "10.0.0.9:5000", atUs: atUs))
        }
    }

    /// A read of a key and its answer.
    private static func exchange(_ tap: inout FrameTap, _ key: String, _ request: UInt32, tookUs: UInt64) {
        pass(read(key), request, atUs: 1_000) { tap.look(at: $0) }
        pass(.readAnswer(ReadAnswer(cell: nil)), request, answer: true, received: false, atUs: 1_000 + tookUs) {
            tap.look(at: $0)
        }
    }

    private static func types(_ tapped: Tapped) -> [UInt16] {
        tapped.frames.map { UInt16($0.bytes[8]) | UInt16($0.bytes[9]) << 8 }
    }

    @Test func answersFollowTheirRequests() {
        var tap = FrameTap(filter: TapFilter(key: Array("drone:*".utf8)))
        Self.exchange(&tap, "drone:7", 1, tookUs: 50)
        Self.exchange(&tap, "meter:7", 2, tookUs: 50)
        let tapped = tap.take(skipped: 3)
        #expect(Self.types(tapped) == [32, 33] && tapped.skipped == 3)
        #expect(tapped.frames.map(\.latencyUs) == [nil, 50])
        #expect(tapped.frames.map(\.direction) == [.received, .sent])
        #expect(tap.isEmpty)
    }

    @Test func onlySlowExchangesAreShownWhole() {
        var tap = FrameTap(filter: TapFilter(slowerUs: 1_000))
        Self.exchange(&tap, "a", 1, tookUs: 999)
        Self.exchange(&tap, "b", 2, tookUs: 1_000)
        let tapped = tap.take(skipped: 0)
        #expect(Self.types(tapped) == [32, 33] && tapped.frames[0].bytes.contains(UInt8(ascii: "b")))
    }

    @Test func everyPartOfAFilterMustFit() {
        func count(_ filter: TapFilter) -> Int {
            var tap = FrameTap(filter: filter)
            Self.exchange(&tap, "a", 1, tookUs: 10)
            return tap.take(skipped: 0).frames.count
        }
        #expect(count(TapFilter()) == 2)
        #expect(count(TapFilter(types: [33])) == 1)
        #expect(count(TapFilter(peer: "gateway")) == 2 && count(TapFilter(peer: "10.0.0.9")) == 2)
        #expect(count(TapFilter(peer: "other")) == 0 && count(TapFilter(peer: "10.0.0.")) == 0)
        #expect(count(TapFilter(bytesMin: 1_000)) == 0)
        #expect(count(TapFilter(topic: TopicID(1))) == 0)
    }

    @Test func framesAreCutAndCountedWhenThereIsNoRoom() {
        var tap = FrameTap(filter: TapFilter(snapBytes: 32))
        for _ in 0..<WireLimits.tappedFramesMax + 5 { Self.pass(Self.read("key"), 0) { tap.look(at: $0) } }
        let tapped = tap.take(skipped: 0)
        #expect(tapped.frames.count == WireLimits.tappedFramesMax && tapped.dropped == 5)
        #expect(tapped.frames[0].bytes.count == 32 && tapped.frames[0].byteCount == 38)
        #expect(tap.take(skipped: 0).dropped == 0)
    }

    @Test(arguments: [
        ("drone:*", "drone:7", true), ("drone:*", "drone", false), ("*7", "drone:7", true), ("*7*", "a7b7c", true),
        ("a*b*c", "a-b-b-c", true), ("a*b*c", "a-c", false), ("*", "", true), ("a", "ab", false), ("a", "a", true),
        ("**a", "a", true), ("a*", "b", false),
    ])
    func asterisksStandForAnyBytes(_ pattern: String, _ key: String, _ fits: Bool) {
        #expect(FrameSubject.matches(Array(key.utf8)[...], Array(pattern.utf8)[...]) == fits)
    }

}
