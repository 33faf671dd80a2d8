import NodeCore
import NodeStorage
import Wire

/// The stored state of one surviving node, read from a scratch copy of its directory.
struct Survivor {
    let directory: String
    /// The scratch copy that `store` has open.
    let copy: String
    let identity: NodeIdentity
    let store: StorageEngine
    /// The last ring that the node knew.
    let ring: Ring
    let logs: [PartitionID: RecoveredLog]
    /// Set if the node had lost its data and had not recovered all of it, so that an absent key proves nothing.
    let stateLoss: String?

    init(_ stopped: StoppedDirectory, copy: String) throws(SalvageError) {
        var configuration = StorageConfiguration(directory: copy)
        configuration.isOffline = true
        // Each key is read once and nothing is appended, so a cache, a reserve and large new segments are of no use.
        configuration.cacheItemsMax = 0
        configuration.reserveBytesMax = 0
        configuration.journalSegmentBytes = configuration.journalFirstSegmentBytes
        do throws(StorageOpenError) { store = try StorageEngine.open(configuration: configuration) { _ in } } catch {
            throw SalvageError(error, in: stopped.path, copy: copy)
        }
        guard let ring = store.fact(.ring).flatMap({ Ring(encoded: $0) }) else { throw .neverJoined(stopped.path) }
        self.ring = ring
        self.copy = copy
        directory = stopped.path
        identity = stopped.identity
        logs = Dictionary(store.recoveredLogs().map { ($0.partition, $0) }) { first, _ in first }
        stateLoss = store.fact(.stateLoss).flatMap { $0.isEmpty ? nil : String(decoding: $0, as: UTF8.self) }
    }

    /// Ends the storage's threads. A failure to write to the scratch copy loses nothing.
    func close() { try? store.close() }
}
