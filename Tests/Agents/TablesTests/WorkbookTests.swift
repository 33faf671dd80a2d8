import CMinizip
import CSV
import Tables
import Testing

struct WorkbookTests {
    /// A ZIP archive whose entries are not compressed. `declared` overrides the size that the sheet is said to expand to.
    private func workbook(rows: String, properties: String = "", declared: Int? = nil) -> [UInt8] {
        let parts = [
            (
                "xl/workbook.xml",
                "<w>\(properties)<sheet name='old' state='hidden' r:id='1'/><sheet name='A' r:id='1'/></w>"
            ),
            (
                "xl/_rels/workbook.xml.rels",
                "<r><Relationship Id='1' Target='/xl/a.xml'/><Relationship Id='2' Type='x/styles' Target='s.xml'/>"
                    + "<Relationship Id='3' Type='x/sharedStrings' Target='t.xml'/></r>"
            ),
            (
                "xl/s.xml",
                "<s><numFmt numFmtId='164' formatCode='0.0 &quot;days&quot;'/><cellXfs><xf numFmtId='164'/><xf numFmtId='22'/><xf numFmtId='20'/><xf numFmtId='14'/></cellXfs></s>"
            ),
            ("xl/t.xml", "<sst><si><r><t>Ci</t></r><r><t>ttà </t></r><rPh><t>x</t></rPh></si></sst>"),
            ("xl/a.xml", "<sheetData>\(rows)</sheetData>"),
        ]
        func number(_ value: Int, _ length: Int) -> [UInt8] {
            (0..<length).map { UInt8(truncatingIfNeeded: value >> (8 * $0)) }
        }
        var (entries, directory): ([UInt8], [UInt8]) = ([], [])
        for (name, text) in parts {
            let bytes = Array(text.utf8)
            let size = name == "xl/a.xml" ? declared ?? bytes.count : bytes.count
            let fields: [UInt8] = [
                number(20, 2), number(0, 8), number(Int(crc32(0, bytes, uInt(bytes.count))), 4), number(bytes.count, 4),
                number(size, 4),
                number(name.utf8.count, 2), number(0, 2),
            ].flatMap(\.self)
            directory += [
                number(0x0201_4B50, 4), number(20, 2), fields, number(0, 8), [0, 0], number(entries.count, 4),
                Array(name.utf8),
            ].joined()
            entries += [number(0x0403_4B50, 4), fields, Array(name.utf8), bytes].joined()
        }
        let end = [
            number(0x0605_4B50, 8), number(parts.count, 2), number(parts.count, 2), number(directory.count, 4),
            number(entries.count, 6),
        ]
        return entries + directory + end.joined()
    }

    private func rows(_ bytes: [UInt8]) throws -> [[String]] {
        try Workbook(ByteSource(bytes)).sheets.flatMap { try $0.head().map(\.record.fields) }
    }

    private func problem(_ bytes: [UInt8]) -> String {
        #expect(throws: FileProblem.self) { try rows(bytes) }?.description ?? ""
    }

    @Test func cellsAreReadByTheirTypeAndStyle() throws {
        let cells =
            "<c r='B1' t='s'><v>0</v></c><c><f>1+1</f><v>2.5</v></c><c s='1'><v>46342.010416666664</v></c><c s='2'><v>1</v></c>"
        #expect(
            try rows(workbook(rows: "<row>\(cells)</row><row/>")) == [
                ["", "Città", "2.5", "2026-11-16 00:15:00", "24:00:00"]
            ])
        let mac = workbook(rows: "<row><c s='1'><v>44880</v></c></row>", properties: "<workbookPr date1904='1'/>")
        #expect(try rows(mac) == [["2026-11-16 00:00:00"]])
    }

    @Test func `a day has a time only if its cell shows or stores one`() throws {
        let cells = "<row><c s='3'><v>46342</v></c><c s='3'><v>46342.5</v></c></row>"
        #expect(try rows(workbook(rows: cells)) == [["2026-11-16", "2026-11-16 12:00:00"]])
    }

    @Test func `a sheet tells its units, hidden rows and merged rows`() throws {
        let rows = "<row><c t='s'><v>0</v></c></row><row hidden='1'><c><v>2.5</v></c></row>"
        let merged = ["A1:A2", "A2:B2", "B2:B3", "A3:A4"].map { "<mergeCell ref='\($0)'/>" }.joined()
        let sheet = try Workbook(ByteSource(workbook(rows: rows + merged))).sheets[0]
        let table = try Table(sheet, header: (row: 0, hasUnits: false)) { _ in }
        #expect(table.columns[0].measurement(in: table.sample[0])?.unit == "days" && table.sample[0].isHidden)
        #expect(try sheet.firstMergedRows(in: [0], from: 2) == "A3:A4")
    }

    @Test func aDamagedWorkbookIsNamed() {
        let whole = workbook(rows: "<row><c><v>7</v></c></row>")
        #expect(problem(whole.dropLast(30)).hasPrefix("the file is truncated"))
        #expect(problem(workbook(rows: "", declared: 33 << 20)).contains("expands to more than 32 MiB"))
        #expect(problem(workbook(rows: "<row><c><v>7</v></c></row>", declared: 20)).contains("damaged"))
        #expect(problem(workbook(rows: "<row><c t='s'><v>9</v></c></row>")).contains("text is missing"))
        #expect(problem(workbook(rows: "<row><c r='ZZZZ1'><v>9</v></c></row>")).contains("out of order"))
    }
}
