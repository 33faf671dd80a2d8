/// A straight piece of a flight, with the time at which it is flown.
struct Passage: Sendable {
    enum Kind: Sendable {
        case takeOff, flight
        /// The time after a landing in which the site is kept free for a take-off.
        case turnaround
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

    /// The delays of this passage with which it would be flown at the same time as the other.
    func delaysMs(meeting other: Passage) -> Range<Double> {
        let slack = slackMs + other.slackMs
        return other.startMs - endMs - slack..<other.endMs - startMs + slack
    }

    /// The part that is flown within a span of time; nil if there is none.
    func part(fromMs: Double, toMs: Double) -> Passage? {
        guard fromMs <= endMs, startMs <= toMs else { return nil }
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

/// The passages of all flights, indexed by place.
struct Reservations: Sendable {
    struct Entry: Sendable {
        let droneID: String
        let passage: Passage
    }

    /// Reservations keep more than the minima of ``ProximityWatch``, because no drone flies exactly.
    private static let (horizontalM, verticalM) = (45.0, 13.0)

    private var grid = PointGrid<Entry>(reachM: Passage.lengthMaxM + horizontalM)
    private var flights: [String: [Passage]] = [:]

    func passages(of droneID: String) -> [Passage] { flights[droneID] ?? [] }

    /// Replaces a drone's passages.
    mutating func reserve(_ passages: [Passage], for droneID: String) {
        for old in self.passages(of: droneID) { grid.remove(at: old.track.middle) { $0.droneID == droneID } }
        for new in passages { grid.insert(Entry(droneID: droneID, passage: new), at: new.track.middle) }
        flights[droneID] = passages.isEmpty ? nil : passages
    }

    /// The reserved passages that must not be flown at the same time as this one.
    func entries(near passage: Passage) -> [Entry] {
        grid.elements(near: passage.track.middle) { entry in
            switch (passage.kind, entry.passage.kind) {
            case (.takeOff, .turnaround), (.turnaround, .takeOff): false
            default:
                passage.gapM(to: entry.passage.heightsM) < Self.verticalM
                    && passage.track.distance(to: entry.passage.track) < Self.horizontalM
            }
        }
    }
}

extension Capsule {
    fileprivate var middle: Vector { (a + b) * 0.5 }
}
