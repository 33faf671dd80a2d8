import QueueCore
public import Wire

/// One delivery of a record to a worker.
public struct QueueMessage: Hashable, Sendable {
    /// Identifies this delivery in an ack, nack, extend or reject, through any client of the cluster.
    public let receipt: QueueReceipt
    /// 1 for the first delivery of the record.
    public let attempt: Int
    public let position: RecordPosition
    public let record: Record
    /// The queue's time limit for this attempt, which counts from the delivery.
    public internal(set) var runMsMax: UInt64?
    /// The cluster's time of the previous delivery if the queue still has it, and otherwise of this one.
    var earliestKnownMs: UInt64 = 0

    public init(receipt: QueueReceipt, attempt: Int, position: RecordPosition, record: Record) {
        self.receipt = receipt
        self.attempt = attempt
        self.position = position
        self.record = record
    }

    /// Names the message within its queue, in every attempt and after every redrive.
    public var id: String { position.messageID }

    /// Whether a worker has died with the message. It comes without others, and should not run beside others either.
    public var isAlone: Bool { QueueToken.isAlone(receipt.delivery.token) }

    init(_ handout: QueueHandout, in partition: UInt32, ofQueue id: UInt64, runMsMax: UInt64?) {
        self.init(
            receipt: QueueReceipt(queueID: id, partition: partition, delivery: handout.delivery),
            attempt: handout.attempt,
            position: RecordPosition(partition: partition, offset: handout.delivery.offset), record: handout.record)
        self.runMsMax = runMsMax
        earliestKnownMs = handout.earliestKnownMs
    }
}

extension StormoClient {
    /// The time of day of a message's previous delivery if the queue still has it, and otherwise of this one.
    package func earliestKnownDeliveryMs(of message: QueueMessage) -> UInt64 {
        timeOfDayMs(ofClusterMs: message.earliestKnownMs)
    }
}

extension RecordPosition {
    /// The position as `PARTITION@OFFSET`.
    package var messageID: String { "\(partition)@\(offset)" }

    /// Reads a `messageID`.
    package init?(messageID: String) {
        let parts = messageID.split(separator: "@", omittingEmptySubsequences: false)
        guard parts.count == 2, let partition = UInt32(parts[0]), let offset = Offset(parts[1]) else { return nil }
        self.init(partition: partition, offset: offset)
    }
}
