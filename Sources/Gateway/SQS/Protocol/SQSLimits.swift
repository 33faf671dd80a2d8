/// The bounds of the SQS interface. Those without a reason are Amazon's.
enum SQSLimits {
    /// A message or a batch, in bytes. With its headers it must fit into a delayed record.
    static let messageBytesMax = 990_000
    /// A request's body, in bytes. Escapes make a message up to six times as long.
    static let bodyBytesMax = 6 << 20
    /// No `ReceiveMessage` in a form is expected to have more bytes.
    static let receiveBytesMax = 8 << 10
    /// The fields of a form, or the values of a JSON body. A full batch has about 600.
    static let fieldsMax = 2_000
    /// The parts of a field's name. The longest known one has seven.
    static let fieldDepthMax = 10
    static let batchEntriesMax = 10
    static let messageAttributesMax = 10
    /// A trace header does not count towards its message's size, so it needs a bound of its own.
    static let traceBytesMax = 512
    /// A queue's attribute is stored as it was written, white space included.
    static let attributeBytesMax = 1_024
    static let nameBytesMax = 80
    static let tagsMax = 50
    static let pageMax = 1_000
    static let delaySeconds = 0...900
    static let waitSeconds = 0...20
    static let visibilitySeconds = 0...43_200
    static let movesPerSecond = 1...500
    /// The move tasks of a queue that are listed, and for how long after the last change.
    static let moveTasksMax = 10
    static let moveTasksKeptMs: UInt64 = 14 * 86_400_000
    /// The queues to which one task returns messages. It stores their names with each batch.
    static let moveTargetsMax = 100
    /// The move tasks that a gateway runs at once. Further ones wait.
    static let runningMovesMax = 100
    /// How long the time of a message's first receive is stored: the default retention.
    static let firstReceiveKeptMs: UInt64 = 4 * 86_400_000
    /// How long a receive waits for those times, before it returns later ones.
    static let firstReceiveWaitMs: UInt64 = 500
    static let deduplicationMs: UInt64 = 300_000
    static let clockSkewMs: UInt64 = 900_000
    /// How long an action is retried, which outlasts a failover.
    static let retryMs: UInt64 = 4_000
    /// The shortest duration of a receive that failed, so that workers do not spin.
    static let failedReceiveMs: UInt64 = 1_000
    /// The pause between two warnings about failed receives.
    static let warningPauseMs: UInt64 = 10_000
    /// How long a gateway uses a cached definition. A change waits as long before its response.
    static let definitionMs: UInt64 = 250
    /// The definitions, and the signing keys, that a gateway caches.
    static let cacheEntriesMax = 1_024
}
