import CommandKit
import Diagnosis
import NodeCore
import StormoClient

/// Saves a cut of the cluster, and starts again when too many of its pins are lost.
struct BackupAttempts: Sendable {
    /// Too many nodes run without being reachable from here.
    private struct Unreachable: Error, CustomStringConvertible {
        let nodes: [String]

        var description: String {
            "this host cannot reach \(nodes.joined(separator: ", ")), so no backup would be of one moment: open the nodes' ports to it"
        }
    }

    /// The waits between attempts, in seconds. Together they outlast a failover or a restart.
    private static let waits = [1, 2, 4, 8]

    let client: StormoClient
    let cluster: String
    let writer: PartWriter
    let progress: BackupProgress

    func run() async throws -> BackupManifest {
        var waits = Self.waits[...]
        while true {
            // This read waits for a quorum, without which a pause would be in vain.
            _ = try await BackupRetry.run { try await client.get(UnfinishedRestore.key) }
            let session = await PinSession(client: client)
            do {
                return try await session.withCut { try await save(try await CutSource($0, in: session)) }
            } catch let error as CutError {
                writer.removeFiles(except: [])
                progress.reset()
                guard let seconds = waits.popFirst() else {
                    guard !session.unreachable.isEmpty else { throw error }
                    throw Unreachable(nodes: session.unreachable)
                }
                Console.warning("\(error); the backup starts again in \(seconds) s")
                try await Task.sleep(for: .seconds(seconds))
            }
        }
    }

    private func save(_ source: any BackupSource) async throws -> BackupManifest {
        try await BackupRun(source: source, writer: writer, progress: progress) { [client] in client.timeOfDayMs }.run(
            cluster: cluster)
    }
}
