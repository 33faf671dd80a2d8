import QueueCore
import StormoClient
import Wire

/// The records of a backup that wait for a delay. Their keys hold times of the saved cluster, whose lead may differ from this one's.
struct SavedDelays: Sendable {
    /// The keys as they were saved; empty if neither cluster has a lead.
    private var keys: Set<Key> = []
    /// Turns their times into times of day.
    private let leadMs: Int64
    /// What is subtracted from their times.
    private var shiftMs: Int64

    init(in entry: BackupFolder.Entry, for client: StormoClient) throws {
        let times = SavedTimes(in: entry.manifest, for: client)
        let (savedLeadMs, presentLeadMs) = (times.saved.leadMs, times.present.leadMs)
        leadMs = times.delayLeadMs
        shiftMs = times.shiftMs
        guard savedLeadMs != 0 || presentLeadMs != 0 else { return }
        let records = try SavedKeys(in: entry, under: [TimerKey.recordPrefix])
        while let item = try records.next() {
            if try WaitingRecord(item.value).isDelay(underLeadMs: savedLeadMs) { keys.insert(Key(item.key)) }
        }
    }

    /// For a topic that has gone on since the backup: its times still hold.
    var unshifted: SavedDelays {
        var same = self
        same.shiftMs = 0
        return same
    }

    /// The time of day at which the record with this saved key is due.
    func dueMs(ofRecord key: Key) -> UInt64 {
        (TimerKey.dueMs(of: key) ?? 0).less(keys.contains(key) ? leadMs : 0)
    }

    /// What is stored for a saved key. A record that moves gains a pointer, because its generated id names the old time.
    func restored(_ item: KeyPart.Item) throws -> [KeyPart.Item] {
        guard shiftMs != 0, let saved = try Self.record(namedBy: item), keys.contains(saved),
            case .record(let topic, let savedMs, let text)? = TimerKey(saved)
        else { return [item] }
        let (id, dueMs) = (TimerID(topic: topic, text), savedMs.less(shiftMs))
        let pointer = KeyPart.Item(key: id.pointer.bytes, value: TimerID.pointerValue(dueMs: dueMs))
        guard item.key == saved.bytes else { return [pointer] }
        let old = try WaitingRecord(item.value)
        let new = WaitingRecord(old.record, partition: old.partition, hasPointer: true, basis: .delay)
        return [KeyPart.Item(key: id.key(dueMs: dueMs).bytes, value: try new.encoded())]
            + (old.hasPointer ? [] : [pointer])
    }

    /// The key of the delayed record that an item is, or points to.
    static func record(namedBy item: KeyPart.Item) throws -> Key? {
        if item.key.starts(with: TimerKey.recordPrefix) { return Key(item.key) }
        return try TimerID(pointer: Key(item.key))?.key(pointedTo: item.value)
    }
}
