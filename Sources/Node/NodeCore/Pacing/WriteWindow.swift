/// Bounds the bytes of large writes that have started and are unanswered, so that they are answered within a round's
/// timeout. A round that times out must be resolved, which stores the value twice more and slows the next rounds too.
struct WriteWindow {
    private static let bytesMin = 256 << 10
    private static let bytesMax = 4 << 20

    private let roundTimeoutMs: UInt64
    private var bytes = 1 << 20
    private var startedBytes = 0

    init(roundTimeoutMs: UInt64) { self.roundTimeoutMs = roundTimeoutMs }

    /// Whether a write of any size may start.
    var isOpen: Bool { startedBytes < bytes }

    mutating func start(bytes count: Int) { startedBytes += count }

    /// A write that took over half of the timeout halves the window; one that took under a quarter widens it.
    mutating func finish(bytes count: Int, tookMs: UInt64) {
        startedBytes -= count
        if tookMs > roundTimeoutMs / 2 {
            bytes = max(Self.bytesMin, bytes / 2)
        } else if tookMs < roundTimeoutMs / 4 {
            bytes = min(Self.bytesMax, bytes + count / 2)
        }
    }
}
