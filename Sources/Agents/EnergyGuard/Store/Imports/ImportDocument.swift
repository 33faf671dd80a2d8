import EnergyGuardRules
import JSON
import Synchronization
import Wire

/// An import, stored under `energy:import:{id}`.
///
/// The document is the import's commit point. A file's samples are stored under the name of a revision, and count only while that
/// revision is `current`. One compare-and-set therefore imports, replaces or undoes a whole file. The document also records the work
/// that follows that step, so that another process can finish it.
struct ImportDocument: Equatable, Sendable, Codable {

    private(set) var version = 1
    let id: String
    /// The revision whose samples are being stored.
    private(set) var staged: ImportRevision?
    private(set) var current: ImportRevision?
    /// Revisions that do not count, and whose data has not been deleted yet.
    private(set) var retired: [ImportRevision] = []
    /// The number of the current revision's leading readings that are in the history and the topic.
    private(set) var published = 0
    /// The time of the last change, in milliseconds since 1970.
    var updatedMs: Int64 = 0

    init(id: String) { self.id = id }

    /// Whether the document refers to no data, and can be deleted.
    var isEmpty: Bool { staged == nil && current == nil && retired.isEmpty }

    /// Whether the current revision has been published and has no predecessor left.
    var isComplete: Bool { current?.readings == published && !retired.contains { $0.wasCommitted } }

    /// Announces a revision. The one that was staged before can no longer be committed.
    mutating func stage(_ revision: ImportRevision) {
        guard staged?.id != revision.id else { return }
        abandonStaged()
        staged = revision
    }

    mutating func abandonStaged() {
        if let revision = staged.take() { retired.append(revision) }
    }

    /// Makes a staged revision the current one. Does nothing if it is not staged.
    mutating func commit(_ revision: String, atMs: Int64) {
        guard staged?.id == revision else { return }
        if let replaced = current { retired.append(replaced) }
        current = staged.take()
        current?.committedMs = atMs
        published = 0
    }

    mutating func undo() {
        abandonStaged()
        if let revision = current.take() { retired.append(revision) }
    }

    mutating func notePublished(_ count: Int, of revision: String) {
        if current?.id == revision { published = max(published, count) }
    }

    mutating func noteDeleted(_ revision: String) { retired.removeAll { $0.id == revision } }

    /// Takes a deleted floor out of the import. The rest no longer equals its file, and is not published further.
    mutating func remove(floor: Int) {
        guard var revision = current, revision.parts.contains(where: { $0.floor == floor }) else { return }
        revision.parts.removeAll { $0.floor == floor }
        revision.digest = nil
        current = revision.parts.isEmpty ? nil : revision
        published = revision.readings
    }
}

/// One file of an import: the first one, or a correction.
struct ImportRevision: Equatable, Sendable, Codable {
    /// See ``ImportID``.
    let id: String
    let fileName: String
    /// A hash of the readings, by which a file that was imported before is recognized.
    var digest: String?
    /// When it became the current revision, in milliseconds since 1970.
    var committedMs: Int64?
    /// True if its energy replaces that of all other sources.
    var overrides: Bool?
    private var floors: ImportPart.List

    init(id: String, fileName: String, digest: String, parts: [ImportPart]) {
        (self.id, self.fileName, self.digest, floors) = (id, fileName, digest, ImportPart.List(parts: parts))
    }

    var parts: [ImportPart] {
        get { floors.parts }
        set { floors.parts = newValue }
    }

    var readings: Int { parts.reduce(0) { $0 + $1.readings } }

    var wasCommitted: Bool { committedMs != nil }
}

/// What a file contains of one floor.
struct ImportPart: Equatable, Sendable {
    let floor: Int
    /// The times of the first and the last reading, in milliseconds since 1970.
    let span: ClosedRange<Int64>
    let readings: Int
    let kwh: Double
    let exportedKwh: Double?
    /// Whether the registers were added up from the file's rows.
    let isSummed: Bool
    /// What is added to a summed register in the history, so that it continues the floor's previous reading.
    var offsetKwh = 0.0

    /// Parts as packed series, so that a file with thousands of floors fits one value.
    fileprivate struct List: Equatable, Sendable {
        var parts: [ImportPart]
    }
}

extension ImportPart.List: Codable {
    func encode(to encoder: any Encoder) throws {
        let columns: [(ImportPart) -> Double] = [
            { Double($0.floor) }, { Double($0.span.lowerBound) }, { Double($0.span.upperBound) },
            { Double($0.readings) }, { $0.kwh }, { $0.exportedKwh ?? .nan }, { $0.isSummed ? 1 : 0 }, { $0.offsetKwh },
        ]
        try PackedSeries(columns.map { parts.map($0) }).encode(to: encoder)
    }

    init(from decoder: any Decoder) throws {
        let series = try PackedSeries(from: decoder).series
        parts = try (series.first ?? []).indices.map { index in
            let row = series.map { $0[index] }
            guard row.count == 8, let floor = Int(exactly: row[0]), let fromMs = Int64(exactly: row[1]),
                let toMs = Int64(exactly: row[2]), fromMs <= toMs, let readings = UInt32(exactly: row[3]),
                row[4].isFinite, !row[5].isInfinite, row[7].isFinite
            else {
                throw DecodingError.dataCorrupted(
                    .init(codingPath: decoder.codingPath, debugDescription: "expected eight numbers of each floor"))
            }
            return ImportPart(
                floor: floor, span: fromMs...toMs, readings: Int(readings), kwh: row[4],
                exportedKwh: row[5].isNaN ? nil : row[5], isSummed: row[6] != 0, offsetKwh: row[7])
        }
    }
}

/// The names of imports and revisions: twelve lower-case letters and digits, which sort by time.
enum ImportID {
    static let pattern = "^[0-9a-z]{12}$"

    /// The newer of two imports wins, so the names that one process makes rise even within a millisecond.
    private static let last = Mutex<Int64>(0)

    static func make(nowMs: Int64) -> String {
        let number = last.withLock { last in
            last = max(last + .random(in: 1...1_296), nowMs * 46_656 + .random(in: 0..<46_656))
            return last
        }
        let digits = String(number, radix: 36)
        return String(repeating: "0", count: max(0, 12 - digits.count)) + digits
    }

    static func isValid(_ text: String) -> Bool {
        text.utf8.count == 12 && text.allSatisfy { $0.isASCII && ($0.isNumber || $0.isLowercase) }
    }
}

extension EnergyKeys {
    static let importsPrefix = "energy:import:"

    /// An ``ImportDocument``.
    static func importDocument(id: String) -> Key { Key(importsPrefix + id) }
}
