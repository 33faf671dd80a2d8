import DequeModule
import Wire

/// Keeps the lanes of one topic, and the lanes that fail, from taking all rounds. A lane beyond its share waits here, in no other
/// lane's way.
struct RoundShares {
    enum Share: Hashable {
        case topic(String)
        /// All lanes whose last round failed.
        case failing
    }

    private let limits: CoreLimits.Timers
    private var running: [Share: Int] = [:]
    /// Only a share that was used up has a line, so there are few.
    private var lines: [(share: Share, lanes: Deque<Key>)] = []
    /// The lanes that run or wait.
    private var shares: [Key: Share] = [:]

    init(limits: CoreLimits.Timers) { self.limits = limits }

    func contains(_ lane: Key) -> Bool { shares[lane] != nil }

    var hasLaneToResume: Bool { lines.contains { hasRoom($0.share) } }

    /// Returns whether the lane may begin a round. If not, `resume` returns it later.
    mutating func begin(_ lane: Key, in share: Share) -> Bool {
        shares[lane] = share
        if hasRoom(share) {
            running[share, default: 0] += 1
            return true
        }
        if let index = lines.firstIndex(where: { $0.share == share }) {
            lines[index].lanes.append(lane)
        } else {
            lines.append((share, [lane]))
        }
        return false
    }

    mutating func end(_ lane: Key) {
        guard let share = shares.removeValue(forKey: lane), let count = running[share] else { return }
        running[share] = count > 1 ? count - 1 : nil
    }

    /// Removes and returns a waiting lane whose share has room.
    mutating func resume() -> Key? {
        guard let index = lines.firstIndex(where: { hasRoom($0.share) }) else { return nil }
        let lane = lines[index].lanes.removeFirst()
        if lines[index].lanes.isEmpty { lines.remove(at: index) }
        shares[lane] = nil
        return lane
    }

    private func hasRoom(_ share: Share) -> Bool {
        running[share] ?? 0 < (share == .failing ? limits.shareRoundsMax.failing : limits.shareRoundsMax.topic)
    }
}
