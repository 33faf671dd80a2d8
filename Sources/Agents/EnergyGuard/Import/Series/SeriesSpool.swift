import Tables

/// One value of a series.
struct SeriesPoint: BitwiseCopyable, Sendable {
    var ms: Int64
    var value: Double
    /// The length of the interval that begins at `ms`; 0 if the file does not state it.
    var lengthSeconds: UInt32
    var line: UInt32

    var lengthMs: Int64? { lengthSeconds == 0 ? nil : Int64(lengthSeconds) * 1_000 }

    func precedes(_ other: Self) -> Bool { (ms, line) < (other.ms, other.line) }
}

/// Sorts many series by time in bounded memory: points are written to a temporary file in sorted runs, which a cursor merges.
struct SeriesSpool: Sendable {
    fileprivate struct Run: Sendable {
        var source: ByteSource
        var bytes: Range<Int>
        var firstMs: Int64
    }

    private let pointsInMemory: Int
    private var buffers: [[SeriesPoint]] = []
    private var runs: [[Run]] = []
    private var buffered = 0
    private var file: TemporaryFile?

    /// The default is about 10 MB.
    init(pointsInMemory: Int = 400_000) { self.pointsInMemory = pointsInMemory }

    /// Returns the number of a new, empty series.
    mutating func addSeries() -> Int {
        buffers.append([])
        runs.append([])
        return buffers.count - 1
    }

    mutating func append(_ point: SeriesPoint, to series: Int) throws(FileProblem) {
        buffers[series].append(point)
        buffered += 1
        // With very many series, runs would otherwise hold single points.
        if buffered >= max(pointsInMemory, 16 * buffers.count) { try spill() }
    }

    /// Corrects the time of the last point of a series, if it is `oldMs`.
    mutating func moveLast(of series: Int, from oldMs: Int64, to newMs: Int64) {
        if buffers[series].last?.ms == oldMs { buffers[series][buffers[series].count - 1].ms = newMs }
    }

    /// Ends the writing. The points that are still in memory stay there.
    mutating func finish() {
        for series in buffers.indices where !buffers[series].isEmpty {
            let (bytes, firstMs) = Self.sortedBytes(buffers[series])
            runs[series].append(Run(source: ByteSource(bytes), bytes: bytes.indices, firstMs: firstMs))
            buffers[series] = []
        }
    }

    /// The points of a series by time, and by line within one time. Call ``finish()`` first.
    func cursor(_ series: Int) -> SeriesCursor {
        SeriesCursor(waiting: runs[series].sorted { $0.firstMs > $1.firstMs })
    }

    /// Writes all but the last point of each series, which ``moveLast(of:from:to:)`` may still change.
    private mutating func spill() throws(FileProblem) {
        let file = if let file { file } else { try TemporaryFile() }
        self.file = file
        for series in buffers.indices where buffers[series].count > 1 {
            let last = buffers[series].removeLast()
            let (bytes, firstMs) = Self.sortedBytes(buffers[series])
            try file.append(bytes)
            let source = file.source
            runs[series].append(Run(source: source, bytes: source.count - bytes.count..<source.count, firstMs: firstMs))
            buffers[series] = [last]
        }
        buffered = buffers.count
    }

    private static func sortedBytes(_ points: [SeriesPoint]) -> (bytes: [UInt8], firstMs: Int64) {
        let sorted = points.sorted { $0.precedes($1) }
        return (sorted.withUnsafeBytes { Array($0) }, sorted[0].ms)
    }
}

/// Merges the runs of a series. A run is opened only when its time has come, so a file in either order of time has one or two open.
struct SeriesCursor: Sendable {
    private struct OpenRun: Sendable {
        var rest: SeriesSpool.Run
        /// Latest first, and never empty.
        var points: [SeriesPoint] = []

        mutating func refill() throws(FileProblem) {
            let bytes = try rest.source.read(
                at: rest.bytes.lowerBound, length: min(rest.bytes.count, 1_024 * MemoryLayout<SeriesPoint>.stride))
            rest.bytes = rest.bytes.dropFirst(bytes.count)
            points = bytes.withUnsafeBytes { $0.bindMemory(to: SeriesPoint.self).reversed() }
        }
    }

    /// Latest first.
    private var waiting: [SeriesSpool.Run]
    private var open: [OpenRun] = []

    fileprivate init(waiting: [SeriesSpool.Run]) { self.waiting = waiting }

    mutating func next() throws(FileProblem) -> SeriesPoint? {
        var earliest = earliestOpen()
        while let run = waiting.last, run.firstMs <= earliest?.point.ms ?? .max {
            open.append(OpenRun(rest: waiting.removeLast()))
            try open[open.count - 1].refill()
            earliest = earliestOpen()
        }
        guard let (index, point) = earliest else { return nil }
        open[index].points.removeLast()
        if open[index].points.isEmpty { try open[index].refill() }
        if open[index].points.isEmpty { open.remove(at: index) }
        return point
    }

    private func earliestOpen() -> (index: Int, point: SeriesPoint)? {
        var earliest: (index: Int, point: SeriesPoint)?
        for index in open.indices {
            guard let point = open[index].points.last, earliest.map({ point.precedes($0.point) }) ?? true else {
                continue
            }
            earliest = (index, point)
        }
        return earliest
    }
}
