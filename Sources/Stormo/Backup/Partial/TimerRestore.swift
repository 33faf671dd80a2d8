import QueueCore
import StormoClient
import Wire
import WireTransport

/// Restores the delayed records and schedules of one topic. It keeps those that the cluster has.
///
/// The topic's timers are paused meanwhile. Otherwise one could fire into the unfinished log, or fire and then be restored again.
struct TimerRestore: Sendable {
    /// Keys that are written at the same time.
    private static let keysMax = 64
    /// A record that is due within this time may be on its way into a live topic, in milliseconds.
    private static let marginMs: UInt64 = 10_000

    private let topic: TopicRestore
    private var hasTimers = false
    private(set) var recordCount = 0
    /// The saved schedules that publish to the topic. A copy under another name gets none, because their names are taken.
    private(set) var schedules: [String] = []

    /// Reads all saved keys, and changes nothing.
    init(_ topic: TopicRestore) async throws {
        self.topic = topic
        let keys = try topic.entry.systemKeys()
        while let items = try nextPage(of: keys) {
            if !items.isEmpty { hasTimers = true }
            for key in items.compactMap({ TimerKey(Key($0.key)) }) {
                if case .schedule(let name) = key { schedules.append(name) } else { recordCount += 1 }
            }
        }
    }

    /// Creates the topic, runs `restoreLog`, and stores the timers. They stay paused until `StormoClient.endRestore`.
    ///
    /// - Parameter kept: the cluster's topic if it has all saved records already.
    func run(keeping kept: TopicInfo?, after restoreLog: (TopicInfo) async throws -> Void) async throws -> TopicID {
        let (client, pause) = (topic.client, TimerKey.pause(of: topic.name))
        let earlier = try await BackupRetry.run { try await client.get(pause) }
        let isLive = kept != nil && earlier.map { TimerPause($0.value).applies(to: kept?.id) } != true
        if let kept, isLive, !hasTimers { return kept.id }
        // Waiting timers would fire into a new topic before its id is known here.
        if kept == nil { try await BackupRetry.run { try await client.put(pause, TimerPause(topic: nil).encoded) } }
        let target = try await topic.create()
        try await BackupRetry.run { try await client.put(pause, TimerPause(topic: target.id).encoded) }
        let fromMs = isLive ? client.timeOfDayMs + Self.marginMs : 0
        if kept == nil { try await restoreLog(target) }
        guard hasTimers else { return target.id }
        let saved = try SavedDelays(in: topic.entry, for: client)
        let delays = isLive ? saved.unshifted : saved
        let keys = try topic.entry.systemKeys()
        while let items = try nextPage(of: keys) {
            let waiting = try items.filter {
                try SavedDelays.record(namedBy: $0).map(delays.dueMs) ?? .max >= fromMs
            }
            _ = try await pipelined(try waiting.flatMap(delays.restored), inFlightMax: Self.keysMax) {
                item in
                _ = try await BackupRetry.run {
                    try await client.compareAndSet(renamed(Key(item.key)), item.value, if: .absent)
                }
                topic.progress.add(keys: 1, bytes: item.value.count)
            }
        }
        return target.id
    }

    /// The topic's keys in the next page.
    private func nextPage(of keys: SavedKeys) throws -> [KeyPart.Item]? {
        try keys.nextPage()?.filter { item in
            switch TimerKey(Key(item.key)) {
            case .record(let name, _, _)?: name == topic.saved.name
            case .schedule?: try topic.name == topic.saved.name && StoredSchedule(item.value).topic == topic.name
            case nil: TimerID(pointer: Key(item.key))?.topic == topic.saved.name
            }
        }
    }

    /// A saved key under the topic's name in the cluster.
    private func renamed(_ key: Key) -> Key {
        if case .record(_, let dueMs, let id)? = TimerKey(key) {
            return TimerID(topic: topic.name, id).key(dueMs: dueMs)
        }
        return TimerID(pointer: key).map { TimerID(topic: topic.name, $0.text).pointer } ?? key
    }
}
