import StormoClient
import Wire

/// One page of a listing of keys, filled from consecutive scans. With delimiters, all keys of a folder make one entry, and cost at
/// most one scan.
struct KeyPage {
    static let delimitersMax = 8

    private(set) var items: [ScanItem] = []
    /// Each ends with the first delimiter after the prefix.
    private(set) var folders: [[UInt8]] = []
    private(set) var valueBytes = 0

    private let delimiters: [UInt8]
    private let prefixLength: Int
    private let limit: Int

    init(_ query: Query, prefix: [UInt8], limit: Int) throws(Problem) {
        let given = query["delimiters"].map { Array($0.utf8) }
        if let given {
            guard (1...Self.delimitersMax).contains(given.count), given.allSatisfy({ $0 > 0x20 && $0 < 0x7F }) else {
                throw .invalidParameter(
                    "delimiters", "expected 1 to \(Self.delimitersMax) visible ASCII characters, such as /")
            }
        }
        delimiters = given ?? []
        prefixLength = prefix.count
        self.limit = limit
    }

    var isGrouped: Bool { !delimiters.isEmpty }
    var room: Int { limit - items.count - folders.count }

    /// Adds the keys that fit; the page must have room. Returns the position after which the listing continues; nil at its end.
    mutating func add(_ scan: ScanAnswer) -> [UInt8]? {
        var last: [UInt8]?
        for item in scan.items where !item.key.isSystem {
            let key = item.key.bytes
            if let folder = folders.last, key.starts(with: folder) { continue }
            guard room > 0 else { return position(after: last) }
            last = key
            if isGrouped, let end = key.dropFirst(prefixLength).firstIndex(where: { delimiters.contains($0) }) {
                folders.append(Array(key[...end]))
            } else {
                items.append(item)
                if case .value(let value) = item.cell.content { valueBytes += value.count }
            }
        }
        return position(after: scan.resumeAfter)
    }

    /// Returns the greatest possible key of the last folder if `key` lies in it, and otherwise `key`.
    private func position(after key: [UInt8]?) -> [UInt8]? {
        guard let folder = folders.last, key?.starts(with: folder) == true else { return key }
        return folder + [UInt8](repeating: .max, count: max(0, WireLimits.keyBytesMax - folder.count))
    }
}
