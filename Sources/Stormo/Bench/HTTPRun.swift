import CommandKit
import Dispatch
import StormoClient
import Synchronization
import WireTransport

/// Measures requests to a gateway: one run for each number of connections.
struct HTTPRun: Sendable {
    let calls: KeyCalls
    let isWriting: Bool
    let plan: BenchPlan
    /// Informed of its progress, about twice a second.
    let progress: @Sendable (String) -> Void

    private enum Phase: UInt8, AtomicRepresentable {
        case warmUp, measured, over
    }

    func run(_ client: StormoClient) async throws -> [BenchResult] {
        // Whoever reads needs something to read.
        _ = try await load(calls.put, connections: 1, warmUpMs: 0, durationMs: 100, client)
        var results: [BenchResult] = []
        for count in plan.concurrencies {
            results.append(
                try await load(
                    isWriting ? calls.put : calls.get, connections: count, warmUpMs: plan.warmUpMs,
                    durationMs: plan.durationMs, client))
        }
        return results
    }

    private func load(
        _ requests: @escaping HTTPLoad.Requests, connections: Int, warmUpMs: UInt64, durationMs: UInt64,
        _ client: StormoClient
    ) async throws -> BenchResult {
        let recorder = LatencyRecorder()
        let load = try HTTPLoad(calls.gateway, requests: requests, connections: connections, recorder: recorder)
        let phase = Phases()
        let ended = SideTask {
            await withCheckedContinuation { continuation in
                DispatchQueue.global().async {
                    var load = load
                    load.run(isMeasured: { phase.isMeasured }, isOver: { phase.isOver })
                    continuation.resume()
                }
            }
        }
        defer { phase.end() }
        try await Task.sleep(for: .milliseconds(warmUpMs))
        let meter = BenchMeter(processes: plan.processes)
        let before = await meter.read(client)
        let (beganAtMs, beganNs) = (SystemClock.wallMs, SystemClock.monotonicNs)
        phase.measure()
        var (eachSecond, counted): ([UInt64], UInt64) = ([], 0)
        let endNs = beganNs + durationMs * 1_000_000
        while SystemClock.monotonicNs < endNs {
            let leftMs = (endNs - min(endNs, SystemClock.monotonicNs)) / 1_000_000
            try await Task.sleep(for: .milliseconds(min(1_000, leftMs + 1)))
            let done = recorder.operations
            eachSecond.append(done - counted)
            counted = done
            let seconds = Double(SystemClock.monotonicNs - beganNs) / 1e9
            progress("\(connections) connections\(LiveLine.separator)\(Int(Double(done) / seconds)) a second")
        }
        phase.end()
        let seconds = Double(SystemClock.monotonicNs - beganNs) / 1e9
        let after = await meter.read(client)
        await ended.value
        return BenchResult(
            concurrency: connections, seconds: seconds, tally: recorder.total, beganAtMs: beganAtMs,
            eachSecond: eachSecond, usage: after.since(before))
    }

    /// What the thread that loads is to do, for it to see without waiting.
    private final class Phases: Sendable {
        private let phase = Atomic(Phase.warmUp)

        var isMeasured: Bool { phase.load(ordering: .relaxed) == .measured }
        var isOver: Bool { phase.load(ordering: .relaxed) == .over }

        func measure() { phase.store(.measured, ordering: .relaxed) }
        func end() { phase.store(.over, ordering: .relaxed) }
    }
}
