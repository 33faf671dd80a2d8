/// A straight piece of a flight, with the time at which it is flown.
struct Passage: Sendable {
    enum Kind: Sendable {
        case takeOff, flight
        /// The time after a landing in which the site is kept free for a take-off.
        case turnaround
        /// A stray vehicle is here at this time if it flies on or returns as expected.
        case predicted
        /// A stray vehicle may be anywhere on the passage at any time. It is likely to be where it was last heard.
        case possible, likely

        var isLasting: Bool { self == .possible || self == .likely }
        var isStray: Bool { isLasting || self == .predicted }
    }

    /// The longest piece on the ground, in metres.
    static let lengthMaxM = 120.0

    var track: Capsule
    var heightsM: (start: Double, end: Double)
    var startMs: Double
    var endMs: Double
    /// The drone may be this much early or late.
    var slackMs: Double
    var kind = Kind.flight

    func delayed(byMs delay: Double) -> Passage {
        var passage = self
        (passage.startMs, passage.endMs) = (startMs + delay, endMs + delay)
        return passage
    }

    func with(kind: Kind) -> Passage {
        var passage = self
        passage.kind = kind
        return passage
    }

    func lasting(as kind: Kind, fromMs: Double, heightsM: (Double, Double)) -> Passage {
        Passage(track: track, heightsM: heightsM, startMs: fromMs, endMs: .infinity, slackMs: slackMs, kind: kind)
    }

    /// From 0 at the reserved distance from the other passage to 1 on it, whatever their times.
    func intrusion(into other: Passage) -> Double {
        let vertical = max(0, gapM(to: other.heightsM)) / Reservations.verticalM
        return vertical >= 1 ? 0 : max(0, 1 - max(vertical, track.distance(to: other.track) / Reservations.horizontalM))
    }

    /// The delays of this passage with which it would be near the other while that one is near it.
    func delaysMs(meeting other: Passage) -> Range<Double> {
        let (own, others, slack) = (timesMs(near: other), other.timesMs(near: self), slackMs + other.slackMs)
        return others.start - own.end - slack..<others.end - own.start + slack
    }

    /// Climbs and descents meet each other as a whole, so that one drone at a time uses a site.
    private func timesMs(near other: Passage) -> (start: Double, end: Double) {
        if kind.isLasting { return (startMs, endMs) }
        let along = track.b - track.a
        var (ends, margin) = ((0.0, 1.0), 0.0)
        if levelM != nil, along.dot(along) > 1 {
            let scale = 1 / along.dot(along)
            ends = ((other.track.a - track.a).dot(along) * scale, (other.track.b - track.a).dot(along) * scale)
            margin = Reservations.horizontalM / along.length
        } else if levelM == nil, let level = other.levelM, level > 0 {
            let rise = heightsM.end - heightsM.start
            let share = (level - heightsM.start) / rise
            (ends, margin) = ((share, share), AirspaceRules.levelStepM / abs(rise))
        }
        func timeMs(_ share: Double) -> Double { startMs + (endMs - startMs) * min(1, max(0, share)) }
        return (timeMs(min(ends.0, ends.1) - margin), timeMs(max(ends.0, ends.1) + margin))
    }

    /// The part that is flown within a span of time; nil if there is none.
    func part(fromMs: Double, toMs: Double) -> Passage? {
        guard fromMs <= endMs, startMs <= toMs else { return nil }
        if kind.isLasting { return self }
        let duration = max(endMs - startMs, 1e-9)
        let (first, last) = (max(0, (fromMs - startMs) / duration), min(1, (toMs - startMs) / duration))
        let (along, rise) = (track.b - track.a, heightsM.end - heightsM.start)
        var part = self
        part.track = Capsule(a: track.a + along * first, b: track.a + along * last)
        part.heightsM = (heightsM.start + rise * first, heightsM.start + rise * last)
        return part
    }

    /// The vertical distance from a span of heights; at most 0 if they overlap.
    func gapM(to other: (start: Double, end: Double)) -> Double {
        max(
            min(heightsM.start, heightsM.end) - max(other.start, other.end),
            min(other.start, other.end) - max(heightsM.start, heightsM.end))
    }
}

/// The passages of all flights, indexed by height and place.
struct Reservations: Sendable {
    struct Entry: Sendable {
        let droneID: String
        let passage: Passage
    }

    /// Reservations keep more than the minima of ``ProximityWatch``, because no drone flies exactly.
    fileprivate static let (horizontalM, verticalM) = (45.0, 13.0)

    /// One grid for each level, and one for all climbs and descents. A number names the drone, because it is cheaper to copy.
    private var layers: [(levelM: Double?, grid: PointGrid<(number: Int, passage: Passage)>)] = []
    private var flights: [String: (number: Int, passages: [Passage])] = [:]
    private var droneIDs: [Int: String] = [:]
    private var lastNumber = 0

    func passages(of droneID: String) -> [Passage] { flights[droneID]?.passages ?? [] }

    /// Replaces a drone's passages.
    mutating func reserve(_ passages: [Passage], for droneID: String) {
        if let old = flights.removeValue(forKey: droneID) {
            droneIDs[old.number] = nil
            for index in layers.indices {
                let places = old.passages.filter { $0.levelM == layers[index].levelM }.map(\.track.middle)
                layers[index].grid.remove(at: places) { $0.number == old.number }
            }
        }
        guard !passages.isEmpty else { return }
        lastNumber += 1
        (flights[droneID], droneIDs[lastNumber]) = ((lastNumber, passages), droneID)
        for passage in passages {
            let index = layers.firstIndex { $0.levelM == passage.levelM } ?? layers.count
            if index == layers.count {
                layers.append((passage.levelM, PointGrid(reachM: Passage.lengthMaxM + Self.horizontalM)))
            }
            layers[index].grid.insert((lastNumber, passage), at: passage.track.middle)
        }
    }

    /// The reserved passages that this one meets if it is flown with one of the delays.
    /// - Parameter comparisons: grows by the number of passages that were examined.
    func entries(meeting passage: Passage, delaysMs: ClosedRange<Double>, comparisons: inout Int) -> [Entry] {
        guard !flights.isEmpty else { return [] }
        let middle = passage.track.middle
        let reachM = (middle - passage.track.a).length + Self.horizontalM + Passage.lengthMaxM / 2
        var entries: [Entry] = []
        for (levelM, grid) in layers where levelM.map({ passage.gapM(to: ($0, $0)) < Self.verticalM }) ?? true {
            let found = grid.elements(near: middle) { _, other in
                comparisons += 1
                let offset = other.track.middle - middle
                guard offset.dot(offset) <= reachM * reachM, passage.delaysMs(meeting: other).overlaps(delaysMs) else {
                    return false
                }
                return switch (passage.kind, other.kind) {
                case (.takeOff, .turnaround), (.turnaround, .takeOff): false
                default:
                    passage.gapM(to: other.heightsM) < Self.verticalM
                        && passage.track.distance(to: other.track) < Self.horizontalM
                }
            }
            for (number, other) in found { entries.append(Entry(droneID: droneIDs[number] ?? "", passage: other)) }
        }
        return entries
    }
}

extension Passage {
    /// Nil for a climb or a descent.
    fileprivate var levelM: Double? { heightsM.start == heightsM.end ? heightsM.start : nil }
}

extension Capsule {
    fileprivate var middle: Vector { (a + b) * 0.5 }
}
