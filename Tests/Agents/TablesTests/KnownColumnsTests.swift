import CSV
import Tables
import Testing

/// The rows of a table with known columns, in memory.
private struct ReadTable {
    struct Row {
        let table: Table
        let cells: TableRow
        var line: Int { cells.record.line }
        var problem: String? { table.problem(in: cells) }
        func number(_ column: Int) -> Double? { table.columns[column].number(in: cells) }
    }

    let table: Table
    var rows: [Row] = []
    var unclearNumbers: [String: String] {
        table.columns.reduce(into: [:]) { $0[$1.name] = $1.verdict.unclearExample }
    }

    init(_ bytes: [UInt8], headers: [[String]]) throws {
        let table = try Table(ByteSource(bytes), headers: headers)
        self.table = table
        try table.scan(progress: { _ in }) { rows.append(Row(table: table, cells: $0)) }
    }
}

/// One table in all the ways in which people and spreadsheets save it.
struct KnownColumnsTests {
    private static let headers = [["place", "weight"]]

    private func values(_ bytes: [UInt8]) throws -> [String] {
        let table = try ReadTable(bytes, headers: Self.headers)
        let columns = Self.headers[0].compactMap { table.table.column(named: $0)?.index }
        return table.rows.map { "\($0.cells[columns[0]]):\($0.number(columns[1]).map { "\($0)" } ?? "-")" }
    }

    private func utf16(_ text: String, isLittleEndian: Bool) -> [UInt8] {
        let units = "\u{FEFF}\(text)".utf16
        return units.flatMap { unit in
            let (high, low) = (UInt8(unit >> 8), UInt8(truncatingIfNeeded: unit))
            return isLittleEndian ? [low, high] : [high, low]
        }
    }

    @Test func everySpellingReadsAlike() throws {
        let expected = ["Città:1.5", "b c:-2.0"]
        let plain = "Place,Weight\nCittà,1.5\nb c,-2\n"
        let semicolons = "place;x;weight\r\nCittà;;1,5\r\n\r\nb c;;-2,0\r\n"
        let texts = [
            plain, semicolons, "weight\tplace\n1.5\tCittà\n-2\tb c",
            "\"place\",\"weight\"\n\"Città\",\"1.5\"\n b c , -2 \n",
            "My parcels\n\nplace|weight\nCittà|1.5\nb c|-2e0",
        ]
        for text in texts {
            #expect(try values(Array(text.utf8)) == expected, "\(text)")
            #expect(try values([0xEF, 0xBB, 0xBF] + Array(text.utf8)) == expected, "\(text)")
            #expect(try values(utf16(text, isLittleEndian: true)) == expected, "\(text)")
            #expect(try values(utf16(text, isLittleEndian: false)) == expected, "\(text)")
        }
        let windows = Array("place,weight\nCitt".utf8) + [0xE0] + Array(",1.5\nb c,-2\n".utf8)
        let mismatch = #expect(throws: TextEncoding.Mismatch.self) { try values(windows) }
        #expect(mismatch?.description == "line 2 is not UTF-8: save the file as UTF-8")
    }

    @Test func aColumnWithDecimalCommasHasPointsBetweenThousands() throws {
        let text = "place;weight;x\na;1.234;1.234\nb;1.234,5;0.5\nc;1.5;2.5\n"
        #expect(try values(Array(text.utf8)) == ["a:1234.0", "b:1234.5", "c:1.5"])
        let table = try ReadTable(Array(text.utf8), headers: [["x"]])
        #expect(table.rows.map { $0.number(2) } == [1.234, 0.5, 2.5])
    }

