import CSV
import Tables
import TimeZones

@testable import JSON

/// Fuzz targets for JSON, CSV and time zone files.
enum TextTargets {
    /// The input is a JSON text, and is also tried as packed series.
    static func json(_ bytes: [UInt8]) {
        let value = try? JSONValue(parsing: bytes)
        check(JSONCheck.isValid(bytes) == (value != nil), "the check accepts exactly what the parser accepts")
        _ = try? JSONValue(parsing: bytes, takingNonFinite: true)
        _ = PackedSeries(bytes: bytes)
        if let value {
            var writer = JSONWriter()
            write(value, to: &writer)
            check((try? JSONValue(parsing: writer.bytes)) == value, "a value survives a round trip")
        }
    }

    /// The input is a CSV file.
    static func csv(_ bytes: [UInt8]) {
        guard let table = try? Table(ByteSource(bytes), headers: [["a"], ["time", "weight_kg"], ["piano"]]) else {
            return
        }
        var line = 0
        try? table.scan(progress: { _ in }) { row in
            check(line < row.record.line, "line numbers ascend")
            line = row.record.line
            for column in table.columns.prefix(64) {
                check(column.number(in: row)?.isFinite != false, "numbers are finite")
            }
        }
    }

    /// The input is a time zone file. It is asked about moments from the year 1 to the year 9999.
    static func zones(_ bytes: [UInt8]) {
        guard let zone = CivilZone(name: "fuzz", file: bytes) else { return }
        for ms: Int64 in [-62_135_596_800_000, 0, 1_774_746_000_000, 1_792_890_000_000, 253_402_300_799_999] {
            let local = zone.localMs(atMs: ms)
            check(abs(local - ms) <= 26 * 3_600_000, "local time is within 26 hours of UTC")
            check(zone.moments(localMs: local).allSatisfy { zone.localMs(atMs: $0) == local }, "moments invert")
        }
    }

    private static func write(_ value: JSONValue, to writer: inout JSONWriter) {
        switch value {
        case .null: writer.null()
        case .bool(let flag): writer.bool(flag)
        case .string(let text): writer.string(text)
        // A different spelling of the same number makes the comparison use exact decimals.
        case .number(let number): writer.raw(number.text.utf8.map { $0 == UInt8(ascii: "e") ? UInt8(ascii: "E") : $0 })
        case .array(let elements): writer.array { for element in elements { write(element, to: &$0) } }
        case .object(let object):
            writer.object { writer in
                for member in object.members {
                    writer.name(member.name)
                    write(member.value, to: &writer)
                }
            }
        }
    }
}
