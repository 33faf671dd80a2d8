import Testing
import Wire

@testable import QueueCore

@Suite struct FailingJobsTests {
    /// One worker on one partition of an owning queue. Every chore succeeds at once, and the log is freed as early as possible.
    private struct Partition {
        var policy: QueuePolicy
        var state = QueueState(next: 0)
        var records = QueueRecords()
        var nowMs: UInt64 = 1_000
        var copies: [(QueueAttachment, [UInt8]?)] = []
        private let items: [QueueRecords.Item]

        /// With `keys`, the queue is ordered.
        init(count: Offset, keys: Offset? = nil) {
            policy = QueuePolicy(attemptsMax: .max, backoffMs: [], isOrdered: keys != nil)
            (policy.ownsTopic, policy.windowMax, policy.shelveAfterMs, policy.lagMin) = (true, 16, 1_000, 5)
            items = (0..<count).map { offset in
                .init(offset: offset, record: Record(key: keys.map { [UInt8(offset % $0)] }, value: [], timestampMs: 0))
            }
            records.insert(items, covering: 0..<count, bytesMax: 1 << 30)
            records.observe(firstOffset: 0, highWatermark: count)
        }

        /// Receives once. A message without a verdict misses its deadline.
        mutating func work(_ count: Int, afterMs: UInt64 = 100, verdict: (Offset) -> QueueVerdict?) throws -> [Offset] {
            nowMs += afterMs
            let claim = QueueClaim(
                token: QueueToken.make(nowMs: nowMs, random: 0), count: count, bytes: .max, ackWaitMs: 500)
            let deal = QueueDeal(&state, claims: [claim], records: records, policy: policy, nowMs: nowMs)
            let deliveries = deal.handouts.joined().map(\.delivery)
            for delivery in deliveries {
                guard let verdict = verdict(delivery.offset) else { continue }
                _ = state.apply(.settle(verdict, [delivery]), policy, records: records, nowMs: nowMs)
            }
            while try performChore() {}
            records.observe(firstOffset: state.copiedEnd, highWatermark: 0)
            return deliveries.map(\.offset)
        }

        private mutating func performChore() throws -> Bool {
            switch QueueUpkeep.chore(
                for: state, records.shelves, policy, copying: [], shelfID: (state.lastShelfID + 4) | 1, nowMs: nowMs)
            {
            case .shelve(let shelving):
                records.shelves.insert(shelving.shelf, id: shelving.id)
                return state.apply(shelving, policy)
            case .copy(let wanted):
                for copy in wanted {
                    for offset in copy.offsets {
                        copies.append(
                            (
                                .copy(offset: offset, expiryMs: copy.expiryMs),
                                QueueCopy.encode(items[Int(offset)].record)
                            ))
                    }
                    state.markCopied(copy)
                }
                try records.insert(copies)
                return true
            default: return false
            }
        }
    }

    @Test(arguments: 1...24 as ClosedRange<UInt64>)
    func `every job gets turns among more failing ones than the window holds, and none is lost`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        let (failing, batch, pauseMs) = (
            20 + random.next() % 30, 1 + Int(random.next() % 20), 100 << (random.next() % 8) as UInt64
        )
        let (count, keys) = (failing + 100, seed % 3 == 0 ? 60 as Offset : nil)
        let failure: QueueVerdict? = [nil, .nack(delayMs: 0, reason: nil), .nack(delayMs: 5_000, reason: nil)][
            Int(random.next() % 3)]
        var partition = Partition(count: count, keys: keys)
        var turns = [Int](repeating: 0, count: Int(count))
        func isFair() -> Bool {
            (0..<count).allSatisfy {
                $0 < failing ? turns[Int($0)] >= 8 : turns[Int($0)] == ($0 % (keys ?? count) < failing ? 0 : 1)
            }
        }
        for _ in 0..<3_000 {
            for offset in try partition.work(batch, afterMs: pauseMs, verdict: { $0 < failing ? failure : .ack }) {
                turns[Int(offset)] += 1
            }
            if isFair() { break }
        }
        #expect(isFair(), "\(turns)")
        var rest: [Offset] = []
        for _ in 0..<100 { rest += try partition.work(20, afterMs: 5_000) { _ in .ack } }
        #expect(rest.sorted() == (0..<count).filter { $0 % (keys ?? count) < failing } && partition.state.lost == 0)
    }

    @Test func `a failing job keeps only its copy, and a seek before it keeps the job`() throws {
        var partition = Partition(count: 100)
        for _ in 0..<30 { _ = try partition.work(10) { $0 == 3 ? .nack(delayMs: 0, reason: nil) : .ack } }
        #expect(partition.records.firstOffset == 100 && partition.copies.count == 1)
        for (found, start, expected) in [(100, 0, [3]), (0, 0, [3]), (100, 4, [])] as [(Offset, Offset, [Offset])] {
            var moved = partition
            moved.state.seek(to: found, keepingCopiesFrom: start, partition.policy)
            let offsets = try moved.work(10) { _ in .ack }
            #expect(offsets == expected && moved.state.lost == 0)
        }
    }

    @Test func `a slow job gets no copy, and a failing one among jobs in flight keeps its place`() throws {
        var slow = Partition(count: 100)
        for _ in 0..<30 { _ = try slow.work(10) { $0 == 3 ? .extend(ackWaitMs: 60_000) : .ack } }
        #expect(slow.copies.isEmpty && slow.state.next == 100)
        var busy = Partition(count: 100)
        for _ in 0..<30 {
            let offsets = try busy.work(20) { $0 == 0 ? .nack(delayMs: 0, reason: nil) : .extend(ackWaitMs: 60_000) }
            #expect(offsets.contains(0))
        }
    }
}
