import FoundationEssentials
import Glibc

/// The system's journal as the reader of standard error. It notes the time of each line itself, and reads its priority from `<N>` at
/// the beginning, as sd-daemon(3) says.
enum JournalStream {
    /// Whether lines go to the journal: it names its end of the connection by device and file number.
    static let isConnected: Bool = {
        guard let named = ProcessInfo.processInfo.environment["JOURNAL_STREAM"] else { return false }
        var status = stat()
        return fstat(STDERR_FILENO, &status) == 0 && named == "\(status.st_dev):\(status.st_ino)"
    }()

    /// What a line begins with, given its priority as syslog(3) counts: 3 is an error, 7 for debugging.
    static func prefix(priority: Int) -> String { isConnected ? "<\(priority)>" : "" }
}
