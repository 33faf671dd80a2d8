import QueueCore

/// An ack, nack, extend or reject that waits for the rounds of its partitions. It is confined to its `QueueEngine`.
final class QueueSettlement {
    struct Outcome: Sendable {
        /// Indices of the stale receipts in the request.
        var stale: [Int] = []
        var letters: [(partition: UInt32, letters: [QueueLetter])] = []
        /// The first failure of a partition. The other partitions may have succeeded.
        var failure: QueueError?
    }

    private var outcome = Outcome()
    private var partitionsLeft: Int
    private let continuation: CheckedContinuation<Outcome, Never>

    init(partitions: Int, continuation: CheckedContinuation<Outcome, Never>) {
        partitionsLeft = partitions
        self.continuation = continuation
    }

    /// Records one partition's result, and resumes the caller after the last one.
    func finish(_ partition: UInt32, places: [Int], _ result: Result<QueueCommandResult, QueueError>) {
        switch result {
        case .success(let result):
            outcome.stale += result.stale.map { places[$0] }
            if !result.letters.isEmpty { outcome.letters.append((partition, result.letters)) }
        case .failure(let error): outcome.failure = outcome.failure ?? error
        }
        partitionsLeft -= 1
        if partitionsLeft == 0 { continuation.resume(returning: outcome) }
    }
}
