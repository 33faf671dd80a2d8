import Wire

/// Limits what a primary ships to replicas outside of the in-sync set: by one budget for all nodes, and by a pace for each.
struct CatchUpThrottle {
    private var budget: TokenBucket
    private var paces: [NodeID: CatchUpPace] = [:]

    init(bytesPerSecond: Int) { budget = TokenBucket(perSecond: bytesPerSecond) }

    mutating func refill(nowMs: UInt64) { budget.refill(nowMs: Int64(nowMs)) }

    /// The bytes of the chunk that a node may be sent now; nil while it has to wait.
    mutating func allowance(of node: NodeID, for id: PartitionID, nowMs: UInt64, patienceMs: UInt64) -> Int? {
        guard budget.hasTokens else { return nil }
        let isFree = paces[node, default: CatchUpPace()].maySend(nowMs: nowMs, patienceMs: patienceMs)
        return isFree ? paces[node]?.chunkBytes : paces[node]?.room(for: id, nowMs: nowMs)
    }

    mutating func recordSent(_ batches: [RecordBatch], of id: PartitionID, to node: NodeID, nowMs: UInt64) {
        let bytes = batches.reduce(0) { $0 + $1.encodedCount }
        budget.spend(Double(bytes))
        if let last = batches.last { paces[node]?.sent(id, end: last.endOffset, bytes: bytes, nowMs: nowMs) }
    }

    mutating func recordAcknowledged(_ id: PartitionID, end: Offset, by node: NodeID, nowMs: UInt64, bytesMax: Int) {
        paces[node]?.acknowledged(id, end: end, nowMs: nowMs, bytesMax: bytesMax)
    }

    mutating func forget(_ node: NodeID) { paces[node] = nil }
}

/// How fast one node is sent the records that it lacks, by how fast its disk and the way to it are at the moment.
///
/// One chunk is on its way at a time, over all partitions. When it is durable there, the node rests for as long as that
/// took, so that catching up never has more than half of a disk or a link, however slow these are. The size of a chunk
/// follows the time that the last one took, since live writes may wait behind one.
struct CatchUpPace {
    /// Bytes of the next chunk.
    private(set) var chunkBytes = chunkBytesMin
    private var sent: (partition: PartitionID, end: Offset, bytes: Int, atMs: UInt64)?
    private var resumeMs: UInt64 = 0
    /// What a chunk takes however small it is: the way there and back, and a sync. In 64ths of a millisecond.
    private var least: UInt64?

    /// Small enough for any disk to take at once.
    private static let chunkBytesMin = 16 << 10
    /// How much longer than the smallest a chunk should take at most, in milliseconds: so much longer live writes may take.
    private static let latencyMs: UInt64 = 50

    /// Whether the next chunk may be sent. One that was not acknowledged within `patienceMs` was lost.
    mutating func maySend(nowMs: UInt64, patienceMs: UInt64) -> Bool {
        if let sent, nowMs >= sent.atMs + patienceMs {
            rest(after: nowMs - sent.atMs, nowMs: nowMs)
            chunkBytes = Self.chunkBytesMin
        }
        return sent == nil && nowMs >= resumeMs
    }

    /// The bytes that another partition may add to a chunk that began just now, so that small partitions share a round trip.
    func room(for partition: PartitionID, nowMs: UInt64) -> Int? {
        guard let sent, sent.atMs == nowMs, sent.partition != partition, sent.bytes < chunkBytes / 2 else { return nil }
        return chunkBytes - sent.bytes
    }

    /// A partition's records up to `end` were sent. The acknowledgement of a chunk's last records ends it.
    mutating func sent(_ partition: PartitionID, end: Offset, bytes: Int = 0, nowMs: UInt64) {
        sent = (partition, end, (sent?.bytes ?? 0) + bytes, nowMs)
    }

    /// The node has a partition's records up to `end` on its disk.
    mutating func acknowledged(_ partition: PartitionID, end: Offset, nowMs: UInt64, bytesMax: Int) {
        guard let sent, sent.partition == partition, sent.end <= end else { return }
        let tookMs = nowMs - min(sent.atMs, nowMs)
        rest(after: tookMs, nowMs: nowMs)
        let addedMs = tookMs - leastMs(tookMs)
        if addedMs > Self.latencyMs {
            chunkBytes = max(Self.chunkBytesMin, chunkBytes / 2)
        } else if addedMs <= Self.latencyMs / 2 {
            chunkBytes = min(max(bytesMax, Self.chunkBytesMin), chunkBytes * 2)
        }
    }

    /// The least time, with one more chunk taken in. It falls at once and rises slowly, since a longer way stays and a busy disk
    /// does not.
    private mutating func leastMs(_ tookMs: UInt64) -> UInt64 {
        let took = tookMs << 6
        guard let before = least, took > before else {
            least = took
            return tookMs
        }
        if chunkBytes == Self.chunkBytesMin { least = before + (took - before) >> 6 }
        return min(tookMs, (least ?? took) >> 6)
    }

    private mutating func rest(after tookMs: UInt64, nowMs: UInt64) {
        sent = nil
        resumeMs = nowMs + tookMs
    }
}
