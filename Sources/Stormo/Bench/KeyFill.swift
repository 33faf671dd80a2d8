import StormoClient
import Synchronization
import WireTransport

/// Writes each key of a benchmark once, in the order of their numbers.
final class KeyFill: Sendable {
    private static let inFlightMax = 256
    private static let inFlightBytesMax = 2 << 20
    /// Attempts at one key. A long fill must outlast a moment of overload.
    private static let attemptsMax = 8

    private let keys: BenchKeys
    private let nextNumber = Atomic(0)
    private let recorder = LatencyRecorder()

    init(_ keys: BenchKeys) { self.keys = keys }

    /// Starts no put after `limitMs`. The result's count of operations is the number of keys stored, without a gap from 0.
    func run(
        _ client: StormoClient, limitMs: UInt64? = nil, meter: BenchMeter = BenchMeter(processes: []),
        progress: @Sendable (String) -> Void
    ) async throws -> BenchResult {
        let inFlight = min(Self.inFlightMax, Self.inFlightBytesMax / keys.values.bytes, keys.count)
        progress("writing \(keys.count) keys")
        let before = await meter.read(client)
        let (beganAtMs, beganNs) = (SystemClock.wallMs, SystemClock.monotonicNs)
        let endNs = limitMs.map { beganNs + $0 * 1_000_000 } ?? .max
        try await withThrowingTaskGroup(of: Void.self) { group in
            for _ in 0..<inFlight {
                group.addTask(executorPreference: client.taskExecutor) { try await self.write(client, untilNs: endNs) }
            }
            for try await _ in group {}
        }
        let seconds = Double(SystemClock.monotonicNs - beganNs) / 1e9
        let after = await meter.read(client)
        return BenchResult(
            concurrency: inFlight, seconds: seconds, tally: recorder.total, beganAtMs: beganAtMs, eachSecond: [],
            usage: after.since(before))
    }

    private func write(_ client: StormoClient, untilNs endNs: UInt64) async throws {
        while case let sentNs = SystemClock.monotonicNs, sentNs < endNs {
            try Task.checkCancellation()
            let number = nextNumber.add(1, ordering: .relaxed).oldValue
            guard number < keys.count else { return }
            try await put(number, client)
            recorder.record(latencyNs: SystemClock.monotonicNs - sentNs, items: 1)
        }
    }

    private func put(_ number: Int, _ client: StormoClient) async throws {
        for attempt in 1...Self.attemptsMax {
            do {
                try await client.put(keys.key(number), keys.values.value(seed: UInt64(number)))
                return
            } catch {
                switch error {
                case .overloaded, .refused(.overloaded, _), .outcomeUnknown:
                    if attempt == Self.attemptsMax { throw error }
                    try await Task.sleep(for: .milliseconds(50 << attempt))
                default: throw error
                }
            }
        }
    }
}
