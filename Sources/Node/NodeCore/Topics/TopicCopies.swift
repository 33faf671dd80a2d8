import QueueCore
import Wire

extension NodeContext {
    /// Answers with a page of this node's own copies of the topics' or queues' registers, tombstones included. No quorum vouches for it.
    mutating func listCopies(_ request: Message, _ header: FrameHeader, from peer: NodeID, on channel: ChannelID) {
        let (prefix, after): ([UInt8], [UInt8]) =
            switch request {
            case .topicCopiesRequest(let ask): (TopicRegister.keyPrefix, ask.after)
            case .queueCopiesRequest(let ask): (QueueKey.prefix.bytes, ask.after)
            default: preconditionFailure("a \(request.type) asks for no copies")
            }
        let query = RegisterQuery(
            .keys(prefix: prefix, after: after, isDescending: false),
            limit: WireLimits.scanItemsMax, bytesMax: limits.memory.pageBytes, omitsValues: true)
        guard isLoaded(.registers(query), orPark: .request(channel, peer: peer, header, request)) else { return }
        do throws(StoreError) {
            let page = ReplicaPage(try store.registers(query))
            let items = page.items.map { item in
                var cell = item.accepted.cell
                if case .value = cell.content { cell.content = .value([]) }
                return ScanItem(key: item.key, cell: cell)
            }
            let answer = ScanAnswer(items: items, resumeAfter: page.hasMore ? items.last?.key.bytes : nil)
            reply(channel, header.requestID, .scanAnswer(answer))
        } catch {
            counters[.storeErrors] += 1
            _ = noticeDamage(error)
            refuse(channel, header.requestID, .internalError, "\(identity.name): \(error)")
        }
    }
}
