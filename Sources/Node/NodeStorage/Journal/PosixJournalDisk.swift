import Glibc
import Synchronization

/// The journal's slots as files `0000.journal`, `0001.journal`, … of a directory.
package final class PosixJournalDisk: JournalDisk {
    private let directory: String
    private let files = Mutex<[Int: PosixFile]>([:])
    private let extentFile = Mutex<PosixFile?>(nil)
    private let direct = Mutex(DirectWriter())

    private static let zerosBytes = 1 << 20
    private static let suffix = ".journal"

    /// Uses `directory`, creating it when it is not there.
    package init(directory: String) throws(DiskError) {
        self.directory = directory
        try PosixDirectory.create(directory)
    }

    deinit {
        files.withLock { files in
            for file in files.values { file.close() }
        }
        extentFile.withLock { $0?.close() }
    }

    /// Opens the file of the extent and allocates its block, so that a commit needs neither space nor a descriptor for it.
    func prepareExtent() throws(DiskError) { _ = try openedExtent() }

    /// Deletes the segments that a previous run did not finish preparing.
    func removeUnfinished() throws(DiskError) {
        for name in try PosixDirectory.names(directory) where name.hasSuffix(Self.suffix + ".new") {
            try PosixDirectory.removeFile(directory + "/" + name)
        }
    }

    /// See `JournalDisk`. Files of other names are skipped.
    package func slots() throws(DiskError) -> [JournalSlot] {
        var found: [JournalSlot] = []
        for name in try PosixDirectory.names(directory) where name.hasSuffix(Self.suffix) {
            guard let number = Int(name.dropLast(Self.suffix.count)) else { continue }
            found.append(JournalSlot(number: number, bytes: try file(number).count()))
        }
        return found
    }

    /// See `JournalDisk`.
    package func prepare(_ slot: Int, bytes: Int) throws(DiskError) { try prepare(slot, bytes: bytes) { false } }

    /// See `JournalDisk`. Written under another name first. The rest of a slot that is awaited is allocated without being
    /// written, so syncs there also have to update the file system's metadata.
    package func prepare(_ slot: Int, bytes: Int, isAwaited: () -> Bool) throws(DiskError) {
        let path = name(slot)
        let temporary = path + ".new"
        let file = try PosixFile(temporary, O_WRONLY | O_CREAT | O_TRUNC)
        defer {
            file.close()
            // After a failure it would keep all the space that was left.
            try? PosixDirectory.removeFile(temporary)
        }
        var background = BackgroundWriter()
        var zeros = [UInt8](repeating: 0, count: min(bytes, Self.zerosBytes))
        for offset in stride(from: 0, to: bytes, by: Self.zerosBytes) {
            if isAwaited() {
                try file.allocate(bytes)
                try file.sync()
                break
            }
            if bytes - offset < zeros.count { zeros.removeLast(zeros.count - (bytes - offset)) }
            try background.write(zeros, to: file, at: offset)
        }
        try PosixDirectory.rename(temporary, to: path)
        try PosixDirectory.sync(directory)
    }

    /// See `JournalDisk`.
    package func shorten(_ slot: Int, to bytes: Int) throws(DiskError) { try file(slot).shorten(to: bytes) }

    /// See `JournalDisk`.
    package func remove(_ slot: Int) throws(DiskError) {
        direct.withLock { $0.close() }
        files.withLock { $0.removeValue(forKey: slot) }?.close()
        try PosixDirectory.removeFile(name(slot))
    }

    /// See `JournalDisk`.
    package func write(_ slot: Int, at offset: Int, _ bytes: UnsafeRawBufferPointer) throws(DiskError) {
        let file = try file(slot)
        let isWritten = try direct.withLock { (direct) throws(DiskError) in
            try direct.write(bytes, to: file.path, at: offset)
        }
        if !isWritten { try file.write(bytes, at: offset) }
    }

    /// See `JournalDisk`.
    package func sync(_ slot: Int) throws(DiskError) { try file(slot).sync() }

    /// See `JournalDisk`.
    package func read(_ slot: Int, at offset: Int, count: Int) throws(DiskError) -> [UInt8] {
        try file(slot).read(at: offset, count: count)
    }

    /// The path of the slot's file.
    package func name(_ slot: Int) -> String {
        let digits = String(slot)
        return directory + "/" + String(repeating: "0", count: max(0, 4 - digits.count)) + digits + Self.suffix
    }

    /// See `JournalDisk`.
    package var extentName: String { directory + "/" + JournalExtent.fileName }

    /// See `JournalDisk`. Creates nothing.
    package func readExtent() throws(DiskError) -> [UInt8] {
        guard try PosixDirectory.exists(extentName) else { return [] }
        let file = try PosixFile(extentName, O_RDONLY)
        defer { file.close() }
        return try file.read(at: 0, count: JournalExtent.encodedCount)
    }

    /// See `JournalDisk`.
    package func storeExtent(_ bytes: [UInt8]) throws(DiskError) {
        let file = try openedExtent()
        try file.write(bytes, at: 0)
        try file.sync()
    }

    private func openedExtent() throws(DiskError) -> PosixFile {
        try extentFile.withLock { (opened) throws(DiskError) in
            if let opened { return opened }
            if try readExtent().count < JournalExtent.encodedCount {
                let blank = [UInt8](repeating: 0, count: JournalExtent.encodedCount)
                try PosixDirectory.replace(extentName, in: directory, with: blank)
            }
            let file = try PosixFile(extentName, O_RDWR)
            opened = file
            return file
        }
    }

    private func file(_ slot: Int) throws(DiskError) -> PosixFile {
        try files.withLock { (files) throws(DiskError) in
            if let file = files[slot] { return file }
            let file = try PosixFile(name(slot), O_RDWR)
            files[slot] = file
            return file
        }
    }
}
