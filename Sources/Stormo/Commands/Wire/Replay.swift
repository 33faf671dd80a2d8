import CommandKit
import Settings
import StormoClient
import Wire
import WireTransport

/// Sends captured requests to a cluster, through a client of its own: another cluster has other nodes for the same keys.
struct Replay: Sendable {
    /// Requests in flight at the same time.
    private static let inFlightMax = 1_024

    let client: StormoClient
    /// How much faster than captured; 0: as fast as possible.
    let speed: Double

    private struct Outcome: Sendable {
        let us: UInt64
        let error: String?
    }

    func run(_ captured: ReplayedRequests) async throws -> ReplayReport {
        let startNs = SystemClock.monotonicNs
        let firstUs = captured.requests.first?.timeUs ?? 0
        var live = LiveLine(isPatient: true)
        return await withTaskGroup(of: Outcome.self) { group in
            var outcomes: [Outcome] = []
            var inFlight = 0
            var nextShownMs: UInt64 = 0
            for (index, request) in captured.requests.enumerated() {
                if speed > 0, request.timeUs > firstUs {
                    // A damaged time or a tiny speed must not overflow: 10^18 ns are 31 years.
                    let dueNs = UInt64(min(Double(request.timeUs - firstUs) * 1_000 / speed, 1e18))
                    let spentNs = SystemClock.monotonicNs - startNs
                    if dueNs > spentNs { try? await Task.sleep(for: .nanoseconds(Int64(dueNs - spentNs))) }
                }
                if inFlight == Self.inFlightMax, let outcome = await group.next() {
                    outcomes.append(outcome)
                    inFlight -= 1
                }
                group.addTask { await send(request) }
                inFlight += 1
                let nowMs = SystemClock.monotonicMs
                if nowMs >= nextShownMs {
                    nextShownMs = nowMs + 200
                    live.show("\(index + 1) of \(captured.requests.count) requests sent")
                }
            }
            for await outcome in group { outcomes.append(outcome) }
            live.clear()
            return ReplayReport(
                sent: outcomes.count, errors: outcomes.compactMap(\.error), skipped: captured.skipped,
                elapsedMs: (SystemClock.monotonicNs - startNs) / 1_000_000, latenciesUs: outcomes.map(\.us),
                capturedUs: captured.latenciesUs)
        }
    }

    private func send(_ request: ReplayedRequests.Request) async -> Outcome {
        let startNs = SystemClock.monotonicNs
        var problem: String?
        do throws(ClientError) {
            switch request.message {
            case .readRequest(let read): _ = try await client.get(read.key, consistency: read.consistency)
            case .writeRequest(let write):
                _ = try await client.write(write.key, write.change, consistency: write.consistency)
            case .namedWrite(let write): _ = try await client.write(write.key, write.change, consistency: .serial)
            case .scanRequest(let scan):
                _ = try await client.scan(
                    prefix: scan.prefix, after: scan.after, limit: Int(scan.limit), keysOnly: scan.keysOnly)
            case .describeTopics: _ = try await client.topics()
            case .produce(let produce):
                let records: [Record]
                do throws(WireError) { records = try produce.batch.records() } catch {
                    throw .refused(.corruptBatch, "\(error)")
                }
                _ = try await client.publish(toExisting: request.topic ?? "", records)
            case .fetch(let fetch):
                _ = try await client.fetch(
                    request.topic ?? "", partition: fetch.partition.index, offset: fetch.offset,
                    bytesMax: Int(fetch.bytesMax), waitMs: fetch.waitMs)
            default: break
            }
        } catch { problem = "\(error)" }
        return Outcome(us: (SystemClock.monotonicNs - startNs) / 1_000, error: problem)
    }
}

/// What a replay came to.
struct ReplayReport: Encodable, Sendable {
    let sent: Int
    let failed: Int
    /// How often each reason came, the most frequent first.
    let errors: [String: Int]
    let skipped: [String: Int]
    let elapsedMs: UInt64
    let medianMs: Double?
    let p99Ms: Double?
    /// The same in the capture; absent when it has no answers.
    let capturedMedianMs: Double?
    let capturedP99Ms: Double?

    init(
        sent: Int, errors: [String], skipped: [String: Int], elapsedMs: UInt64, latenciesUs: [UInt64],
        capturedUs: [UInt64]
    ) {
        self.sent = sent
        failed = errors.count
        self.errors = errors.reduce(into: [:]) { $0[$1, default: 0] += 1 }
        self.skipped = skipped
        self.elapsedMs = elapsedMs
        func part(_ times: [UInt64], _ share: Int) -> Double? {
            let sorted = times.sorted()
            return sorted.isEmpty ? nil : PingResult.ms(sorted[min(sorted.count - 1, sorted.count * share / 100)])
        }
        medianMs = part(latenciesUs, 50)
        p99Ms = part(latenciesUs, 99)
        capturedMedianMs = part(capturedUs, 50)
        capturedP99Ms = part(capturedUs, 99)
    }

    var lines: [String] {
        func times(_ median: Double?, _ p99: Double?) -> [String] {
            [median, p99].map { $0.map { Text.time(ms: $0) } ?? "?" }
        }
        var table = TextTable([.init(""), .init("MEDIAN", right: true), .init("P99", right: true)])
        table.add(["now"] + times(medianMs, p99Ms))
        table.add(["captured"] + times(capturedMedianMs, capturedP99Ms))
        var lines = ["\(sent) requests in \(Text.duration(ms: elapsedMs)), \(failed) failed", ""] + table.lines
        let reasons = errors.sorted { ($1.value, $0.key) < ($0.value, $1.key) }.prefix(5)
        let left = skipped.sorted { ($1.value, $0.key) < ($0.value, $1.key) }
        if !left.isEmpty || !reasons.isEmpty { lines.append("") }
        lines += left.map { "note: left out: \($0.value) \($0.key)" }
        lines += reasons.map { "problem: \($0.value) × \($0.key)" }
        return lines
    }
}
