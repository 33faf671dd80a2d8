import Logging
import QueueCore
import Wire

/// Deletes the copies of settled messages. A copy is written before the state refers to it, so it also stays until the expiry
/// in its name, which then lies at least seven days ahead.
struct CopySweep: Sendable {
    /// How often a client that works on a queue sweeps it, in milliseconds.
    static let intervalMs: UInt64 = 3_600_000

    private let queue: OpenQueue

    init(_ queue: OpenQueue) { self.queue = queue }

    /// The next sweep makes up for a failure.
    func run() async {
        let (client, nowMs) = (queue.client, queue.client.router.nowMs)
        do throws(ClientError) {
            try await client.forEachPage(prefix: QueueAttachment.prefix(of: queue.name).description, keysOnly: true) {
                items throws(ClientError) in
                var expired: [UInt32: [(offset: Offset, copy: QueueAttachment)]] = [:]
                for address in items.compactMap({ QueueAttachment.Address($0.key) })
                where address.id == queue.definition.id {
                    guard case .copy(let offset, let expiryMs) = address.attachment, expiryMs < nowMs else { continue }
                    expired[address.partition, default: []].append((offset, address.attachment))
                }
                for (index, copies) in expired { try await deleteSettled(copies, in: queue.partition(index)) }
            }
        } catch { client.router.engine.logger.info("old copies of queue '\(queue.name)' are left: \(error)") }
    }

    private func deleteSettled(_ copies: [(offset: Offset, copy: QueueAttachment)], in partition: QueuePartition)
        async throws(ClientError)
    {
        let state = try await partition.state()
        var shelves = QueueShelves()
        while case let missing = shelves.missing(in: state), !missing.isEmpty {
            for case (.shelf(let id), let bytes) in try await partition.load(missing) {
                // The state has changed since, and the shelf's messages may be on another one.
                guard bytes != nil, (try? shelves.insert(bytes, id: id)) != nil else { return }
            }
        }
        await partition.delete(copies.filter { !state.needsCopy(of: $0.offset, in: shelves) }.map(\.copy))
    }
}
