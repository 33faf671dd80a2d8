import Tables
import Testing

struct DateTextTests {
    /// 2026-11-16 08:15 as if it were UTC.
    private static let morning: Int64 = 1_794_816_900_000

    private func localMs(_ text: String, _ order: DateText.Order = .dayFirst) -> Int64? {
        DateText(text)?.start.localMs(order)
    }

    @Test(arguments: [
        "2026-11-16 08:15", "2026-11-16T08:15:00.000", "2026/11/16 8:15:00", "16/11/2026 08:15", "16.11.26 08.15",
        "16-11-2026 8:15 am", "Mo, 16.11.2026 08:15 Uhr", "16 Nov 2026 08:15", "16-nov-26 08:15",
        "16 novembre 2026 8h15",
        "Monday, November 16, 2026 at 8:15\u{202F}AM", "16 de noviembre de 2026, 8:15 a. m.", "202611160815",
        "20261116 0815", "20261116T081500", "20261116081500", "08:15 16/11/2026", "16. 11. 2026 8:15",
        "16 11 2026 08:15", "2026 11 16 8:15",
    ])
    func everySpellingIsTheSameTime(_ text: String) { #expect(localMs(text) == Self.morning) }

    @Test(arguments: [
        "", "noon", "1.8.0", "2026", "12.50", "1.234,5", "31/02/2026", "20261301", "2026120108", "16/11/2026 24:15",
        "16/11/2026 13:05 AM", "16/11/2026 08:61", "16/11/2026 08:15 IST", "March", "1 234 567", "16 11 26", "2026 11",
        "1 01 9999",
    ])
    func otherTextsAreNoDates(_ text: String) { #expect(DateText(text) == nil) }

    @Test func theOrderDecidesOnlyWhereTheYearIsLast() {
        #expect(localMs("11/16/2026 08:15", .monthFirst) == Self.morning && localMs("11/16/2026 08:15") == nil)
        #expect(localMs("2026-11-16 08:15", .monthFirst) == Self.morning)
    }

    @Test func theEndOfADayIsTheBeginningOfTheNext() {
        #expect(localMs("31/12/2026 24:00") == 1_798_761_600_000 && localMs("2027-01-01") == 1_798_761_600_000)
        #expect(localMs("1/1/2027 12:00 AM") == 1_798_761_600_000 && localMs("2027-01") == 1_798_761_600_000)
    }

    @Test func offsetsAreRead() {
        let texts = ["Z", "+01:00", "+0100", "+01", " -05:30", " UTC", " GMT+2", " CEST"].map {
            "2026-11-16T08:15:00" + $0
        }
        #expect(texts.map { DateText($0)?.start.offsetSeconds } == [0, 3_600, 3_600, 3_600, -19_800, 0, 7_200, 7_200])
    }

    @Test(arguments: [
        "08:15-08:30", "16.11.2026 08:15 – 08:30", "2026-11-16 08:15-08:30", "16.11.2026 08:15 bis 16.11.2026 08:30",
    ])
    func aRangeHasAnEnd(_ text: String) { #expect(DateText(text)?.end?.clockMs == 30_600_000) }

    @Test(
        arguments: [
            ("2:00 - 4:00 PM", 14, 16), ("11:00 - 1:00 PM", 11, 13), ("12:00 - 2:00 PM", 12, 14),
            ("9:00 AM - 5:00", 9, 17),
            ("10:00 - 2:00 AM", 22, 2), ("2:00 - 4:00", 2, 4), ("9:00 AM - 11:00 PM", 9, 23),
        ] as [(String, Int64, Int64)])
    func `one AM or PM serves both ends of a range`(text: String, from: Int64, to: Int64) {
        #expect(DateText(text)?.start.clockMs == from * 3_600_000 && DateText(text)?.end?.clockMs == to * 3_600_000)
    }
}
