import Wire

/// The reads of older records that the streams of one partition wait for. One read serves every stream whose offset it covers.
struct PageLoads<Waiter: Hashable> {
    /// With so few at a time, a crowd that resumes at nearby offsets needs only a handful of reads.
    static var inFlightMax: Int { 2 }

    private var waiters: [Offset: Set<Waiter>] = [:]
    /// The keys of `waiters` that no read has begun for, the oldest first.
    private var queue: [Offset] = []
    private var inFlight: Set<Offset> = []

    /// Returns the offsets at which reads must begin.
    mutating func request(_ offset: Offset, for waiter: Waiter) -> [Offset] {
        if waiters[offset] == nil, !inFlight.contains(offset) { queue.append(offset) }
        waiters[offset, default: []].insert(waiter)
        return start()
    }

    /// Ends the read that began at `offset`. `end` equals it if the read has found nothing, or has failed.
    mutating func finish(at offset: Offset, end: Offset) -> (woken: [Waiter], starts: [Offset]) {
        inFlight.remove(offset)
        let covered = offset..<max(end, offset + 1)
        queue.removeAll(where: covered.contains)
        let woken = waiters.keys.filter(covered.contains).flatMap { waiters.removeValue(forKey: $0) ?? [] }
        return (woken, start())
    }

    private mutating func start() -> [Offset] {
        let starts = Array(queue.prefix(Self.inFlightMax - inFlight.count))
        queue.removeFirst(starts.count)
        inFlight.formUnion(starts)
        return starts
    }
}
