import Testing

@testable import StormoClient

@Suite struct SilenceWatchTests {
    /// The steps of one second, 100 ms apart.
    private func steps(suspectedFromMs: UInt64, frames: (UInt64) -> UInt64 = { _ in 0 }) -> [SilenceWatch.Step] {
        var watch = SilenceWatch()
        return stride(from: UInt64(0), to: 1_000, by: 100).map {
            watch.step(framesIn: frames($0), isSuspected: $0 >= suspectedFromMs, nowMs: $0)
        }
    }

    @Test func `a silent node is given up once it is suspected`() {
        #expect(steps(suspectedFromMs: 400).prefix(5) == [.wait, .ping, .askOthers, .askOthers, .giveUp])
        #expect(!steps(suspectedFromMs: .max).contains(.giveUp))
    }

    @Test func `a suspected node that responds to pings is awaited`() {
        #expect(Set(steps(suspectedFromMs: 0) { $0 / 200 }) == [.wait, .ping])
        #expect(Set(steps(suspectedFromMs: 0) { $0 }) == [.wait])
    }

    @Test func `a client that was stalled itself pings before it gives up`() {
        var watch = SilenceWatch()
        let steps = [0, 5_000, 5_020].map { watch.step(framesIn: 0, isSuspected: true, nowMs: $0) }
        #expect(steps == [.wait, .ping, .wait])
    }
}