    @Test func commasMayPartThousands() throws {
        func second(_ text: String) throws -> [Double?] {
            try ReadTable(Array(text.utf8), headers: [["v", "w"]]).rows.map { $0.number(1) }
        }
        #expect(
            try second("v,w\n1,998\n2,\"9,999\"\n3,\"9,998.5\"\n4,\"1,234,567\"\n") == [998, 9_999, 9_998.5, 1_234_567])
        #expect(try second("v,w\n230.5,\"9,999\"\n231.5,\"10,001\"\n") == [9_999, 10_001])
        #expect(try second("v,w\n230,\"9,999\"\n") == [nil], "nobody guesses")
        #expect(try second("v;w\n230;1,234.5\n") == [1_234.5])
    }

    @Test func whatPointsMeanIsSeenInTheOtherColumns() throws {
        func second(_ text: String) throws -> [Double?] {
            try ReadTable(Array(text.utf8), headers: [["v", "w"]]).rows.map { $0.number(1) }
        }
        #expect(try second("v;w\n230,5;850\n231,0;1.250\n") == [850, 1_250])
        #expect(try second("v;w\n230,5;0.850\n231,0;1.250\n") == [0.85, 1.25])
        #expect(try second("v;w\n230.5;1.850\n231;1.250\n") == [1.85, 1.25])
    }

    @Test func numbersThatCountUpShowWhetherPointsPartThousands() throws {
        func read(_ text: String) throws -> (numbers: [Double?], unclear: [String: String]) {
            let table = try ReadTable(Array(text.utf8), headers: [["v", "w"]])
            return (table.rows.map { $0.number(1) }, table.unclearNumbers)
        }
        #expect(try read("v;w\n230;990\n230;1.005\n230;12.345\n").numbers == [990, 1_005, 12_345])
        #expect(try read("v,w\n230,990\n230,\"1,005\"\n").numbers == [990, 1_005])
        // Whole numbers of that size would have a point, too; a fraction elsewhere shows what it is.
        #expect(try read("v;w\n230;2000\n230;2.125\n").numbers == [2_000, 2.125])
        #expect(try read("v;w\n230.5;1\n231.25;1.125\n").numbers == [1, 1.125])
        #expect(try read("v;w\n230;998\n230;1,005\n").numbers == [998, 1_005])
        #expect(try read("v;w\n230;1.234.567\n230;1.234\n").numbers == [1_234_567, 1_234])
        #expect(try read("v;w\n230,5;980\n230,1;1,190\n").numbers == [980, 1_190])
        #expect(try read("v;w\n230,5;980\n230,1;1,190\n230;0,5\n").numbers == [980, 1.19, 0.5])
        // Small ones may well have fractions of three digits.
        #expect(try read("v,w\n230,2\n230,1.005\n230,3\n").numbers == [2, 1.005, 3])
        #expect(try read("v;w\n230;5\n230;1.125\n").numbers == [5, 1.125])
        #expect(try read("v;w\n230;12,345\n").numbers == [12.345])
        #expect(try read("v;w\n230;12,345\n").unclear == ["w": "12,345"])
        // Nothing says it, and that is said.
        let open = try read("v;w\n230;12.345\n230;12.350\n")
        #expect(open.numbers == [12.345, 12.35] && open.unclear == ["w": "12.345"])
        #expect(try read("v;w\n230.5;12.345\n").unclear.isEmpty)
    }

    @Test func decimalCommasMayStandInQuotesBetweenCommas() throws {
        let text = "place,weight\n\"a\",\"41,9028\"\nb,\"0,6\"\nc,\"1,234\"\nd,2\n"
        #expect(try values(Array(text.utf8)) == ["a:41.9028", "b:0.6", "c:1.234", "d:2.0"])
    }

    @Test func aRowWithMoreFieldsThanColumnsSaysSo() throws {
        let table = try ReadTable(Array("place,weight\na,1,5\nb,2,\nc,3\nd\n".utf8), headers: Self.headers)
        #expect(
            table.rows.map(\.problem) == ["it has 1 more than the 2 columns of the header", nil, nil, nil])
    }

    @Test func aDecimalCommaBeforeAnEmptyLastFieldIsNoticed() throws {
        func problems(_ text: String) throws -> [Bool] {
            try ReadTable(Array(text.utf8), headers: Self.headers).rows.map { $0.problem?.contains("1,5 may") == true }
        }
        #expect(try problems("place,weight,note\na,1,5,\nb,2,\nc,3,x,\n") == [true, false, false])
        #expect(try problems("place,weight,count\na,1,5,\nb,2,3,\n") == [false, false])
        #expect(try problems("place;weight;count\na;1;5;\nb;2;\n") == [false, false])
    }

    @Test func quotesHoldSeparatorsAndQuotes() throws {
        #expect(try values(Array("place,weight\n\"a, \"\"b\"\"\",1\n".utf8)) == ["a, \"b\":1.0"])
    }

    @Test func whatIsNoNumberIsNone() throws {
        let text = "place,weight\na,nan\nb,0x10\nc,\nd,1.2.3\ne,inf\nf\n"
        #expect(try values(Array(text.utf8)) == ["a:-", "b:-", "c:-", "d:-", "e:-", "f:-"])
        #expect(try values(Array("place,weight\na,5 kg\n".utf8)) == ["a:-"])
        // A comma in a table of commas may stand between thousands: nobody guesses.
        #expect(try values(Array("place,weight\na,\"1,234\"\n".utf8)) == ["a:-"])
    }

    @Test func thousandsMayBePartedByWhatIsNoPoint() throws {
        let text = "place;weight\na;12 345,6\nb;1\u{202F}234\nc;7,5\nd;12 34\ne;1 234 567\n"
        #expect(try values(Array(text.utf8)) == ["a:12345.6", "b:1234.0", "c:7.5", "d:-", "e:1234567.0"])
        #expect(try values(Array("place,weight\na,12'345.6\nb,0.5\n".utf8)) == ["a:12345.6", "b:0.5"])
    }

    @Test func `full-width digits are numbers, and other full-width text is not`() throws {
        let text = "place;weight\na;１１９０\nb;－２．５\nc;１／２\n"
        #expect(try values(Array(text.utf8)) == ["a:1190.0", "b:-2.5", "c:-"])
    }

    @Test func otherFilesAreRefusedWithTheirName() {
        for (bytes, why) in [
            ([], "is empty"), (Array("a,b\n1,2".utf8), "expected the columns place, weight"),
            (Array("Title\nplace;mass\na;1".utf8), "has no column weight:"),
            ([0x1F, 0x8B, 8], "gunzip"), ([0x50, 0x4B, 3, 4], "workbook"),
        ] {
            do {
                _ = try ReadTable(bytes, headers: Self.headers)
                Issue.record("read \(bytes)")
            } catch { #expect("\(error)".contains(why), "\(error)") }
        }
    }

    @Test(arguments: ["\n", "\r\n", "\r"])
    func quotesHoldLineBreaks(_ end: String) throws {
        let lines = ["\"free", "text\",place,weight", ",\"a,1", "", "\"\"b\"\"\" ,2", ",c,3"]
        let bytes = Array(lines.joined(separator: end).utf8)
        #expect(try values(bytes) == ["a,1\n\n\"b\":2.0", "c:3.0"])
        #expect(try ReadTable(bytes, headers: Self.headers).rows.map(\.line) == [3, 6])
    }

    @Test func aStrayQuoteCostsItsOwnRowAtMost() throws {
        let bytes = Array("place,weight\n5\" pipe,1\n\"open,2\nc,3\n\"d\",4\ne,\"5".utf8)
        #expect(try values(bytes) == ["5\" pipe:1.0", "\"open:2.0", "c:3.0", "d:4.0", "e:-"])
        let unclosed = "it has a quote that is not closed"
        #expect(try ReadTable(bytes, headers: Self.headers).rows.map(\.problem) == [nil, unclosed, nil, nil, unclosed])
    }

    @Test func onlyCarriageReturnAndLineFeedEndARow() throws {
        let windows = Array("place,weight\na".utf8) + [0x85, 0x99, 0x84] + Array("b,1\n".utf8)
        #expect(try values(TextEncoding("windows-1252").decode(windows)) == ["a…™„b:1.0"])
        let place = "a\u{85}\u{2028}\u{0B}\u{0C}b"
        #expect(try values(Array("place,weight\n\(place),1\n".utf8)) == ["\(place):1.0"])
    }

    @Test func anUnclearNumberBeyondTheHeaderIsAProblemOfItsRow() throws {
        let table = try ReadTable(Array("place;weight\na;1;1.250\n".utf8), headers: Self.headers)
        #expect(table.unclearNumbers.isEmpty && table.rows[0].problem != nil)
    }
}
