import NodeCore
import StormoClient
import Wire

/// The state of a running cluster as `BackupRun` reads it.
protocol BackupSource: Sendable {
    func value(of key: Key) async throws -> VersionedValue?

    /// Calls `body` for each key that has a value, in order. An empty prefix leaves out the system's keys.
    func forEachValue(prefix: [UInt8], _ body: (Key, VersionedValue) throws -> Void) async throws

    /// The registers of all queues, as `QueueBackup` saves them.
    func queueRegisters() async throws -> [(Key, VersionedValue)]

    /// No key can be read after this call.
    func topics() async throws -> [SourceTopic]

    /// The transactions whose records the logs may lack.
    var plans: CommittedPlans { get }
}

struct SourceTopic: Sendable {
    let register: TopicRegister
    /// While it stays the same, the topic was not compacted meanwhile. Nil if that is not known.
    var revision: String? = ""
    /// Returns the logs of a partition, any one of which may be saved; none if it never had a record.
    let logs: @Sendable (_ partition: UInt32) async throws -> [SourceLog]
}

struct SourceLog: Sendable {
    let offsets: Range<Offset>
    /// Returns batches from the one that holds an offset on.
    let batches: @Sendable (_ from: Offset) async throws -> [RecordBatch]
}
