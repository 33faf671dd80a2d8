import DequeModule

/// The lines that wait for a log's reader. A full backlog drops its oldest lines, so the reason for an exit is always kept.
struct LogBacklog {
    /// A line, and how many were lost right before it.
    struct Entry: Equatable {
        let line: [UInt8]
        let droppedBefore: Int
    }

    private let bytesMax: Int
    private var lines: Deque<[UInt8]> = []
    private var bytes = 0
    private var unreported = 0

    /// Only a single line may exceed `bytesMax`.
    init(bytesMax: Int) { self.bytesMax = bytesMax }

    /// Returns how many older lines had to make room.
    mutating func append(_ line: [UInt8]) -> Int {
        var dropped = 0
        while bytes + line.count > bytesMax, let oldest = lines.popFirst() {
            bytes -= oldest.count
            dropped += 1
        }
        lines.append(line)
        bytes += line.count
        unreported += dropped
        return dropped
    }

    mutating func popFirst() -> Entry? {
        guard let line = lines.popFirst() else { return nil }
        bytes -= line.count
        defer { unreported = 0 }
        return Entry(line: line, droppedBefore: unreported)
    }

    /// Adds lines whose write has failed to the count of the next entry.
    mutating func recordLost(_ count: Int) { unreported += count }
}
