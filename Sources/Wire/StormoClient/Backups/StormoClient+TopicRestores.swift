import QueueCore
import Wire

/// The pauses of timers that unfinished restores of single topics leave.
extension StormoClient {
    /// The names of the topics whose restore has begun, and has neither ended nor lost its topic.
    package func topicsBeingRestored() async throws(ClientError) -> [String] {
        let prefix = TimerKey.pause(of: "")
        var names: [String] = []
        for item in try await scanAll(prefix: prefix.description) {
            let name = String(decoding: item.key.bytes.dropFirst(prefix.bytes.count), as: UTF8.self)
            let present = try await router.topicDirectory.askedNow(name)?.id
            if TimerPause(item.cell.value(atMs: 0) ?? []).applies(to: present) { names.append(name) }
        }
        return names
    }

    /// Starts a topic's retention, and lets its timers fire again. Returns false if they were not paused.
    @discardableResult
    package func endRestore(ofTopic name: String) async throws(ClientError) -> Bool {
        let key = TimerKey.pause(of: try Self.checked(name: name, of: "topic"))
        guard let found = try await get(key) else { return false }
        try await startRetention(ofRestoredTopic: name)
        return try await delete(key, if: .version(found.version)).applied
    }
}
