package import NIOCore

/// Runs tasks and closures on one event loop. Work that stays on the thread of its socket wakes no other thread, which would cost more
/// than most requests do. Everything that arrives before the loop looks shares one wake-up.
package final class LoopExecutor: TaskExecutor {
    package let loop: any EventLoop
    private let closures = LoopInbox<@Sendable () -> Void>()
    private let jobs = LoopInbox<UnownedJob>()

    package init(_ loop: any EventLoop) { self.loop = loop }

    /// Whether the caller runs on the loop.
    package var isCurrent: Bool { loop.inEventLoop }

    /// Runs `work` on the loop, later.
    package func run(_ work: @escaping @Sendable () -> Void) {
        if closures.add(work) { loop.execute { for work in self.closures.takeAll() { work() } } }
    }

    /// Runs a job of a task on the loop, later.
    package func enqueue(_ job: consuming ExecutorJob) {
        guard jobs.add(UnownedJob(job)) else { return }
        loop.execute { for job in self.jobs.takeAll() { job.runSynchronously(on: self.asUnownedTaskExecutor()) } }
    }
}
