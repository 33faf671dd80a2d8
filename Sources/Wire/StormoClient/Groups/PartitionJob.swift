/// The work of a group's member on one partition, for as long as it holds that partition.
package struct PartitionJob: Sendable {
    let handle: @Sendable ([PositionedRecord]) async throws -> Void
    private let companion: (@Sendable () async -> Void)?

    /// Creates a job. `companion` runs beside `handle` and is cancelled when the partition is lost. If it returns first, the
    /// member gives the partition back, and takes it again with a new job.
    package init(
        handle: @escaping @Sendable ([PositionedRecord]) async throws -> Void,
        companion: (@Sendable () async -> Void)? = nil
    ) {
        self.handle = handle
        self.companion = companion
    }

    /// Runs `read` and the companion until one of them ends.
    func run(_ read: @escaping @Sendable () async -> Void) async {
        guard let companion else { return await read() }
        await withTaskGroup { group in
            group.addTask(operation: read)
            group.addTask(operation: companion)
            await group.next()
            group.cancelAll()
        }
    }
}
