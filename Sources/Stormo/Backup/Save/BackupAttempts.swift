import CommandKit
import Diagnosis
import NodeCore
import StormoClient

/// Saves a cut of the cluster, and starts again when too many of its pins are lost.
struct BackupAttempts: Sendable {
    struct Outcome: Sendable {
        var manifest: BackupManifest
        /// Set if the backup is not a cut.
        var warning: String?
    }

    /// The waits between attempts, in seconds. Together they outlast a failover or a restart.
    private static let waits = [1, 2, 4, 8]

    let client: StormoClient
    let cluster: String
    let writer: PartWriter
    let progress: BackupProgress

    func run() async throws -> Outcome {
        var waits = Self.waits[...]
        while true {
            // This read waits for a quorum, without which a pause would be in vain.
            _ = try await LiveSource(client: client).value(of: UnfinishedRestore.key)
            let session = await PinSession(client: client)
            do {
                return Outcome(
                    manifest: try await session.withCut { try await save(try await CutSource($0, in: session)) })
            } catch let error as CutError {
                writer.removeFiles(except: [])
                progress.reset()
                guard let seconds = waits.popFirst() else {
                    guard !session.unreachable.isEmpty else { throw error }
                    return try await saveLive(
                        because: "this command cannot reach \(session.unreachable.joined(separator: ", "))")
                }
                Console.warning("\(error); the backup starts again in \(seconds) s")
                try await Task.sleep(for: .seconds(seconds))
            }
        }
    }

    private func saveLive(because reason: String) async throws -> Outcome {
        let warning =
            "this backup is not of one moment, because \(reason): each key and partition is saved as it is when it is read"
        Console.warning(warning)
        return Outcome(manifest: try await save(LiveSource(client: client)), warning: warning)
    }

    private func save(_ source: any BackupSource) async throws -> BackupManifest {
        try await BackupRun(source: source, writer: writer, progress: progress) { [client] in client.timeOfDayMs }.run(
            cluster: cluster)
    }
}
