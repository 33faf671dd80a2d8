/// Decides whether flushing has fallen behind the writers, and estimates its rate then.
///
/// A period lasts from the moment when a flush is late until its memtable is written. The background works without pauses
/// in it, so its length measures what the database can take. Times are milliseconds of a monotonic clock.
struct FlushPace {
    /// How long a flush is expected to take before any was measured, in milliseconds.
    private static let unmeasuredMs = 1_000.0
    /// A memtable that is full this soon after a late flush is late from its start, in milliseconds.
    private static let streakMs: UInt64 = 1_000

    private var period: (sinceMs: UInt64, bytes: Int)?
    private var lastPeriod: (endMs: UInt64, msPerByte: Double)?

    /// Whether a flush is late.
    var isBehind: Bool { period != nil }

    /// The next memtable is nearly full while one of about `bytes` is still being flushed.
    mutating func fallBehind(bytes: Int, nowMs: UInt64) {
        if period == nil { period = (nowMs, max(1, bytes)) }
    }

    /// A full memtable of `bytes` was handed to the background.
    mutating func beginFlush(bytes: Int, nowMs: UInt64) {
        guard let lastPeriod, nowMs < lastPeriod.endMs + Self.streakMs else {
            lastPeriod = nil
            return
        }
        fallBehind(bytes: bytes, nowMs: nowMs)
    }

    /// A memtable is in the database.
    mutating func endFlush(nowMs: UInt64) {
        guard let period = period.take() else {
            lastPeriod = nil
            return
        }
        let measured = Double(max(1, nowMs - period.sinceMs)) / Double(period.bytes)
        // Slower writers leave the flush more of the disk. The mean damps the oscillation that follows from it.
        lastPeriod = (nowMs, (measured + (lastPeriod?.msPerByte ?? measured)) / 2)
    }

    /// The rate of the late flush; nil when none is late. It falls while the flush takes longer than expected.
    func bytesPerSecond(nowMs: @autoclosure () -> UInt64) -> Int? {
        guard let period else { return nil }
        let expectedMs = lastPeriod.map { $0.msPerByte * Double(period.bytes) } ?? Self.unmeasuredMs
        return Int(1_000 * Double(period.bytes) / max(1, expectedMs, Double(nowMs() - period.sinceMs)))
    }
}
