import CommandKit
import EnergyGuardRules
import JSON
import Settings

/// A series in the format of the Numenta Anomaly Benchmark, with the windows in which something is wrong.
struct LabelledSeries {
    /// An alert, and the row with which it begins, counted from 0.
    typealias Detection = (row: Int, alert: Alert)

    /// The file's path within the corpus.
    let name: String
    private(set) var times: [Int64] = []
    private(set) var values: [Double] = []
    private(set) var windows: [ClosedRange<Int>] = []
    /// Lines that are no `timestamp,value`.
    private(set) var skipped = 0

    /// The folder of the file.
    var category: String { name.split(separator: "/").dropLast().joined(separator: "/") }

    init(name: String, bytes: [UInt8], windows labelled: JSONValue) throws {
        self.name = name
        for line in String(decoding: bytes, as: UTF8.self).split(whereSeparator: \.isNewline).dropFirst() {
            let fields = line.split(separator: ",")
            guard fields.count == 2, let time = Self.time(fields[0]), let value = Double(fields[1]),
                PatternReplay.values.contains(value)
            else {
                skipped += 1
                if skipped == 1 {
                    Console.error("\(name): skipped a line that is not timestamp,value: \(line.prefix(80))")
                }
                continue
            }
            times.append(time)
            values.append(value)
        }
        guard !values.isEmpty else {
            throw ConfigurationError.refused("\(name): expected lines of timestamp,value below a header, found none")
        }
        guard case .array(let pairs) = labelled else { return }
        for case .array(let ends) in pairs {
            let ends = ends.compactMap { end -> Int64? in
                if case .string(let text) = end { Self.time(text.prefix(19)) } else { nil }
            }
            guard ends.count == 2, let first = times.firstIndex(where: { $0 >= ends[0] }),
                let last = times.lastIndex(where: { $0 <= ends[1] }), first <= last
            else { continue }
            windows.append(first...last)
        }
    }

    /// The alerts that a detector raises for a floor in UTC whose power is this series.
    func detections(_ patterns: PatternSettings) -> [Detection] {
        var settings = EnergySettings()
        settings.patterns = patterns
        var replay = PatternReplay(settings: settings)
        return values.indices.flatMap { row in replay.handle(values[row], atMs: times[row]).map { (row, $0) } }
    }

    private static func time(_ text: some StringProtocol) -> Int64? {
        EnergyTime.milliseconds(text.split(separator: " ").joined(separator: "T") + "Z")
    }
}
