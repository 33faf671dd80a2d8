import Wire

/// Reads the living keys of a backup: those of its base, as its layers have changed them. One file of each is in memory at a time.
final class SavedKeys {
    /// A position in the base or in one layer.
    private final class Cursor {
        /// 0 for the base. A higher level overrides a lower one.
        let level: Int
        var unread: ArraySlice<BackupManifest.Part>
        var file = ""
        var reader: KeyPart.Reader?
        var item = KeyPart.Item.deletion(of: [])

        init(level: Int, parts: [BackupManifest.Part]) { (self.level, unread) = (level, parts[...]) }

        func precedes(_ other: Cursor) -> Bool {
            item.key == other.item.key ? level > other.level : KeyOrder.precedes(item.key, other.item.key)
        }
    }

    /// The bytes of keys and values with which a page ends.
    private static let pageBytes = 512 << 10

    private let entry: BackupFolder.Entry
    private let prefixes: [[UInt8]]?
    /// The cursors that have an item. The last one has the next.
    private var cursors: [Cursor] = []

    /// With `prefixes` it returns only the keys under them, but still verifies every file.
    init(in entry: BackupFolder.Entry, under prefixes: [[UInt8]]? = nil) throws(BackupError) {
        (self.entry, self.prefixes) = (entry, prefixes)
        for (level, parts) in entry.manifest.keyLevels.enumerated() {
            try advance(Cursor(level: level, parts: parts))
        }
    }

    func next() throws(BackupError) -> KeyPart.Item? {
        while let item = cursors.last?.item {
            repeat { try advance(cursors.removeLast()) } while cursors.last?.item.key == item.key
            if !item.isDeletion { return item }
        }
        return nil
    }

    /// Returns at least one key, or nil at the end.
    func nextPage() throws(BackupError) -> [KeyPart.Item]? {
        var (page, bytes) = ([KeyPart.Item](), 0)
        while bytes < Self.pageBytes, let item = try next() {
            page.append(item)
            bytes += item.key.count + item.value.count
        }
        return page.isEmpty ? nil : page
    }

    /// Moves a cursor to its next item, and puts it in its place unless it has ended.
    private func advance(_ cursor: Cursor) throws(BackupError) {
        guard let item = try read(at: cursor) else { return }
        cursor.item = item
        // Most keys follow another one of the base.
        guard cursors.last?.precedes(cursor) == true else { return cursors.append(cursor) }
        var places = 0..<cursors.count - 1
        while !places.isEmpty {
            let middle = places.lowerBound + places.count / 2
            places = cursors[middle].precedes(cursor) ? places.lowerBound..<middle : middle + 1..<places.upperBound
        }
        cursors.insert(cursor, at: places.lowerBound)
    }

    private func read(at cursor: Cursor) throws(BackupError) -> KeyPart.Item? {
        var bytes: [UInt8]?
        while true {
            do throws(WireError) {
                if let bytes { cursor.reader = try KeyPart.Reader(bytes) }
                if let item = try cursor.reader?.next(under: prefixes) { return item }
            } catch { throw .damaged(file: "\(entry.path)/\(cursor.file)", found: "\(error)") }
            guard let part = cursor.unread.popFirst() else { return nil }
            (cursor.file, bytes) = (part.file, try entry.read(part))
        }
    }
}

extension BackupFolder.Entry {
    /// The saved keys of the system, such as those of queues and timers.
    func systemKeys() throws(BackupError) -> SavedKeys { try SavedKeys(in: self, under: [[0]]) }
}
