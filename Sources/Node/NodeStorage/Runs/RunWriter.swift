import Glibc
import NodeCore
import Wire

/// Writes the runs of one flush or merge into one new file, and their large values into another.
struct RunWriter: ~Copyable {
    private var runFile: NewRunFile
    private var valueFile: NewRunFile
    private let rest: () throws(StoreError) -> Void
    private var rows = RawBuffer(capacity: 32 << 10)
    private var section = RawBuffer(capacity: 32 << 10)
    // These describe the open run.
    private var start = 0
    private var content = Run.Content()
    private var tokens: [UInt64] = []
    private var entries = RawBuffer()
    private var bounds = RawBuffer()
    private var lastKeyOfBlock = RawBuffer()

    /// Uses the files `number` and `number + 1`. Calls `rest` after each block and large value; an error of it ends the work.
    init(_ files: RunFiles, number: UInt64, rest: @escaping () throws(StoreError) -> Void) {
        runFile = NewRunFile(files, number: number)
        valueFile = NewRunFile(files, number: number + 1)
        self.rest = rest
    }

    /// Stored bytes of the open run so far.
    var runBytes: Int { runFile.bytes - start }

    /// Appends a row whose key follows all others of the open run. A run gets a filter if its rows have tokens.
    mutating func append(_ row: Row, token: UInt64?) throws(StoreError) {
        if rows.count == 0, content.rows > 0 {
            let shared = zip(lastKeyOfBlock.bytes, row.key).prefix { $0 == $1 }.count
            bounds.append(UnsafeRawBufferPointer(rebasing: row.key.prefix(shared + 1)))
        }
        rows.append(UInt16(row.key.count))
        rows.append(UInt16(row.state.count))
        rows.append(row.key)
        rows.append(row.state)
        if let token { tokens.append(token) }
        content.rows += 1
        content.rowsWithoutValue += row.hasValue ? 0 : 1
        content.markers += row.isMarker ? 1 : 0
        content.rawBytes += row.rawBytes
        content.valueBytes += row.largeValue?.extent.diskBytes ?? 0
        guard rows.count >= RunBlock.rawBytesMin else { return }
        lastKeyOfBlock.removeAll()
        lastKeyOfBlock.append(row.key)
        try endBlock()
    }

    mutating func append(largeValue value: [UInt8]) throws(StoreError) -> Extent {
        let extent = Extent(file: valueFile.number, position: valueFile.bytes, bytes: value.count)
        try value.span.bytes.withUnsafeBytes { bytes throws(StoreError) in try valueFile.append(bytes) }
        valueFile.align()
        try rest()
        return extent
    }

    /// Ends the open run; returns nil if it has no row.
    mutating func endRun() throws(StoreError) -> Run? {
        guard content.rows > 0 else { return nil }
        if rows.count > 0 { try endBlock() }
        let indexStart = runBytes
        section.append(UInt32(entries.count / BlockIndex.entryBytes))
        section.append(entries.bytes)
        section.append(bounds.bytes)
        let index = BlockIndex(encoded: Array(section.bytes))
        try endSection()
        let indexPlace = indexStart..<runBytes
        let filter = tokens.isEmpty ? nil : KeyFilter(tokens: tokens)
        for word in filter?.words ?? [] { section.append(word) }
        try endSection()
        let run = Run(extent: extent, indexPlace: indexPlace, content: content, index: index, filter: filter)
        runFile.align()
        (start, content) = (runFile.bytes, Run.Content())
        tokens.removeAll(keepingCapacity: true)
        entries.removeAll()
        bounds.removeAll()
        return run
    }

    /// Makes the content of the files durable, and returns the size of each that exists.
    mutating func finish() throws(StoreError) -> [UInt64: Int] {
        try runFile.writePiece()
        try valueFile.writePiece()
        return [runFile.number: runFile.bytes, valueFile.number: valueFile.bytes].filter { $0.value > 0 }
    }

    private var extent: Extent { Extent(file: runFile.number, position: start, bytes: runBytes) }

    private mutating func endBlock() throws(StoreError) {
        RunBlock.compress(rows.bytes, into: &section)
        rows.removeAll()
        try endSection()
        entries.append(UInt64(runBytes))
        entries.append(UInt32(bounds.count))
        try rest()
    }

    private mutating func endSection() throws(StoreError) {
        section.append(XXH64.hash(section.bytes, seed: extent.seed(at: runBytes)))
        try runFile.append(section.bytes)
        section.removeAll()
    }
}

/// A file that is created with its first bytes, and synced piece by piece like those of `BackgroundWriter`.
private struct NewRunFile: ~Copyable {
    let number: UInt64
    private let path: String
    private var file: PosixFile?
    private var piece = RawBuffer()
    private var pieces = BackgroundWriter()
    private var writtenBytes = 0

    init(_ files: RunFiles, number: UInt64) {
        self.number = number
        path = files.path(number)
    }

    deinit { file?.close() }

    var bytes: Int { writtenBytes + piece.count }

    mutating func append(_ more: UnsafeRawBufferPointer) throws(StoreError) {
        if piece.count >= pieces.pieceBytes { try writePiece() }
        piece.append(more)
    }

    mutating func align() {
        piece.extend(by: roundedUp(bytes, to: Extent.alignment) - bytes).initializeMemory(as: UInt8.self, repeating: 0)
    }

    mutating func writePiece() throws(StoreError) {
        guard piece.count > 0 else { return }
        let beganNs = StorageCounters.now()
        do throws(DiskError) {
            if file == nil { file = try PosixFile(path, O_WRONLY | O_CREAT | O_EXCL) }
            try file?.write(piece.bytes, at: writtenBytes)
            try file?.sync()
        } catch { throw error.storeError }
        pieces.adapt(to: StorageCounters.now() - beganNs, bytes: min(piece.count, pieces.pieceBytes))
        writtenBytes += piece.count
        piece.removeAll()
    }
}
