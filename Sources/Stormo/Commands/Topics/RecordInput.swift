import ArgumentParser
import CommandKit
import JSON
import StormoClient
import Wire

/// Makes records of what `stormo topic publish` is given, one text after the other.
struct RecordInput: Sendable {
    /// How texts are read.
    enum Reading: Sendable {
        /// As values, all with the same headers; with one key, or each with its own before a separator.
        case values(key: [UInt8]?, separator: [UInt8]?, headers: [Record.Header])
        /// As documents, as they were printed.
        case documents

        /// The longest line, in bytes: base 64 takes four bytes for three, and JSON up to six for one.
        var lineBytesMax: Int {
            switch self {
            case .values: WireLimits.recordBytesMax
            case .documents: 6 * WireLimits.recordBytesMax + 4_096
            }
        }
    }

    private let reading: Reading
    private var count = 0
    private var ignoredFields = IgnoredFields(known: PrintedRecord.fieldNames)
    private var notes: [String] = []

    /// Reads in one way.
    init(_ reading: Reading) { self.reading = reading }

    /// Returns the new remarks on how the input was understood, and forgets them.
    mutating func drainNotes() -> [String] {
        defer { notes = [] }
        return notes
    }

    /// Whether a line is blank where a record cannot be, such as the last one of many files; it counts as a text.
    mutating func skip(_ line: [UInt8]) -> Bool {
        let isBlank =
            switch reading {
            case .values(_, let separator, _): separator != nil && TextLine.content(line).isEmpty
            case .documents: TextLine.isBlank(line)
            }
        if isBlank { count += 1 }
        return isBlank
    }

    /// The record of the next text; throws a usage error that names it by its number.
    mutating func record(_ text: [UInt8], nowMs: UInt64) throws -> Record {
        count += 1
        let record: Record
        switch reading {
        case .values(let key, let separator, let headers):
            guard let separator else {
                if count == 1 { notes += Self.notes(onFirstValue: text) }
                record = Record(key: key, value: text, headers: headers, timestampMs: nowMs)
                break
            }
            let text = try content(of: text, marker: separator)
            guard let place = text.firstRange(of: separator) else {
                let shown = String(decoding: separator, as: UTF8.self)
                throw ValidationError("record \(count) has no '\(shown)' between its key and its value")
            }
            record = Record(
                key: Array(text[..<place.lowerBound]), value: Array(text[place.upperBound...]), headers: headers,
                timestampMs: nowMs)
        case .documents:
            let text = try content(of: text, marker: [UInt8(ascii: "{")])
            do { record = try PrintedRecord(line: text).record(nowMs: nowMs) } catch {
                throw ValidationError("record \(count) \(error)")
            }
            if case .object(let object)? = try? JSONValue(parsing: text) {
                notes += ignoredFields.notes(on: object, line: count)
            }
        }
        guard record.encodedCount <= WireLimits.recordBytesMax else {
            throw ValidationError(
                "record \(count) takes \(record.encodedCount) bytes, at most \(WireLimits.recordBytesMax) are possible")
        }
        return record
    }

    private func content(of text: [UInt8], marker: [UInt8]) throws -> [UInt8] {
        do throws(MalformedDocument) { if count == 1 { try TextLine.checkFirst(text, marker: marker) } } catch {
            throw ValidationError("record 1 \(error)")
        }
        return TextLine.content(text)
    }

    /// Plain values may be any bytes and are never changed, so the marks of a text file are only pointed out.
    private static func notes(onFirstValue text: [UInt8]) -> [String] {
        do throws(MalformedDocument) { try TextLine.checkFirst(text) } catch {
            return ["values are published byte for byte, but record 1 \(error)"]
        }
        guard TextLine.content(text) != text else { return [] }
        return [
            "values are published byte for byte, including the byte order mark or carriage return of record 1: "
                + "dos2unix removes both"
        ]
    }
}
