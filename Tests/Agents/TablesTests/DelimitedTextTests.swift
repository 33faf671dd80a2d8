import Tables
import Testing
import Wire

struct DelimitedTextTests {
    private func separator(of text: String) throws -> Character? {
        try DelimitedText(ByteSource(Array(text.utf8))).separator.map { Character(Unicode.Scalar($0)) }
    }

    @Test(
        arguments: [
            ("origin;destination;weight\n41.9051, 12.4701;41.8852, 12.5003;0.5\n", ";"),
            ("Orders, March\n\nfrom|to\n41.9051, 12.4701|41.8852, 12.5003\n", "|"),
            ("name\taddress\nRossi\tVia Roma, 12\nBianchi\tVia Po, 7\n", "\t"),
            ("Export, March\n2026-01-01;1,5\n2026-01-02;2,5\n", ";"),
            ("Orders; March\n1,2,3\n4,5,6\n", ","),
            ("Name;Rossi\nAccount;Main\ntime,note\n1,a;b\n2,c;d\n", ","),
            ("time,kwh\n1,2\n3,4\nchecked;by\nRossi;Mario\n", ","),
            ("day,\tname\n2026-01-01,\tRossi,\n2026-01-02,\tVerdi,\n", ","),
            ("Orders; March\nday,kwh\n2026-01-01,12.25\n", ","),
            ("Name;Rossi\nweight\n1,5\n2,5\n", ";"),
            ("day;kwh\n2026-01-01;1,5\nchecked, by\n1, Rossi\n", ";"),
            ("1,2,a;b\n3,4,c;d\n", ","),
            ("weight\n1,5\n2,5\n", ","),
        ] as [(String, Character)])
    func `a header decides only if its separator also divides its rows`(text: String, expected: Character)
        throws
    {
        #expect(try separator(of: text) == expected)
    }

    /// Titles, details and notes contain the other separators. Only a table with a header has unquoted commas in its texts, because
    /// nothing else would tell them from separators.
    @Test func `a generated table is split at the separator that it was written with`() throws {
        for seed in 0..<UInt64(500) {
            var random = SplitMix64(seed: seed)
            func pick<Choice>(_ choices: [Choice]) -> Choice { choices[Int(random.next() % UInt64(choices.count))] }
            let (mark, hasHeader) = (pick([",", ",", ";", "\t", "|"] as [Character]), pick([true, true, false]))
            var cells = ["12.25", "7", "Rossi", "\"Rossi, Mario\""]
            cells += mark == "," ? ["a;b", "a|b"] : ["1,5", "1.234,5"]
            if mark != ",", hasHeader { cells += ["41.9051, 12.4701", "41.8852,12.5003", "Via Roma, 12"] }
            // Without a header, two cells may be one value: a day with its time, or a number with its unit.
            let others = pick(hasHeader ? [1, 2, 5] : [2, 5])
            let row = [pick(["2026-01-01", "1234.5"])] + (0..<others).map { _ in pick(cells) }
            var lines = pick([[], ["Orders"], ["Orders, March"], ["Name;Rossi", "Account;Main", "March"]])
            // Without a header, a title that is as wide as the rows is one.
            if hasHeader, pick([true, false]) { lines.append("Orders; March") }
            lines += pick([[], [""]])
            if hasHeader { lines.append(row.indices.map { "column \($0)" }.joined(separator: String(mark))) }
            lines += Array(repeating: row.joined(separator: String(mark)), count: pick([1, 2, 30]))
            let text = lines.joined(separator: pick(["\n", "\r\n"])) + pick(["", "\n"])
            #expect(try separator(of: text) == mark, "seed \(seed): \(text.prefix(200))")
        }
    }
}
