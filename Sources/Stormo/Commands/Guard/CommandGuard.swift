import CommandKit
import Wire
import WireTransport

#if canImport(Glibc)
    import Glibc
#else
    import Musl
#endif

/// The process that ends a ``GuardedCommand`` when its parent cannot: this program, started under another name.
///
/// It reads orders from standard input, a pipe that closes when the parent dies.
package enum CommandGuard {
    /// The guard's only argument. It does not contain "stormo", so that killing the program by name spares the guard.
    static let name = "command-guard"
    /// The time between SIGTERM and SIGKILL after the parent has died, in ms, unless the deadline comes first.
    private static let graceMs: UInt64 = 1_000
    /// How often the guard checks whether a terminated group has ended, in ms.
    private static let pauseMs: UInt64 = 20

    /// Kill this process group at this time of `SystemClock.monotonicMs`. Each order replaces the one before.
    struct Order {
        /// Far below `PIPE_BUF`, so an order is written and read whole.
        static let byteCount = 32

        let group: pid_t
        let deadlineMs: UInt64

        var bytes: [UInt8] { Array((Hex.fixed(UInt64(group)) + Hex.fixed(deadlineMs)).utf8) }
    }

    /// In a guard process, does the guard's work and exits. Returns at once in any other process.
    package static func runIfAsked() {
        guard CommandLine.arguments == [name] else { return }
        guard var order = nextOrder() else { _exit(0) }
        while SystemClock.monotonicMs < order.deadlineMs {
            guard hasInput(beforeMs: order.deadlineMs) else { continue }
            guard let next = nextOrder() else {
                terminate(order.group, beforeMs: min(order.deadlineMs, SystemClock.monotonicMs + graceMs))
                break
            }
            order = next
        }
        kill(-order.group, SIGKILL)
        _exit(0)
    }

    /// Nil at the end of the pipe.
    private static func nextOrder() -> Order? {
        var bytes = [UInt8](repeating: 0, count: Order.byteCount)
        guard (try? Descriptor.readSome(STDIN_FILENO, into: &bytes)) == bytes.count else { return nil }
        let text = String(decoding: bytes, as: UTF8.self)
        // Groups 0 and 1 would mean the guard's own group and every process.
        guard let group = Hex.number(text.prefix(16)).flatMap({ pid_t(exactly: $0) }), group > 1,
            let deadlineMs = Hex.number(text.suffix(16))
        else { return nil }
        return Order(group: group, deadlineMs: deadlineMs)
    }

    private static func hasInput(beforeMs: UInt64) -> Bool {
        var input = pollfd(fd: STDIN_FILENO, events: Int16(POLLIN), revents: 0)
        // The kernel may oversleep by a thousandth of the timeout, so long waits are split.
        return poll(&input, 1, Int32(min(10_000, beforeMs - min(beforeMs, SystemClock.monotonicMs)))) > 0
    }

    /// Sends SIGTERM and waits for the group to end.
    private static func terminate(_ group: pid_t, beforeMs: UInt64) {
        kill(-group, SIGTERM)
        kill(-group, SIGCONT)
        while SystemClock.monotonicMs + pauseMs < beforeMs, kill(-group, 0) == 0 { usleep(UInt32(pauseMs) * 1_000) }
    }
}
