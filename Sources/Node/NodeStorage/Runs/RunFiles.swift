import Glibc
import NodeCore
import Wire

/// Reads the files of the folder `runs`, from any thread. Each read opens its file, so thousands of them hold no descriptor.
final class RunFiles: Sendable {
    static let folderName = "runs"

    let folder: String
    private let damage: DatabaseDamage

    init(directory: String, damage: DatabaseDamage) {
        folder = directory + "/" + Self.folderName
        self.damage = damage
    }

    var catalogPath: String { folder + "/catalog.sqlite" }

    /// Files with even numbers hold runs, and the others large values. The number of a listed file is never used again.
    func path(_ file: UInt64) -> String { "\(folder)/\(file)\(file.isMultiple(of: 2) ? ".run" : ".values")" }

    /// The numbers of the files that are there.
    func list() throws(DiskError) -> [UInt64] {
        try PosixDirectory.names(folder).compactMap { name in
            UInt64(name.prefix { $0 != "." }).flatMap { path($0) == folder + "/" + name ? $0 : nil }
        }
    }

    /// Reads a part of an extent. A file that is short or missing gives fewer bytes, which fail their checksum.
    func read(_ place: Range<Int>, of extent: Extent) throws(StoreError) -> [UInt8] {
        do throws(DiskError) {
            let file = try PosixFile(path(extent.file), O_RDONLY)
            defer { file.close() }
            return try file.read(at: extent.position + place.lowerBound, count: place.count)
        } catch {
            // A directory that was moved or unmounted as a whole is not damaged.
            guard error.code == ENOENT, (try? PosixDirectory.exists(catalogPath)) == true else {
                throw error.storeError
            }
            return []
        }
    }

    func readIndex(of run: Run) throws(StoreError) -> BlockIndex {
        BlockIndex(encoded: try readSealed(run.indexPlace, of: run, "index"))
    }

    func readFilter(of run: Run) throws(StoreError) -> KeyFilter? {
        try readSealed(run.indexPlace.upperBound..<run.extent.bytes, of: run, "filter")
            .withUnsafeBytes(KeyFilter.init(encoded:))
    }

    /// Decodes a row with its large value. The error for a damaged value names the key, which other replicas can repair alone.
    func state(of row: Row, key: Key, omitsValue: Bool = false) throws(StoreError) -> RegisterState {
        var state: RegisterState
        do throws(WireError) { state = try row.decoded() } catch {
            throw .corrupt("\(folder): the state of key \"\(key)\" cannot be read: \(error)", key: key)
        }
        guard !omitsValue, let large = row.largeValue else { return state }
        let value = try read(0..<large.extent.bytes, of: large.extent)
        guard XXH64.hash(value, seed: key.token) == large.checksum else {
            throw .corrupt("\(path(large.extent.file)): the value of key \"\(key)\" fails its checksum", key: key)
        }
        state.accepted?.cell.content = .value(value)
        return state
    }

    /// Records damage that may hide any key, and returns its error.
    func reportDamage(_ part: String, of run: Run, at offset: Int) -> StoreError {
        let error = StoreError.corrupt(
            "\(path(run.extent.file)) at \(run.extent.position + offset): a run's \(part) is missing or fails its checksum"
        )
        damage.note(error)
        return error
    }

    private func readSealed(_ place: Range<Int>, of run: Run, _ part: String) throws(StoreError) -> [UInt8] {
        var bytes = try read(place, of: run.extent)
        guard bytes.withUnsafeBytes({ Sealed.open($0, seed: run.extent.seed(at: place.lowerBound)) != nil }) else {
            throw reportDamage(part, of: run, at: place.lowerBound)
        }
        bytes.removeLast(8)
        return bytes
    }
}

extension DiskError {
    var storeError: StoreError { isFull ? .full(description) : .io(description) }
}

extension StoreError {
    var isFull: Bool { if case .full = self { true } else { false } }

    var isDamage: Bool { if case .corrupt = self { true } else { false } }
}
