import Diagnosis
import Gateway
import QueueCore
import StormoClient
import Wire

/// Brings a backup into an empty cluster, of any number of nodes. Offsets stay as they were, so that whatever remembers a place
/// in a topic goes on there.
///
/// A restore that was interrupted is done again: what is there already is the same, and is passed by.
struct RestoreRun: Sendable {
    /// Keys that are written at the same time.
    private static let keysMax = 256

    let client: StormoClient
    let entry: BackupFolder.Entry
    let progress: BackupProgress
    /// Whether another run began it: keys that are there have come from it, or were changed since.
    private var isResumed = false

    /// The restore of a backup; nothing happens before ``run()``.
    init(client: StormoClient, entry: BackupFolder.Entry, progress: BackupProgress) {
        self.client = client
        self.entry = entry
        self.progress = progress
    }

    /// Returns when everything is there. Expired keys are left out.
    mutating func run() async throws {
        isResumed = try await RestoreClaim(client: client, entry: entry).acquire()
        try await bring()
        try await CopiedKey(Accounts.key).updateCopies(in: client)
        try await ClusterLineage.store(ClusterLineage.after(restoring: entry.manifest), in: client)
        try await client.delete(UnfinishedRestore.key)
    }

    private func bring() async throws {
        let logs = entry.manifest.topics.map {
            TopicRestore(client: client, entry: entry, saved: $0, name: $0.name, progress: progress)
        }
        // Such a record has taken the offset of a saved one.
        for log in logs where isResumed {
            let topic = try await log.create()
            if try await log.hasOtherRecords(in: topic) { throw BackupError.publishedMeanwhile(log.name) }
        }
        for log in logs { try await log.appendRecords(to: try await log.create()) }
        let delays = try SavedDelays(in: entry, for: client)
        let times = SavedTimes(in: entry.manifest, for: client)
        let keys = try SavedKeys(in: entry)
        while let page = try keys.nextPage() {
            try await restore(try page.map(times.withQueueTimes).flatMap(delays.restored))
        }
        let firstOffsets = entry.manifest.topics.map { ($0.name, $0.partitions.map(\.firstOffset)) }
        try await QueueBackup.attachRestoredQueues(in: client, firstOffsets: Dictionary(firstOffsets) { $1 })
        for position in entry.manifest.positions {
            _ = try await client.seek(
                group: position.group, topic: position.topic, partition: position.partition,
                to: .offset(position.offset))
        }
        for topic in entry.manifest.topics {
            try await BackupRetry.run { try await client.startRetention(ofRestoredTopic: topic.name) }
        }
    }

    private func restore(_ items: [KeyPart.Item]) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            for (index, item) in items.enumerated() {
                if index >= Self.keysMax { try await group.next() }
                group.addTask { try await restore(item) }
            }
            try await group.waitForAll()
        }
    }

    private func restore(_ item: KeyPart.Item) async throws {
        var ttlMs: UInt64?
        let key = Key(item.key)
        // Releases before 0.5.0 gave the copies of messages an expiry, which an unsettled one must outlast.
        let attachment = QueueAttachment.Address(key)?.attachment
        if let expiryMs = item.expiryMs, attachment == nil || attachment?.expiryMs != nil {
            let nowMs = client.timeOfDayMs
            // The shortest time to live is a second.
            guard expiryMs >= nowMs + 1_000 else { return }
            ttlMs = expiryMs - nowMs
        }
        let isKept = isResumed && key != Accounts.key
        var pause = Backoff(pauseMs: 50...2_000)
        while true {
            do throws(ClientError) {
                if isKept {
                    _ = try await client.compareAndSet(key, item.value, if: .absent, ttlMs: ttlMs)
                } else {
                    try await client.put(key, item.value, ttlMs: ttlMs)
                }
                return progress.add(keys: 1, bytes: item.key.count + item.value.count)
            } catch {
                // Written twice it is the same. Whatever does not pass within many tries is an error.
                if case .refused = error { throw error }
                guard pause.failures < 20 else { throw error }
                try await Task.sleep(for: .milliseconds(pause.nextMs()))
            }
        }
    }
}
