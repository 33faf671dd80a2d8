import StormoClient
import Synchronization
import Wire

/// Reads of what many ask for at the same moment, as when a page with one key on it is opened by a crowd. Who asks while a read is under
/// way shares the next one: every answer is of a read that began after it was asked for, and so has every write acknowledged before.
final class SharedReads<Question: Hashable & Sendable, Answer: Sendable>: Sendable {
    typealias Done = @Sendable (Answer) -> Void

    private struct Caller {
        let trace: TraceContext?
        let done: Done
    }

    /// Finds an answer, and gives it once on any thread.
    private let read: @Sendable (Question, TraceContext?, _ done: @escaping Done) -> Void
    /// Counts whoever is answered by the read of another.
    private let countShared: @Sendable (_ callers: Int) -> Void
    /// Who waits for the next read, by what is being read.
    private let waiting = Mutex<[Question: [Caller]]>([:])

    init(
        countShared: @escaping @Sendable (_ callers: Int) -> Void = { _ in },
        read: @escaping @Sendable (Question, TraceContext?, _ done: @escaping Done) -> Void
    ) {
        self.countShared = countShared
        self.read = read
    }

    /// Gives the answer once, on any thread. Who wants a trace recorded has a read of his own in it.
    func answer(_ question: Question, trace: TraceContext? = nil, _ done: @escaping Done) {
        if trace?.isSampled == true { return read(question, trace, done) }
        let caller = Caller(trace: trace, done: done)
        let isFirst = waiting.withLock { waiting in
            guard let index = waiting.index(forKey: question) else {
                waiting[question] = []
                return true
            }
            waiting.values[index].append(caller)
            return false
        }
        if isFirst { ask(question, for: caller, and: []) }
    }

    private func ask(_ question: Question, for first: Caller, and others: [Caller]) {
        if !others.isEmpty { countShared(others.count) }
        read(question, first.trace) { answer in
            let next = self.waiting.withLock { waiting in
                let next = waiting.removeValue(forKey: question) ?? []
                if !next.isEmpty { waiting[question] = [] }
                return next
            }
            if let caller = next.first { self.ask(question, for: caller, and: Array(next.dropFirst())) }
            first.done(answer)
            for caller in others { caller.done(answer) }
        }
    }
}

extension SharedReads {
    /// Shares reads that are made by a task on the event loop of `client`.
    convenience init<Value>(
        on client: StormoClient, _ read: @escaping @Sendable (Question) async throws(ClientError) -> Value
    ) where Answer == Result<Value, ClientError> {
        self.init { question, _, done in
            Task.detached(executorPreference: client.taskExecutor) {
                do throws(ClientError) { done(.success(try await read(question))) } catch { done(.failure(error)) }
            }
        }
    }

    func answer(_ question: Question) async -> Answer {
        await withCheckedContinuation { next in answer(question) { next.resume(returning: $0) } }
    }
}
