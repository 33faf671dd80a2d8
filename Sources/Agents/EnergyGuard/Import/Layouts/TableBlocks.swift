import CSV
import Tables

/// Sorts the blocks of a table into series. A block is a run of rows below a title or a repeated header.
///
/// Blocks with the same meaning continue each other, unless they cover the same time.
struct TableBlocks {
    struct Series {
        let name: String
        /// The headers of its columns.
        let headers: [String]
        /// What the titles above its blocks say.
        let direction: ChannelMeaning.Direction?
        let isForeign: Bool
        fileprivate var span: ClosedRange<Int64>
    }

    private static let prefix = "block "
    private static let seriesMax = 100

    private var all: [Series] = []
    private var current: Int?
    private var headers: [String]
    private var title: String

    init(_ table: Table) {
        headers = table.columns.map(\.name)
        title = table.preamble.last?.joined(separator: " ") ?? ""
    }

    /// Whether a condition of `--select` names a series of blocks.
    static func isName(_ text: String) -> Bool { text.hasPrefix(prefix) && Int(text.dropFirst(prefix.count)) != nil }

    /// Ends the current block with a row that has no time.
    mutating func add(heading row: TableRow) {
        if current.take() != nil { title = "" }
        let cells = row.record.fields
        if cells.count >= headers.count, cells.count(where: { $0.contains(where: \.isLetter) }) > 1 {
            headers = Array(cells.prefix(headers.count))
        } else {
            title = cells.joined(separator: " ")
        }
    }

    /// Returns the series of the next row that has a time.
    mutating func series(atLocalMs ms: Int64) throws(MeterFileRefusal) -> Series {
        let index = current ?? open(atLocalMs: ms)
        guard index < Self.seriesMax else {
            throw MeterFileRefusal("the file has more than \(Self.seriesMax) blocks of the same time: split it")
        }
        current = index
        all[index].span = min(ms, all[index].span.lowerBound)...max(ms, all[index].span.upperBound)
        return all[index]
    }

    private mutating func open(atLocalMs ms: Int64) -> Int {
        let direction = ChannelMeaning([title, headers[0]]).direction
        let isForeign = Words(title).has(MeterVocabulary.otherMedia)
        let continued = all.firstIndex {
            $0.direction == direction && $0.isForeign == isForeign && $0.headers == headers && !$0.span.contains(ms)
        }
        if let continued { return continued }
        all.append(
            Series(
                name: Self.prefix + "\(all.count + 1)", headers: headers, direction: direction, isForeign: isForeign,
                span: ms...ms))
        return all.count - 1
    }
}
