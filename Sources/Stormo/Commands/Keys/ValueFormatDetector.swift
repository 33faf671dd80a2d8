/// Finds the ``ValueFormat`` of an input from its first lines, before any of them is imported.
struct ValueFormatDetector {
    /// Bytes of lines that may wait for one that shows the format.
    static let heldBytesMax = 4 << 20

    /// The format; nil while lines are held back.
    private(set) var format: ValueFormat?
    /// The line that showed the format, from 1; nil when the format was given or assumed.
    private(set) var evidenceLine: Int?
    /// Whether text was chosen only because no line showed the format.
    private(set) var isAssumed = false
    private var held: [[UInt8]] = []
    private var heldBytes = 0

    /// A detector that holds nothing back when the format is given.
    init(given: ValueFormat?) { format = given }

    /// Returns the lines that can be imported now, in order. Only lines with a version are held back: they come from a
    /// finite list, whereas a script that writes its own lines may be waiting for their effect.
    mutating func release(after lines: [[UInt8]], isEnd: Bool) -> [[UInt8]] {
        guard format == nil else { return lines }
        var mayWait = !isEnd
        for (index, line) in lines.enumerated() where !TextLine.isBlank(line) {
            let document = try? KeyDocument(line)
            if let evident = document?.evidentFormat {
                (format, evidenceLine) = (evident, held.count + index + 1)
                break
            }
            if document?.has("version") != true { mayWait = false }
        }
        held += lines
        heldBytes += lines.reduce(0) { $0 + $1.count + 1 }
        if format == nil {
            if mayWait, heldBytes < Self.heldBytesMax { return [] }
            (format, isAssumed) = (.text, true)
        }
        defer { held = [] }
        return held
    }
}
