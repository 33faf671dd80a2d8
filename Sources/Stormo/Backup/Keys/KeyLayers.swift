import CommandKit
import StormoClient
import Wire

/// Saves a scan of all keys: as a layer of changes on the files of the previous backup, or as a new base.
struct KeyLayers {
    /// It bounds a reader's memory, and the backups that still hold a deleted value.
    static let layersMax = 60

    private let progress: BackupProgress
    private var parts: KeyParts
    /// The linked base and layers; empty for a new base.
    private var levels: [[BackupManifest.Part]] = []
    private var saved: SavedKeys?
    /// The first key of `saved` that the scan has not reached.
    private var nextSaved: KeyPart.Item?
    private var lastKey: [UInt8] = []
    private var count: UInt64 = 0

    init(writer: PartWriter, progress: BackupProgress) throws(BackupError) {
        self.progress = progress
        parts = KeyParts(writer: writer, progress: progress)
        guard let previous = writer.previous?.entry, Self.takesLayer(previous.manifest) else { return }
        let old = previous.manifest.keyLevels
        let linked = old.enumerated().map { level, files in
            files.compactMap { writer.keep($0, kind: level == 0 ? "keys" : "layer") }
        }
        guard linked.map(\.count) == old.map(\.count) else { return }
        (levels, parts) = (linked, KeyParts(writer: writer, progress: progress, kind: "layer"))
        // The links outlast a deletion of the previous folder.
        var own = previous.manifest
        (own.keys, own.layers) = (linked[0], Array(linked.dropFirst()))
        saved = try SavedKeys(in: BackupFolder.Entry(name: previous.name, path: writer.path, manifest: own))
        nextSaved = try saved?.next()
    }

    private static func takesLayer(_ previous: BackupManifest) -> Bool {
        let layers = previous.layers ?? []
        return previous.livingKeys != nil && !previous.isOfLaterRelease && layers.count < layersMax
            && 2 * layers.joined().reduce(0) { $0 + $1.bytes } < previous.keys.reduce(0) { $0 + $1.bytes }
    }

    /// The keys must come in `KeyOrder`.
    mutating func add(_ key: Key, _ value: VersionedValue) throws {
        precondition(KeyOrder.precedes(lastKey, key.bytes), "a backup reads its keys in order")
        (lastKey, count) = (key.bytes, count + 1)
        progress.add(keys: 1, bytes: key.bytes.count + value.value.count)
        let item = KeyPart.Item(key: key.bytes, value: value.value, expiryMs: value.expiryMs)
        if nextSaved?.key != item.key { try addDeletions { KeyOrder.precedes($0, item.key) } }
        if nextSaved != item { try parts.add(item) }
        if nextSaved?.key == item.key { nextSaved = try saved?.next() }
    }

    /// Writes the last file, and enters all of them into the manifest.
    mutating func finish(in manifest: inout BackupManifest) throws {
        try addDeletions { _ in true }
        let all = levels + [try parts.finish()]
        // An empty layer counts once there is another, so that the backups of a quiet cluster also lose its deleted values.
        let layers = all.dropFirst().drop(while: \.isEmpty)
        (manifest.keys, manifest.layers, manifest.livingKeys) = (all[0], layers.isEmpty ? nil : Array(layers), count)
    }

    private mutating func addDeletions(while isGone: ([UInt8]) -> Bool) throws {
        while let key = nextSaved?.key, isGone(key) {
            try parts.add(.deletion(of: key))
            nextSaved = try saved?.next()
        }
    }
}
