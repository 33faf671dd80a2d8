import CommandKit
import Settings
import Wire

/// The parts of a trace in their order, each under the one that has caused it.
///
/// The times are those of different hosts. A part that lies outside of the one that has asked for it is moved into its middle:
/// the way there and back took equally long, as far as anybody knows.
struct Waterfall: Sendable {
    /// One part.
    struct Row: Encodable, Sendable {
        let span: String
        let parent: String
        let depth: Int
        let place: String
        let name: String
        let detail: String
        /// Since the beginning of the trace.
        let startMs: Double
        let tookMs: Double
        /// By the clock of its own host.
        let time: String
    }

    let rows: [Row]

    init(_ spans: [Span], _ names: TopicNames) {
        // A part may have been kept by several nodes.
        let unique = Dictionary(spans.map { ($0.id, $0) }) { first, _ in first }
        let children = Dictionary(grouping: unique.values) { $0.parent }
        let roots = unique.values.filter { unique[$0.parent] == nil }.sorted(by: Self.isBefore)
        let beginUs = Int64(clamping: roots.first?.startUs ?? 0)
        var rows: [Row] = []
        func add(
            _ span: Span, depth: Int, within parent: (startUs: Int64, endUs: Int64, aheadUs: Int64, place: String)?
        ) {
            let durationUs = Int64(clamping: span.durationUs)
            // What has moved a part moves all that its host did for it.
            var aheadUs = parent.map { $0.place == span.place ? $0.aheadUs : 0 } ?? 0
            var startUs = Int64(clamping: span.startUs) - aheadUs
            if let parent, parent.place != span.place,
                startUs < parent.startUs || startUs + durationUs > parent.endUs,
                durationUs <= parent.endUs - parent.startUs
            {
                let middleUs = parent.startUs + (parent.endUs - parent.startUs - durationUs) / 2
                aheadUs = startUs - middleUs
                startUs = middleUs
            }
            rows.append(
                Row(
                    span: Hex.fixed(span.id), parent: span.parent == 0 ? "" : Hex.fixed(span.parent), depth: depth,
                    place: span.place, name: span.name, detail: names.resolved(span.detail),
                    startMs: Double(startUs - beginUs) / 1_000, tookMs: Double(durationUs) / 1_000,
                    time: Timestamp.rfc3339(milliseconds: span.startUs / 1_000)))
            // Ids are random: a damaged trace could lead round in circles.
            guard depth < 64 else { return }
            for child in (children[span.id] ?? []).sorted(by: Self.isBefore) where child.id != span.id {
                add(child, depth: depth + 1, within: (startUs, startUs + durationUs, aheadUs, span.place))
            }
        }
        for root in roots { add(root, depth: 0, within: nil) }
        self.rows = rows
    }

    private static func isBefore(_ a: Span, _ b: Span) -> Bool { (a.startUs, a.id) < (b.startUs, b.id) }

    /// A line for each part, with a bar where it lies in the whole.
    func lines(columns: Int) -> [String] {
        let endMs = rows.map { $0.startMs + $0.tookMs }.max() ?? 0
        let beginMs = min(0, rows.map(\.startMs).min() ?? 0)
        let names = rows.map { String(repeating: "  ", count: $0.depth) + TerminalText.line($0.name) }
        let places = rows.map { TerminalText.line($0.place) }
        let details = rows.map { TerminalText.line($0.detail) }
        let nameWidth = min(44, columns / 3, names.map(\.count).max() ?? 0)
        let placeWidth = min(20, columns / 8, places.map(\.count).max() ?? 0)
        let detailWidth = min(columns / 4, details.map(\.count).max() ?? 0)
        let barWidth = max(8, min(60, columns - nameWidth - placeWidth - detailWidth - 17))
        var lines = ["\(rows.first?.time ?? ""), \(Text.time(ms: endMs - beginMs)) in all", ""]
        for (index, row) in rows.enumerated() {
            let scale = Double(barWidth) / max(endMs - beginMs, 0.001)
            let start = min(barWidth - 1, Int((row.startMs - beginMs) * scale))
            let length = max(1, min(barWidth - start, Int((row.tookMs * scale).rounded())))
            let bar =
                String(repeating: " ", count: start) + String(repeating: "█", count: length)
                + String(repeating: " ", count: barWidth - start - length)
            var line =
                Text.padded(Self.cut(names[index], nameWidth), nameWidth) + "  "
                + Text.padded(Self.cut(places[index], placeWidth), placeWidth)
                + "  " + Text.padded(Text.time(ms: row.tookMs), 9, right: true) + "  " + bar
            if !row.detail.isEmpty { line += "  " + details[index] }
            while line.last == " " { line.removeLast() }
            lines.append(Self.cut(line, columns))
        }
        return lines
    }

    private static func cut(_ text: String, _ width: Int) -> String {
        text.count > width ? text.prefix(max(0, width - 1)) + "…" : text
    }
}
