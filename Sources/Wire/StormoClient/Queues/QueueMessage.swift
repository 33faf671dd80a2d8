public import Wire

/// One delivery of a record to a worker.
public struct QueueMessage: Hashable, Sendable {
    /// Identifies this delivery in an ack, nack, extend or reject, through any client of the cluster.
    public let receipt: QueueReceipt
    /// 1 for the first delivery of the record.
    public let attempt: Int
    public let position: RecordPosition
    public let record: Record

    public init(receipt: QueueReceipt, attempt: Int, position: RecordPosition, record: Record) {
        self.receipt = receipt
        self.attempt = attempt
        self.position = position
        self.record = record
    }
}
