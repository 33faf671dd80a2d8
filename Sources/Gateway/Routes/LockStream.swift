import JSON
import StormoClient

/// The holders of one lock as an event stream. Its events have no ids, because a position in a watch would reveal the token.
struct LockStream: Sendable {
    let context: GatewayContext
    let name: String

    private enum Step: Sendable {
        /// The next holder, and the iterator that continues after it.
        case holder(HeldLock?, LockWatch.Iterator)
        /// Time to check whether the gateway drains or the connection needs a comment.
        case pause
    }

    /// Throws 503 when too many watches are open.
    func response(to call: Call) async throws -> Response {
        let slot = try context.watchers.acquire(for: call)
        var holders = context.client.watchLock(name).makeAsyncIterator()
        do { try await holders.open() } catch {
            slot.release()
            throw error
        }
        return .events { [holders] writer in
            defer { slot.release() }
            try await writer.send(Array("retry: 2000\n\n".utf8))
            try await stream(holders, to: writer)
        }
    }

    private func stream(_ first: LockWatch.Iterator, to writer: ResponseWriter) async throws {
        let limits = context.configuration.limits
        try await withThrowingTaskGroup(of: Step.self) { group in
            defer { group.cancelAll() }
            group.addTask { try await next(first) }
            group.addTask { try await pause() }
            var silentMs: UInt64 = 0
            while let step = try await group.next(), !context.isDraining {
                switch step {
                case .holder(let holder, let holders):
                    try await writer.send(event(holder))
                    group.addTask { try await next(holders) }
                case .pause:
                    group.addTask { try await pause() }
                    silentMs += limits.watchPauseMs
                    guard silentMs >= limits.streamCommentMs else { continue }
                    try await writer.send(ServerSentEvent.comment)
                }
                silentMs = 0
            }
        }
    }

    private func next(_ holders: LockWatch.Iterator) async throws -> Step {
        var holders = holders
        guard let holder = try await holders.next() else { throw CancellationError() }
        return .holder(holder, holders)
    }

    private func pause() async throws -> Step {
        try await Task.sleep(for: .milliseconds(context.configuration.limits.watchPauseMs))
        return .pause
    }

    private func event(_ holder: HeldLock?) -> [UInt8] {
        var json = JSONWriter(capacity: 256)
        json.object {
            $0.member("name", name)
            if let holder { $0.member("owner", holder.owner) }
        }
        return Array("event: \(holder == nil ? "free" : "held")\ndata: ".utf8) + json.bytes + Array("\n\n".utf8)
    }
}
