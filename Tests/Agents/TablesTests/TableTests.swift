import CSV
import Tables
import Testing

struct TableTests {
    private func table(_ text: String) throws -> Table {
        try Table(DelimitedText(ByteSource(Array(text.utf8)))) { _ in }
    }

    private func numbers(_ table: Table, _ column: Int) throws -> [Double?] {
        var numbers: [Double?] = []
        try table.scan(progress: { _ in }) { numbers.append(table.columns[column].measurement(in: $0)?.value) }
        return numbers
    }

    @Test func theHeaderIsFoundBelowDetailsAndAboveUnits() throws {
        let table = try table(
            "Name;Rossi\nAccount;123\n\nDate;Weight\n;[kg]\n01.02.2026;1.234,5\nDate;Weight\n02.02.2026;=\"7\"\n")
        #expect(table.preamble == [["Name", "Rossi"], ["Account", "123"]])
        #expect(table.columns.map(\.name) == ["Date", "Weight"] && table.columns[1].notes.first == "[kg]")
        #expect(try numbers(table, 1) == [1_234.5, 7])
    }

    @Test func aTableNeedsNeitherHeaderNorDates() throws {
        #expect(try table("2026-01-01,1\n2026-01-02,2\n").columns.map(\.name) == ["column 1", "column 2"])
        #expect(try numbers(table("Parcels\nplace\tweight\na\t1,5 kg\nb\t2 kg\n"), 1) == [1.5, 2])
    }

    @Test func aRowThatADecimalCommaMayHaveWidenedHasAProblem() throws {
        let table = try table("time,kwh,note\n2026-01-01,-1,05,\n2026-01-02,2,\n2026-01-03,2.5,7,\n")
        #expect(table.sample.map { table.problem(in: $0)?.contains("-1,05 may be one number") } == [true, nil, nil])
        #expect(table.problem(in: table.sample[0], extraCells: 1) == nil)
    }

    @Test func theWholeColumnDecidesTheOrderOfDates() throws {
        func order(_ dates: String...) throws -> String {
            switch try table("day,n\n" + dates.map { "\($0),1\n" }.joined()).columns[0].dates.order {
            case .irrelevant: "irrelevant"
            case .proven(let order, let example): "\(order) by line \(example.line)"
            case .contradictory: "contradictory"
            case .consecutive(let order, _): "consecutive if \(order)"
            case .open: "open"
            }
        }
        #expect(try order("01/02/2026", "01/13/2026") == "monthFirst by line 3")
        #expect(try order("13/02/2026", "01/13/2026") == "contradictory")
        #expect(try order("11/03/2026", "11/04/2026") == "consecutive if monthFirst")
        #expect(try order("11/03/2026", "05/07/2026") == "open")
        #expect(try order("2026-03-11", "2026-04-11") == "irrelevant")
    }

    @Test func rowsAndCharactersMaySpanChunks() throws {
        let note = String(repeating: "é😀", count: 300)
        let text = "\u{FEFF}n,note\r\n" + (0..<1_000).map { "\($0),\"\(note)\r\n\"\r\n" }.joined()
        let source = try TextEncoding.unnamed.decode(
            ByteSource(text.utf16.flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8)] }))
        var intact = 0
        try DelimitedText(source).scan(progress: { _ in }) { row in
            if row[0] == String(intact), row[1] == note, row.record.line == 2 + 2 * intact { intact += 1 }
            return true
        }
        #expect(intact == 1_000)
    }

    @Test func aRowThatIsCutOffOrEndlessIsNamed() {
        #expect(throws: FileProblem.truncated("line 3 ends in the middle of a row")) {
            try table("day,a,b\n2026-01-01,1,2\n2026-01-02,1")
        }
        let endless = #expect(throws: FileProblem.self) {
            try table("a,b\n1," + String(repeating: "x", count: 3 << 19))
        }
        #expect(endless?.description.hasPrefix("line 2 is longer than 1 MiB") == true)
    }

    @Test(arguments: [
        "{\"a\":{\"b\":[1.250]}}\r\n{\"a\":{\"b\":[2]},\"c\":\"0,5\"}",
        "[\n{\"a\":{\"b\":[1.250]}},\n{\"a\":{\"b\":[2]},\"c\":\"0,5\"}\n]",
    ])
    func storedNumbersKeepTheirPointBesideTextWithCommas(_ text: String) throws {
        let table = try Table(JSONRows(JSONDocuments(ByteSource(Array(text.utf8)))) { _ in }) { _ in }
        #expect(table.columns.map(\.name) == ["a.b.0", "c"])
        #expect(try numbers(table, 0) == [1.25, 2] && numbers(table, 1) == [nil, 0.5])
    }

    @Test func aTemporaryFileIsReadFromAnyOffset() throws {
        let file = try TemporaryFile()
        try file.append([1, 2, 3])
        let earlier = file.source
        try file.append([4, 5])
        #expect(try file.source.read(at: 2, length: 9) == [3, 4, 5] && earlier.read(at: 2, length: 9) == [3])
    }
}
