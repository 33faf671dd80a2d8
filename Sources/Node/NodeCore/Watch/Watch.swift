import DequeModule
import Wire

/// What a coordinator keeps of one watched prefix, for all that watch it: the states that a majority was found to hold,
/// in the order in which this node found them. A class: the node holds the only reference.
final class Watch {
    /// A request that waits for something to report.
    struct Waiter {
        let channel: ChannelID
        let request: RequestID
        /// Everything up to here has been reported.
        let time: HybridTime
        let untilMs: UInt64
    }

    private struct Reported {
        let cell: Cell
        let at: HybridTime
    }

    let prefix: [UInt8]
    /// Everything found since then is kept; nil until enough members report their changes.
    var since: HybridTime?
    /// The prefix of its feed in `WatchFeeds`.
    var feed: [UInt8]
    /// Pages that are being scanned for clients.
    var pagesInFlight = 0
    /// When it was asked for last; it goes when nobody has for long.
    var usedMs: UInt64
    var waiters: [Waiter] = []
    /// Requests that wait for the members, to begin with a scan.
    var starters: [(channel: ChannelID, request: RequestID, body: WatchRequest)] = []
    var reads = WatchReads()
    var expiries: WatchedExpiries

    /// Bytes of the values that it keeps.
    private(set) var valueBytes = 0

    /// When the latest scans began whose clients knew no key. Any other scan lists every tombstone.
    private(set) var firstScans: [HybridTime] = []
    private static let firstScansMax = 64

    private var states: [Key: Reported] = [:]
    private var order: Deque<(at: HybridTime, key: Key)> = []

    init(prefix: [UInt8], feed: [UInt8], keysMax: Int, nowMs: UInt64) {
        self.prefix = prefix
        self.feed = feed
        expiries = WatchedExpiries(keysMax: keysMax)
        usedMs = nowMs
    }

    /// Whether a client waits for a response.
    var isInUse: Bool { !waiters.isEmpty || !starters.isEmpty || pagesInFlight > 0 }

    func recordFirstScan(at time: HybridTime) { firstScans = firstScans.suffix(Self.firstScansMax - 1) + [time] }

    /// Whether a state of a key is kept.
    func holds(_ key: Key) -> Bool { states[key] != nil }

    /// Takes what a read has found. False when it was reported already, or something later was.
    func found(_ key: Key, _ cell: Cell, at: HybridTime, statesMax: Int) -> Bool {
        if let reported = states[key] {
            guard
                cell.version > reported.cell.version
                    || cell.version == reported.cell.version && cell.content != reported.cell.content
            else { return false }
        }
        let replaced = states.updateValue(Reported(cell: cell, at: at), forKey: key)
        valueBytes += cell.contentBytes - (replaced?.cell.contentBytes ?? 0)
        order.append((at, key))
        while order.count > statesMax { dropOldest() }
        return true
    }

    /// Forgets the oldest state, so that a position before it begins with a scan.
    func dropOldest() {
        guard let oldest = order.popFirst() else { return }
        since = max(since ?? oldest.at, oldest.at)
        guard states[oldest.key]?.at == oldest.at else { return }
        valueBytes -= states.removeValue(forKey: oldest.key)?.cell.contentBytes ?? 0
    }

    /// The states found after a moment, in order, and the moment up to which they are all.
    func states(after time: HybridTime, now: HybridTime, itemsMax: Int, bytesMax: Int) -> ([ScanItem], HybridTime) {
        let low = order.startOfSuffix(where: { $0.at > time })
        var items: [ScanItem] = []
        var bytes = 0
        for entry in order[low...] {
            guard let reported = states[entry.key], reported.at == entry.at else { continue }
            bytes += entry.key.bytes.count + reported.cell.contentBytes
            if items.count >= itemsMax || !items.isEmpty && bytes > bytesMax {
                return (items, HybridTime(entry.at.rawValue - 1))
            }
            items.append(ScanItem(key: entry.key, cell: reported.cell))
        }
        return (items, now)
    }

    /// Forgets everything: positions of before must begin with a scan.
    func reset(keysMax: Int) {
        since = nil
        states = [:]
        valueBytes = 0
        order = []
        reads.dropBacklog()
        expiries = WatchedExpiries(keysMax: keysMax)
    }
}
