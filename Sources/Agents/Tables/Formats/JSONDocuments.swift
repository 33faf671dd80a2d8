package import JSON

/// The objects of a JSON file: one in each line, or the elements of the longest array in a single document.
package struct JSONDocuments: Sendable {
    private let lines: TextLines
    /// Nil for JSON Lines, which are not held in memory.
    private var elements: [JSONValue]?

    /// Finds out which of the two forms the file has.
    package init(_ source: ByteSource) throws {
        lines = TextLines(source)
        var (objects, count) = (0, 0)
        // A line that is too long for JSON Lines may be a whole document.
        try? lines.scan(progress: { _ in }) { line in
            if case .object? = try? JSONValue(parsing: line.bytes) { objects += 1 }
            count += 1
            return count < 10
        }
        guard objects < 2 || 2 * objects <= count || Self.startsWithArray(source) else { return }
        guard source.count <= TableLimits.jsonDocumentBytes else {
            throw FileProblem(
                "a JSON document may have \(TableLimits.jsonDocumentBytes >> 20) MiB: write one object in each line instead"
            )
        }
        let text = try source.read(at: 0, length: source.count)
        do {
            let document = try JSONValue(parsing: text)
            let longest = Self.longestArrayOfObjects(in: document)
            elements = longest.isEmpty ? [document] : longest
        } catch  where objects == 0 || Self.startsWithArray(source) {
            throw FileProblem("the file is truncated, or is not valid JSON: \(error)")
        } catch {
            elements = nil
        }
    }

    /// Passes each document, or why its line is not one, to `body` until it returns false. Elements of an array count as lines.
    package func scan(
        progress: ByteSource.Progress, _ body: (Result<JSONValue, FileProblem>, _ line: Int) throws -> Bool
    ) throws {
        if let elements {
            for (index, element) in elements.enumerated() {
                guard try body(.success(element), index + 1) else { return }
            }
            return
        }
        try lines.scan(progress: progress) { line in
            let document = Result { () throws(JSONError) in try JSONValue(parsing: line.bytes, takingNonFinite: true) }
            if case .failure = document, !line.isTerminated {
                throw FileProblem.truncated("line \(line.number) ends inside a JSON document")
            }
            return try body(document.mapError { FileProblem("it is not valid JSON: \($0)") }, line.number)
        }
    }

    private static func startsWithArray(_ source: ByteSource) -> Bool {
        (try? source.read(at: 0, length: 4_096))?.first { $0 > 0x20 } == UInt8(ascii: "[")
    }

    private static func longestArrayOfObjects(in value: JSONValue) -> [JSONValue] {
        switch value {
        case .array(let elements):
            guard case .object? = elements.first else { return [] }
            let inner = elements.count == 1 ? longestArrayOfObjects(in: elements[0]) : []
            return inner.count > 1 ? inner : elements
        case .object(let object):
            return object.members.map { longestArrayOfObjects(in: $0.value) }.max { $0.count < $1.count } ?? []
        default: return []
        }
    }
}
