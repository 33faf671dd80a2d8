import Glibc
import NodeCore
import Wire

/// Reads the files of the folder `runs`, from any thread. Each read opens its file, so thousands of them hold no descriptor.
final class RunFiles: Sendable {
    static let folderName = "runs"

    let folder: String
    let damagedRuns = DamagedRuns()

    init(directory: String) { folder = directory + "/" + Self.folderName }

    var catalogPath: String { folder + "/catalog.sqlite" }

    /// Files with even numbers hold runs, and the others large values. The number of a listed file is never used again.
    func path(_ file: UInt64) -> String { "\(folder)/\(file)\(Self.holdsValues(file) ? ".values" : ".run")" }

    static func holdsValues(_ file: UInt64) -> Bool { !file.isMultiple(of: 2) }

    /// Returns the number of the file whose path an error contains.
    func file(namedBy error: StoreError) -> UInt64? {
        let text = error.description
        return text.firstRange(of: folder + "/").flatMap { UInt64(text[$0.upperBound...].prefix(while: \.isNumber)) }
    }

    /// The numbers of the files that are there.
    func list() throws(DiskError) -> [UInt64] {
        try PosixDirectory.names(folder).compactMap { name in
            UInt64(name.prefix { $0 != "." }).flatMap { path($0) == folder + "/" + name ? $0 : nil }
        }
    }

    /// Reads a part of an extent. A file that is short or missing gives fewer bytes, which fail their checksum.
    func read(_ place: Range<Int>, of extent: Extent, bypassesCache: Bool = false) throws(StoreError) -> (
        bytes: [UInt8], hasBadPages: Bool
    ) {
        do throws(DiskError) {
            let file = try PosixFile(path(extent.file), O_RDONLY)
            defer { file.close() }
            let start = extent.position + place.lowerBound
            return try Sectors.read(start..<start + place.count, of: file, bypassesCache: bypassesCache)
        } catch {
            // A directory that was moved or unmounted as a whole is not damaged.
            guard error.code == ENOENT, (try? PosixDirectory.exists(catalogPath)) == true else {
                throw error.storeError
            }
            return ([], false)
        }
    }

    func readIndex(of run: Run) throws(StoreError) -> BlockIndex {
        BlockIndex(encoded: try readSealed(run.indexPlace, of: run, "index"))
    }

    func readFilter(of run: Run) throws(StoreError) -> KeyFilter? {
        try readSealed(run.indexPlace.upperBound..<run.extent.bytes, of: run, "filter")
            .withUnsafeBytes(KeyFilter.init(encoded:))
    }

    /// Reads the index and the filter from the disk, and records their damage.
    func scrubSummaries(of run: Run) throws(StoreError) {
        do throws(StoreError) {
            _ = try readSealed(run.indexPlace, of: run, "index", bypassesCache: true)
            _ = try readSealed(run.indexPlace.upperBound..<run.extent.bytes, of: run, "filter", bypassesCache: true)
        } catch { if !error.isDamage { throw error } }
    }

    /// Decodes a row with its large value. The error for a damaged value names the key, which other replicas can repair alone.
    func state(of row: Row, key: Key, omitsValue: Bool = false, bypassesCache: Bool = false) throws(StoreError)
        -> RegisterState
    {
        var state: RegisterState
        do throws(WireError) { state = try row.decoded() } catch {
            throw .corrupt("\(folder): the state of key \"\(key)\" cannot be read: \(error)", key: key)
        }
        guard !omitsValue, let large = row.largeValue else { return state }
        let (value, hasBadPages) = try read(0..<large.extent.bytes, of: large.extent, bypassesCache: bypassesCache)
        guard XXH64.hash(value, seed: key.token) == large.checksum else {
            let problem = hasBadPages ? "is unreadable" : "fails its checksum"
            throw .corrupt("\(path(large.extent.file)): the value of key \"\(key)\" \(problem)", key: key)
        }
        state.accepted?.cell.content = .value(value)
        return state
    }

    /// Records damage that may hide any key, and returns its error.
    func reportDamage(_ part: String, of run: Run, at offset: Int) -> StoreError {
        let finding =
            "\(path(run.extent.file)) at \(run.extent.position + offset): a run's \(part) is unreadable or fails its checksum"
        damagedRuns.record(finding, in: run.extent)
        return .corrupt(finding)
    }

    private func readSealed(_ place: Range<Int>, of run: Run, _ part: String, bypassesCache: Bool = false)
        throws(StoreError) -> [UInt8]
    {
        var bytes = try read(place, of: run.extent, bypassesCache: bypassesCache).bytes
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
