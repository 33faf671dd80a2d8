import Wire
import WireProbe

/// Counts frames by message type, peer, key and topic. Keys and topics may be many: of these the most frequent are found in
/// bounded memory with the Space-Saving algorithm (Metwally, Agrawal and El Abbadi 2005).
struct FrameCensus {
    /// The most frequent names among many. Each count is at most `error` too high.
    struct Heavy {
        private struct Entry {
            var name: [UInt8]
            var frames: UInt64
            var bytes: UInt64
            var error: UInt64
        }

        /// Names that are counted at the same time.
        static let entriesMax = 1_000

        // A heap by frames, the least first, and where each name stands in it.
        private var heap: [Entry] = []
        private var places: [[UInt8]: Int] = [:]

        mutating func count(_ name: [UInt8], bytes: Int) {
            if let place = places[name] {
                heap[place].frames += 1
                heap[place].bytes += UInt64(bytes)
                sink(place)
            } else if heap.count < Self.entriesMax {
                heap.append(Entry(name: name, frames: 1, bytes: UInt64(bytes), error: 0))
                places[name] = heap.count - 1
                rise(heap.count - 1)
            } else {
                // The rarest one gives its place, and its count, which the new one may have had.
                let least = heap[0]
                places[least.name] = nil
                heap[0] = Entry(
                    name: name, frames: least.frames + 1, bytes: UInt64(bytes), error: least.frames)
                places[name] = 0
                sink(0)
            }
        }

        private mutating func rise(_ start: Int) {
            var place = start
            while place > 0, heap[place].frames < heap[(place - 1) / 2].frames {
                exchange(place, (place - 1) / 2)
                place = (place - 1) / 2
            }
        }

        private mutating func sink(_ start: Int) {
            var place = start
            while true {
                var least = place
                for child in [2 * place + 1, 2 * place + 2] where child < heap.count {
                    if heap[child].frames < heap[least].frames { least = child }
                }
                guard least != place else { return }
                exchange(place, least)
                place = least
            }
        }

        private mutating func exchange(_ a: Int, _ b: Int) {
            heap.swapAt(a, b)
            places[heap[a].name] = a
            places[heap[b].name] = b
        }

        /// The greatest first.
        func top(_ count: Int, _ kind: Counts.Kind) -> [Counts.Count] {
            heap.map { Counts.Count(kind: kind, name: $0.name, frames: $0.frames, bytes: $0.bytes, error: $0.error) }
                .greatest(count)
        }
    }

    private var types: [UInt16: (frames: UInt64, bytes: UInt64)] = [:]
    private var peers = Heavy()
    private var keys = Heavy()
    private var topics = Heavy()
    private var sinceMs: UInt64
    /// Frames looked at, and those of them that are counted here.
    private var looked: UInt64 = 0
    private var counted: UInt64 = 0

    /// Counts from now on, by the monotonic clock.
    init(nowMs: UInt64) { sinceMs = nowMs }

    /// Counts a frame, unless another node counts it, which receives it.
    mutating func count(_ passing: FrameTap.Passing) {
        looked += 1
        guard passing.isReceived || !passing.isToNode else { return }
        counted += 1
        let size = passing.bytes.count
        types[passing.message.type.rawValue, default: (0, 0)].frames += 1
        types[passing.message.type.rawValue, default: (0, 0)].bytes += UInt64(size)
        peers.count(Array(passing.peer.utf8), bytes: size)
        // Each request counts once, and what it causes between nodes does not.
        guard passing.isReceived, !passing.message.type.isBetweenNodes else { return }
        let subject = FrameSubject(passing.message)
        if let key = subject.key { keys.count(key, bytes: size) }
        if let topic = subject.topic { topics.count(Array("\(topic)".utf8), bytes: size) }
    }

    /// Hands over what was counted, and begins again.
    mutating func take(_ entries: Int, skipped: UInt64, nowMs: UInt64) -> Counts {
        let byType = types.map { type, sum in
            Counts.Count(kind: .type, name: Array("\(type)".utf8), frames: sum.frames, bytes: sum.bytes, error: 0)
        }
        // Of those that nobody has looked at, as many would have counted.
        let missed = looked == 0 ? Double(skipped) : Double(skipped) * Double(counted) / Double(looked)
        let counts = Counts(
            elapsedMs: nowMs - min(nowMs, sinceMs), skipped: UInt64(missed),
            counts: byType.greatest(entries) + peers.top(entries, .peer) + keys.top(entries, .key)
                + topics.top(entries, .topic))
        self = FrameCensus(nowMs: nowMs)
        return counts
    }
}

extension [Counts.Count] {
    /// The first ones by frames; equal ones by name, so that the order is the same everywhere.
    fileprivate func greatest(_ count: Int) -> [Counts.Count] {
        Array(
            sorted { a, b in
                a.frames == b.frames ? a.name.lexicographicallyPrecedes(b.name) : a.frames > b.frames
            }.prefix(count))
    }
}
