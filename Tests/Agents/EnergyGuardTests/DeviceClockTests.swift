import EnergyGuardRules
import Testing
import Wire

@testable import EnergyGuard

/// A live reading has its true time whatever its device's clock shows, and a backlog keeps its own.
struct DeviceClockTests {
    /// 2026-11-16T06:00:00Z.
    private static let six: Int64 = 1_794_808_800_000

    /// Returns the times of the readings in seconds since six, and the device's notice.
    private func times(_ messages: [(shown: Int, received: Int)]) throws -> (seconds: [Int], notice: String?) {
        var state = DeviceState(.tasmota)
        var readings: [Reading] = []
        for (index, message) in messages.enumerated() {
            let time = EnergyTime.text(Self.six + Int64(message.shown) * 1_000).prefix(19)
            let payload = #"{"Time":"\#(time)","ENERGY":{"Total":\#(index + 1),"Power":400}}"#
            let decoded = try MeterMessage.decode(topic: "tele/a/SENSOR", payload: Array(payload.utf8))[0]
            readings += state.add(decoded, receivedMs: Self.six + Int64(message.received) * 1_000 + 300, zone: .utc)
                .map(\.reading)
        }
        readings += state.close().map(\.reading)
        return (readings.map { Int(($0.timestampMs - Self.six) / 1_000) }, state.notice)
    }

    @Test(arguments: [3_600, -3_600, 19_800, 0], [1, 10, 300])
    func `a wrong zone is corrected from the first message on`(behind: Int, period: Int) throws {
        let real = (0..<20).map { $0 * period }
        let found = try times(real.map { ($0 - behind, $0) })
        #expect(found.seconds == real && (found.notice == nil) == (behind == 0))
    }

    @Test func `any other steady error is corrected from the second message on`() throws {
        let real = (0..<5).map { $0 * 60 }
        let found = try times(real.map { ($0 - 437, $0) })
        #expect(found.seconds.dropFirst() == real.dropFirst() && found.notice?.contains("7 minutes behind") == true)
    }

    @Test(arguments: 0..<UInt64(40))
    func `backlogs and changes of the zone leave every reading at its time`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        let period = [10, 60, 300, 900][Int(seed % 4)]
        var (messages, behind) = ([(shown: Int, received: Int)](), 0)
        for _ in 0..<6 {
            // The broker delivers an outage's messages together, at the time of the last.
            let count = [2, 4, 13, 3_600 / period + 1].randomElement(using: &random) ?? 2
            let last = messages.count + count - 1
            messages += (messages.count...last).map { ($0 * period - behind, last * period) }
            behind = [0, 3_600, -3_600].randomElement(using: &random) ?? 0
            messages += (last + 1...last + 3).map { ($0 * period - behind, $0 * period) }
        }
        #expect(try times(messages).seconds == messages.indices.map { $0 * period })
    }
}
