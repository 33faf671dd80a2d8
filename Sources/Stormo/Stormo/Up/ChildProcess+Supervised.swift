import CommandKit
import Glibc

/// What to run as a child.
struct ChildCommand: Sendable, Hashable {
    /// The program's file.
    var executable: String
    /// Its arguments, without the name of the program.
    var arguments: [String]
    /// Its whole environment.
    var environment: [String: String]
    /// Where its output is appended.
    var logPath: String
    /// Signals that stay ignored when this process ignores them; all others have their usual effect.
    var inheritedSignals: [Int32] = []
}

extension ChildProcess {
    /// Starts a child in a process group of its own, so that Ctrl-C at the terminal reaches the supervisor alone, which
    /// then stops its children in order. `onExit` is called once, on a thread of its own.
    /// - Parameter lifeline: the standard input of all children. Its other end is never written, and closes with this process.
    static func spawn(
        _ command: ChildCommand, lifeline: ChildPipe, onExit: @escaping @Sendable (ChildExit) -> Void
    ) throws(FileError) -> pid_t {
        let child: pid_t
        do {
            child = try start(
                command.executable, arguments: ["stormo"] + command.arguments,
                environment: command.environment.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" },
                input: lifeline.readEnd, output: .appended(path: command.logPath), inheriting: command.inheritedSignals)
        } catch { throw FileError(path: command.executable, reason: error.reason) }
        let isWatched = DetachedThread.start {
            var status: Int32 = 0
            while waitpid(child, &status, 0) < 0 {
                // Another error than an interruption means that there is no such child to wait for.
                guard errno == EINTR else { return onExit(.code(-1)) }
            }
            onExit(ChildExit(waitStatus: status))
        }
        guard isWatched else {
            kill(child, SIGKILL)
            throw FileError(path: command.executable, reason: "no thread left to watch it with")
        }
        return child
    }

    /// The file of the running program. Where it has been replaced meanwhile, the running one itself.
    static func ownExecutable() -> String {
        var buffer = [UInt8](repeating: 0, count: Int(PATH_MAX))
        let count = buffer.withUnsafeMutableBytes { bytes in
            bytes.withMemoryRebound(to: CChar.self) { text in
                text.baseAddress.map { readlink("/proc/self/exe", $0, text.count) } ?? 0
            }
        }
        guard count > 0 else { return "/proc/self/exe" }
        let path = String(decoding: buffer[..<count], as: UTF8.self)
        return path.hasSuffix(" (deleted)") ? "/proc/self/exe" : path
    }
}
