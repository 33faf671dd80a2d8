/// Puts one direction of a TCP connection back together: segments come late, twice, or not at all.
struct ByteStream {
    /// What a stream gives: bytes in order, or the news that some are missing.
    enum Part {
        case bytes(ArraySlice<UInt8>, timeUs: UInt64)
        case gap(Int)
    }

    /// Segments that wait for an earlier one; then that is taken for lost.
    private static let waitingMax = 64

    private var next: UInt32?
    private var waiting: [(sequence: UInt32, bytes: ArraySlice<UInt8>, missing: Int, timeUs: UInt64)] = []

    /// Takes a segment in.
    mutating func add(_ segment: TCPSegment, timeUs: UInt64) -> [Part] {
        if segment.isOpening {
            next = segment.sequence &+ 1
            waiting = []
            return []
        }
        guard !segment.payload.isEmpty || segment.missing > 0 else { return [] }
        if next == nil { next = segment.sequence }
        waiting.append((segment.sequence, segment.payload, segment.missing, timeUs))
        let parts = drain()
        return waiting.count > Self.waitingMax ? parts + leap() : parts
    }

    /// No more segments will come: gives what waited for one that was lost.
    mutating func finish() -> [Part] {
        var parts: [Part] = []
        while !waiting.isEmpty { parts += leap() }
        return parts
    }

    /// Takes the segment that is expected for lost.
    private mutating func leap() -> [Part] {
        guard let nearest = waiting.map(\.sequence).min(by: { distance($0) < distance($1) }) else { return [] }
        let gap = Part.gap(Int(distance(nearest)))
        next = nearest
        return [gap] + drain()
    }

    /// How far ahead of the expected byte; negative for what came before.
    private func distance(_ sequence: UInt32) -> Int32 { Int32(bitPattern: sequence &- (next ?? sequence)) }

    private mutating func drain() -> [Part] {
        var parts: [Part] = []
        while let index = waiting.firstIndex(where: { distance($0.sequence) <= 0 }) {
            let segment = waiting.remove(at: index)
            let known = -Int(distance(segment.sequence))
            guard known < segment.bytes.count + segment.missing else { continue }
            if known < segment.bytes.count {
                parts.append(.bytes(segment.bytes.dropFirst(known), timeUs: segment.timeUs))
            }
            if segment.missing > 0 { parts.append(.gap(segment.missing)) }
            next = segment.sequence &+ UInt32(truncatingIfNeeded: segment.bytes.count + segment.missing)
        }
        return parts
    }
}
