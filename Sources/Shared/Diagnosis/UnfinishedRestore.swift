import QueueCore
package import StormoClient
package import Wire

/// A cluster into which a backup is being restored, or was in part: until the end a key of the system names the backup.
package enum UnfinishedRestore {
    /// Where the name is.
    package static let key = TimerKey.restore

    /// The backup that is not there as a whole; nil when there is none.
    package static func backup(in client: StormoClient) async throws(ClientError) -> String? {
        try await client.get(key).map { String(decoding: $0.value, as: UTF8.self) }
    }

    static func problem(ofTopic name: String) -> Problem {
        Problem(
            .unfinishedRestore,
            "the restore of topic '\(name)' has not ended, so its delayed records and schedules wait",
            fix:
                "wait for its end; if it has failed, run it again, or keep the topic as it is with 'stormo backup abandon \(name)'"
        )
    }
}
