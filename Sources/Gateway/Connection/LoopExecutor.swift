import NIOCore
import WireTransport

/// Runs tasks and closures on one event loop. A request that one thread reads, handles and answers wakes no other thread, which would
/// cost more than most requests do.
final class LoopExecutor: TaskExecutor {
    private let loop: any EventLoop
    private let inbox = LoopInbox<@Sendable () -> Void>()

    init(_ loop: any EventLoop) { self.loop = loop }

    /// Whether the caller runs on the loop.
    var isCurrent: Bool { loop.inEventLoop }

    /// Runs `work` on the loop, later. Everything that arrives until then shares one wake-up.
    func run(_ work: @escaping @Sendable () -> Void) {
        if inbox.add(work) { loop.execute { for work in self.inbox.takeAll() { work() } } }
    }

    func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        loop.execute { job.runSynchronously(on: self.asUnownedTaskExecutor()) }
    }
}
