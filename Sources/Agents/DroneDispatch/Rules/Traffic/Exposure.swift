/// Measures how near a flight comes to the traffic that cannot give way to it. It ranks the flights of a vehicle that has no free one.
struct Exposure {
    /// The exposure of one sample at the very place where another vehicle is expected. A merely possible place counts 1.
    static let collision = 10_000.0
    private static let (sampleSeconds, horizonSeconds) = (2.0, 70.0)
    /// Within this time, every other drone that follows its orders has stopped or made way.
    private static let reactionSeconds = 8.0

    let limits: TrafficLimits
    let startMs: Double
    /// The stretches that the drones nearby fly before they can stop.
    let neighbours: [Passage]
    let obstacles: SlotSearch.Obstacles

    /// 0 for a flight that keeps the reserved distances. An intrusion weighs more the deeper and the sooner it is.
    func measure(_ passages: [Passage]) -> Double {
        var (sum, seconds) = (0.0, Self.sampleSeconds)
        for passage in passages where passage.kind != .turnaround && seconds <= Self.horizonSeconds {
            let strays = obstacles(passage, 0...0).filter(\.kind.isStray)
            while seconds <= Self.horizonSeconds, case let atMs = startMs + limits.ms(seconds),
                let own = passage.part(fromMs: atMs, toMs: atMs)
            {
                var worst = 0.0
                for other in strays {
                    let part = other.part(fromMs: atMs - limits.toleranceMs, toMs: atMs + limits.toleranceMs)
                    guard let depth = part.map(own.intrusion), depth > 0 else { continue }
                    worst = max(worst, 1 + depth + (other.kind == .possible ? 0 : Self.collision * depth * depth))
                }
                for other in neighbours where seconds <= Self.reactionSeconds {
                    let depth = own.intrusion(into: other)
                    worst = max(worst, 4 * Self.collision * depth * depth)
                }
                sum += worst / (1 + seconds / Self.reactionSeconds)
                seconds += Self.sampleSeconds
            }
        }
        return sum
    }
}
