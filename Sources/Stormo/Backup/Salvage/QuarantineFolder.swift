import CommandKit
import NodeStorage
import Wire

/// A folder `damaged-N` without a file `IDENTITY`. It holds the files of a log that its node has replaced, and is only ever read.
struct QuarantineFolder {
    let path: String
    let logs: [PartitionID: QuarantinedLog]

    /// Returns nil for any other folder.
    init?(_ path: String) throws {
        let names = try Files.names(in: path)
        guard names.contains("ENDS"), !names.contains("IDENTITY"), let logs = try QuarantinedLog.all(in: path) else {
            return nil
        }
        self.path = path
        self.logs = logs
    }
}
