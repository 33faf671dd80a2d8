import DequeModule
import NodeCore
import Synchronization

/// Threads that make the reads of loads, each on a connection of its own.
///
/// A thread works in sessions: it begins a view, makes loads until the queue is empty or `sessionNs` have passed, ends the view, and
/// hands all results to the event loop at once. Reads from the page cache thus share the cost of a view and of waking the loop. A
/// thread wakes another one only when it has waited for the disk, because only then do more threads help.
final class ReaderPool: Sendable {
    private struct State {
        var queue: Deque<Load> = []
        var finished: Deque<Load> = []
        /// Loads that were begun and that the event loop has not taken yet.
        var begun = 0
        /// Bytes of the values in `finished`.
        var finishedBytes = 0
        /// The view in which each thread reads; nil between sessions.
        var sessions: [UInt64?]
        /// The threads that sleep. The last one has the warmest cache and is woken first.
        var sleeping: [Int] = []
        var view: UInt64 = 0
        var isClosing = false
    }

    // Unchecked: the opening thread makes it, and afterwards only its reader thread uses it.
    final class Connection: @unchecked Sendable {
        var reader: StorageReader

        init(_ reader: StorageReader) { self.reader = reader }
    }

    private let state: Mutex<State>
    private let alarms: [Monitor<Bool>]
    private let begunMax: Int
    private let wakesPerSubmit: Int
    private let notice: DurableNotice
    /// The time that the threads have spent reading, in nanoseconds.
    let busyNs = Atomic<UInt64>(0)

    /// No load begins while values of this size wait for the event loop.
    private static let finishedBytesMax = 8 << 20
    private static let sessionNs: UInt64 = 200_000
    /// A load that takes longer has waited for the disk.
    private static let slowLoadNs: UInt64 = 100_000

    /// `begunMax` bounds the results that wait for the event loop.
    init(threads: Int, begunMax: Int, wakesPerSubmit: Int, notice: DurableNotice) {
        state = Mutex(State(sessions: Array(repeating: nil, count: threads)))
        alarms = (0..<threads).map { _ in Monitor(false) }
        self.begunMax = begunMax
        self.wakesPerSubmit = wakesPerSubmit
        self.notice = notice
    }

    // MARK: For the event loop

    func submit(_ loads: [Load]) {
        state.withLock { $0.queue.append(contentsOf: loads) }
        for _ in 0..<min(loads.count, wakesPerSubmit) { wakeOne() }
    }

    /// Removes and returns the finished loads.
    func takeFinished() -> Deque<Load> {
        let (loads, wasBlocked) = state.withLock { state in
            defer {
                state.begun -= state.finished.count
                state.finished = []
                state.finishedBytes = 0
            }
            return (state.finished, !hasRoom(state))
        }
        if wasBlocked { for _ in 0..<min(loads.count, wakesPerSubmit) { wakeOne() } }
        return loads
    }

    /// Marks the sessions that begin from now on.
    func setView(_ view: UInt64) { state.withLock { $0.view = view } }

    /// Whether a load of an earlier view is being read, or waits for `takeFinished`.
    var hasEarlierViews: Bool {
        state.withLock { state in
            let view = state.view
            return state.sessions.contains { $0 ?? view < view } || state.finished.contains { $0.view < view }
        }
    }

    /// Ends each thread after its present load. Queued loads are dropped.
    func close() {
        state.withLock { $0.isClosing = true }
        for alarm in alarms { alarm.change { $0 = true } }
    }

    private func wakeOne() {
        guard let thread = state.withLock({ canBegin($0) ? $0.sleeping.popLast() : nil }) else { return }
        alarms[thread].change { $0 = true }
    }

    // MARK: The threads

    /// The body of a thread.
    func run(_ thread: Int, _ connection: Connection) {
        while let first = awaitLoad(thread) {
            let beganNs = StorageCounters.now()
            var loads: [Load] = []
            var next: Load? = first
            connection.reader.beginView()
            while var load = next {
                for read in load.reads {
                    load.results[read] = Result { () throws(StoreError) in try connection.reader.read(read) }
                }
                loads.append(load)
                let hasTime = StorageCounters.now() - beganNs < Self.sessionNs
                next = hasTime ? state.withLock { begin(&$0, thread) } : nil
            }
            connection.reader.endView()
            // The next session may see other files under the same names.
            connection.reader.closeFiles()
            let tookNs = StorageCounters.now() - beganNs
            busyNs.add(tookNs, ordering: .relaxed)
            let bytes = loads.reduce(0) { $0 + $1.valueBytes }
            state.withLock { state in
                state.sessions[thread] = nil
                state.finishedBytes += bytes
                state.finished.append(contentsOf: loads)
            }
            notice.news()
            if tookNs > Self.slowLoadNs * UInt64(loads.count) { wakeOne() }
        }
        connection.reader.close()
    }

    /// Sleeps until a load may begin; nil when the pool closes.
    private func awaitLoad(_ thread: Int) -> Load? {
        while true {
            let (load, isClosing) = state.withLock { state in
                let load = begin(&state, thread)
                if load == nil { state.sleeping.append(thread) }
                return (load, state.isClosing)
            }
            if load != nil || isClosing { return load }
            alarms[thread].wait { isRung -> Void? in
                defer { isRung = false }
                return isRung ? () : nil
            }
        }
    }

    private func canBegin(_ state: State) -> Bool { !state.isClosing && !state.queue.isEmpty && hasRoom(state) }

    private func hasRoom(_ state: State) -> Bool {
        state.begun < begunMax && state.finishedBytes < Self.finishedBytesMax
    }

    /// Takes the next load into a thread's session. A session of an earlier view gets none: its snapshot may lack a flush.
    private func begin(_ state: inout State, _ thread: Int) -> Load? {
        guard canBegin(state), state.sessions[thread] ?? state.view == state.view else { return nil }
        var load = state.queue.removeFirst()
        load.view = state.view
        state.sessions[thread] = state.view
        state.begun += 1
        return load
    }
}
