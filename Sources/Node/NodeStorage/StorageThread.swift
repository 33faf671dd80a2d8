import Glibc

/// A thread of the storage. It takes no signals: those are for the threads of the process that wait for them.
struct StorageThread: Sendable {
    private let handle: pthread_t

    private final class Start: Sendable {
        let name: String
        let isInBackground: Bool
        let body: @Sendable () -> Void

        init(name: String, isInBackground: Bool, body: @escaping @Sendable () -> Void) {
            self.name = name
            self.isInBackground = isInBackground
            self.body = body
        }
    }

    /// Linux's `SCHED_BATCH`: the thread has a full share of the CPU, but preempts no other when it wakes. A lower share
    /// would stall the writers that wait for it whenever the host is busy.
    private static let backgroundPolicy: Int32 = 3

    /// Starts a thread; `name` has at most 15 bytes and is what debuggers and `top -H` show.
    init(
        name: String, isInBackground: Bool = false, _ body: @escaping @Sendable () -> Void
    ) throws(StorageOpenError) {
        var all = sigset_t()
        var previous = sigset_t()
        sigfillset(&all)
        pthread_sigmask(SIG_SETMASK, &all, &previous)
        defer { pthread_sigmask(SIG_SETMASK, &previous, nil) }
        let start = Unmanaged.passRetained(Start(name: name, isInBackground: isInBackground, body: body))
        var handle = pthread_t()
        let code = pthread_create(
            &handle, nil,
            { argument in
                guard let argument else { return nil }
                let start = Unmanaged<Start>.fromOpaque(argument).takeRetainedValue()
                StorageThread.label(start.name)
                // Only a help as well: where it is refused the thread goes on as it is.
                if start.isInBackground {
                    var parameters = sched_param()
                    sched_setscheduler(0, StorageThread.backgroundPolicy, &parameters)
                }
                start.body()
                return nil
            }, start.toOpaque())
        guard code == 0 else {
            start.release()
            throw .thread(code: code)
        }
        self.handle = handle
    }

    // Only a help for those who look at the process; it may fail.
    private static func label(_ name: String) {
        let file = open("/proc/thread-self/comm", O_WRONLY | O_CLOEXEC)
        guard file >= 0 else { return }
        // The system takes no write at an offset here.
        _ = Array(name.utf8).withUnsafeBytes { write(file, $0.baseAddress, $0.count) }
        close(file)
    }

    /// Waits for the end of the thread; call it once.
    func join() { pthread_join(handle, nil) }
}
