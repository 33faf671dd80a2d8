/// Splits text into the records of RFC 4180. A record ends at CR LF, LF or CR, except inside a quoted field.
///
/// A quote opens a field only at the field's start, so `5" pipe` is plain text. A field may span lines only if its closing
/// quote is followed by a separator or a line end. Otherwise one stray quote would swallow the rows below it.
package struct CSVRecords: Sequence, IteratorProtocol {
    /// One row of a table.
    package struct Record: Sendable {
        /// The line on which the record begins, from 1.
        package let line: Int
        /// The fields, without their quotes and surrounding white space.
        package var fields: [String]
        /// Whether a field begins with a quote that is never closed.
        package var hasUnclosedQuote = false
        /// False if the text ends without a line end after this record.
        package var isTerminated = true

        /// Creates a well-formed record.
        package init(line: Int, fields: [String] = []) {
            self.line = line
            self.fields = fields
        }

        /// Why the fields cannot be trusted under a header of that many columns; nil for a good record.
        /// - Parameter narrowest: between commas, the fewest fields of a record that fills the header. An empty field beyond
        ///   them may have been pushed there by a decimal comma.
        package func problem(columns: Int, narrowest: Int? = nil) -> String? {
            if hasUnclosedQuote { return "it has a quote that is not closed" }
            guard fields.count > columns else { return nil }
            let surplus = fields[columns...].count { !$0.isEmpty }
            guard surplus == 0 else { return "it has \(surplus) more than the \(columns) columns of the header" }
            guard fields.count > narrowest ?? .max, let number = fields.indices.lazy.compactMap(splitNumber).first
            else { return nil }
            return "it has more commas than other rows, so \(number) may be one number: put it in quotes, "
                + "or remove the last comma"
        }

        /// The field at an index and the next one, as `1,5`, if they may be one number with an unquoted decimal comma.
        package func splitNumber(at index: Int) -> String? {
            guard index + 1 < fields.count, Int(fields[index]) != nil, (1...17).contains(fields[index + 1].utf8.count),
                fields[index + 1].utf8.allSatisfy((UInt8(ascii: "0")...UInt8(ascii: "9")).contains)
            else { return nil }
            return "\(fields[index]),\(fields[index + 1])"
        }
    }

    /// The separators that spreadsheets and exports use.
    package static let separators = Array(",;\t|".utf8)
    private static let quote = UInt8(ascii: "\"")

    private var text: [UInt8]
    private let separator: UInt8
    /// The offset of the next byte to read, and its line from 1.
    private var position = 0
    private var line = 1

    /// Reads UTF-8, which ``append(_:)`` may continue.
    package init(_ text: [UInt8] = [], separator: UInt8) { (self.text, self.separator) = (text, separator) }

    /// The bytes that have not been read. A caller that streams keeps this above the length of the longest record.
    package var bytesAhead: Int { text.count - position }

    /// Adds text at the end, and drops the text that has been read.
    package mutating func append(_ more: [UInt8]) {
        text.removeFirst(position)
        position = 0
        text += more
    }

    /// Reads the next record; nil at the end of the text.
    package mutating func next() -> Record? {
        guard position < text.count else { return nil }
        var record = Record(line: line)
        record.fields.reserveCapacity(8)
        while true {
            readField(into: &record)
            guard position < text.count, text[position] == separator else { break }
            position += 1
        }
        record.isTerminated = position < text.count
        (position, line) = (position + lineEndLength(at: position), line + 1)
        return record
    }

    private mutating func readField(into record: inout Record) {
        let opening = offset(afterPaddingAt: position)
        guard opening < text.count, text[opening] == Self.quote else {
            return record.fields.append(Self.trimmed(readUnquoted()))
        }
        guard let quoted = quotedText(after: opening),
            quoted.lineBreaks == 0 || isFieldEnd(offset(afterPaddingAt: quoted.end))
        else {
            record.hasUnclosedQuote = true
            return record.fields.append(Self.trimmed(readUnquoted()))
        }
        (position, line) = (quoted.end, line + quoted.lineBreaks)
        record.fields.append(Self.trimmed(quoted.content + readUnquoted()))
    }

    /// The text up to the closing quote, in which two quotes stand for one, and the offset after that quote. Every line
    /// break becomes LF, so that a cell reads the same whichever system saved it.
    private func quotedText(after opening: Int) -> (content: ArraySlice<UInt8>, end: Int, lineBreaks: Int)? {
        var content: ArraySlice<UInt8> = []
        var (offset, lineBreaks) = (opening + 1, 0)
        while offset < text.count {
            let lineEnd = lineEndLength(at: offset)
            if lineEnd > 0 {
                content.append(0x0A)
                lineBreaks += 1
                offset += lineEnd
                continue
            }
            if text[offset] == Self.quote {
                offset += 1
                guard offset < text.count, text[offset] == Self.quote else { return (content, offset, lineBreaks) }
            }
            content.append(text[offset])
            offset += 1
        }
        return nil
    }

    private mutating func readUnquoted() -> ArraySlice<UInt8> {
        let start = position
        while !isFieldEnd(position) { position += 1 }
        return text[start..<position]
    }

    private func isFieldEnd(_ offset: Int) -> Bool {
        offset == text.count || text[offset] == separator || text[offset] == 0x0A || text[offset] == 0x0D
    }

    private func lineEndLength(at offset: Int) -> Int {
        guard offset < text.count else { return 0 }
        if text[offset] == 0x0D { return offset + 1 < text.count && text[offset + 1] == 0x0A ? 2 : 1 }
        return text[offset] == 0x0A ? 1 : 0
    }

    private func offset(afterPaddingAt start: Int) -> Int {
        var offset = start
        while !isFieldEnd(offset), text[offset] == 0x20 || text[offset] == 0x09 { offset += 1 }
        return offset
    }

    private static func trimmed(_ bytes: ArraySlice<UInt8>) -> String {
        let whole = String(decoding: bytes, as: UTF8.self)
        guard let first = bytes.first, let last = bytes.last,
            !(0x21...0x7E).contains(first) || !(0x21...0x7E).contains(last)
        else { return whole }
        var text = whole[...]
        while text.first?.isWhitespace == true { text.removeFirst() }
        while text.last?.isWhitespace == true { text.removeLast() }
        return String(text)
    }
}
