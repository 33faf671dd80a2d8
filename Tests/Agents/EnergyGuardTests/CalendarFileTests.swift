import ApplicationKit
import EnergyGuardRules
import JSON
import Testing
import Wire

@testable import EnergyGuard

@Suite struct CalendarFileTests {
    private func read(_ text: String, zone: CivilZone? = nil) throws -> CalendarReport {
        let file = try CalendarFile(Array(text.utf8), zone: zone)
        return CalendarReport(file.calendar, notes: file.notes)
    }

    private func dates(_ text: String, zone: CivilZone? = nil) throws -> String {
        try read(text, zone: zone).holidays.map(\.date).joined(separator: " ")
    }

    private func refusal(_ text: String) -> String {
        do { return "accepted: \(try dates(text))" } catch { return "\(error)" }
    }

    /// A calendar of events whose lines are separated by spaces.
    private func ics(_ events: String...) -> String {
        let lines = events.flatMap { ["BEGIN:VEVENT"] + $0.split(separator: " ").map(String.init) + ["END:VEVENT"] }
        return (["BEGIN:VCALENDAR", "VERSION:2.0"] + lines + ["END:VCALENDAR", ""]).joined(separator: "\r\n")
    }

    @Test(arguments: [
        ("DTSTART;VALUE=DATE:20261225", "2026-12-25"),
        ("DTSTART;VALUE=DATE:20261225 DTEND;VALUE=DATE:20261225", "2026-12-25"),
        ("DTSTART;VALUE=DATE:20261230 DTEND;VALUE=DATE:20270102", "2026-12-30 2026-12-31 2027-01-01"),
        ("DTSTART:20261225 DURATION:P2D", "2026-12-25 2026-12-26"),
        ("DTSTART;TZID=\"(UTC+01:00)Rome\":20261225T000000 DTEND;TZID=Rome:20261226T000000", "2026-12-25"),
        ("DTSTART:20261225T000000 DTEND:20261225T235900", "2026-12-25"),
        ("DTSTART:20261224T120000 DURATION:P2DT20H", "2026-12-25 2026-12-26"),
        ("DTSTART:20261224T230000Z DTEND:20261225T230000Z", "2026-12-25"),
        ("DTSTART:20261225T000000Z DTEND:20261226T000000Z", "2026-12-25"),
        ("DTSTART:20260406 RDATE;VALUE=DATE:20270329,20280417", "2026-04-06 2027-03-29 2028-04-17"),
        ("DTSTART:20261225 BEGIN:VALARM DURATION:P9D END:VALARM", "2026-12-25"),
    ]) func `an event marks the whole days that it covers`(event: String, expected: String) throws {
        #expect(try dates(ics(event), zone: CivilZone(name: "Rome", utcOffsetMinutes: 60)) == expected)
    }

    @Test(arguments: [
        ("19700501", "FREQ=YEARLY;UNTIL=20010501", "2000-05-01 2001-05-01"),
        ("20240229", "FREQ=YEARLY;COUNT=2", "2024-02-29 2028-02-29"),
        ("20251127", "FREQ=YEARLY;BYMONTH=11;BYDAY=4TH;COUNT=3", "2025-11-27 2026-11-26 2027-11-25"),
        ("20250526", "FREQ=YEARLY;BYDAY=-1MO;BYMONTH=5;COUNT=3", "2025-05-26 2026-05-25 2027-05-31"),
        ("20250901", "FREQ=MONTHLY;INTERVAL=12;BYDAY=1MO;COUNT=2", "2025-09-01 2026-09-07"),
        ("20250526", "FREQ=YEARLY;BYDAY=MO;BYMONTH=5;BYSETPOS=-1;COUNT=2", "2025-05-26 2026-05-25"),
        (
            "20251128", "FREQ=YEARLY;BYMONTH=11;BYDAY=FR;BYMONTHDAY=23,24,25,26,27,28,29;COUNT=2",
            "2025-11-28 2026-11-27"
        ),
        ("20261231", "FREQ=YEARLY;BYYEARDAY=-1;COUNT=2", "2026-12-31 2027-12-31"),
        ("20260131", "FREQ=MONTHLY;COUNT=2", "2026-01-31 2026-03-31"),
        ("20260807", "FREQ=WEEKLY;INTERVAL=2;BYDAY=MO,FR;UNTIL=20260821T235959Z", "2026-08-07 2026-08-17 2026-08-21"),
        ("20261224", "FREQ=DAILY;BYDAY=MO,TU,WE,TH,FR;UNTIL=20261228", "2026-12-24 2026-12-25 2026-12-28"),
    ]) func `recurrences are expanded`(start: String, rule: String, expected: String) throws {
        #expect(try dates(ics("DTSTART;VALUE=DATE:\(start) RRULE:\(rule)")) == expected)
    }

    @Test func `exceptions, moved and cancelled occurrences apply, and a meeting is reported`() throws {
        let report = try read(
            ics(
                "UID:a DTSTART:20260704 RRULE:FREQ=YEARLY EXDATE:20280704",
                "UID:a RECURRENCE-ID:20260704 DTSTART:20260703",
                "UID:a RECURRENCE-ID:20290704 DTSTART:20290704 STATUS:CANCELLED",
                "SUMMARY:Drill DTSTART:20260302T090000 DTEND:20260302T100000"))
        #expect(report.holidays.prefix(3).map(\.date) == ["2026-07-03", "2027-07-04", "2030-07-04"])
        #expect(
            report.holidays.last?.date == "2099-07-04" && report.notes.count == 1 && report.notes[0].contains("Drill"))
    }

    @Test func `a fold may split a character, and escapes are removed`() throws {
        let (head, tail) = (
            "BEGIN:VCALENDAR\nBEGIN:VEVENT\nDTST\n\tART:20260815\nSUMMARY:Ao", "t\\, 15\nEND:VEVENT\nEND:VCALENDAR"
        )
        let file = try CalendarFile(Array(head.utf8) + [0xC3, 0x0D, 0x0A, 0x20, 0xBB] + tail.utf8, zone: nil)
        #expect(file.calendar.holidays == [.init(day: 20_680, name: "Août, 15")])
    }

    @Test(arguments: [
        ("RRULE:FREQ=YEARLY;BYEASTER=1", "line 5: \"BYEASTER\""), ("RRULE:FREQ=YEARLY;BYWEEKNO=20", "BYWEEKNO"),
        ("RRULE:RSCALE=HEBREW;FREQ=YEARLY", "RSCALE"), ("RRULE:FREQ=HOURLY", "HOURLY"),
        ("RRULE:FREQ=DAILY;INTERVAL=0", "INTERVAL"), ("RRULE:FREQ=WEEKLY;BYDAY=1MO", "BYDAY"),
        ("EXRULE:FREQ=YEARLY", "EXRULE"), ("RDATE;VALUE=PERIOD:20270101T000000/P1D", "PERIOD"),
        ("RECURRENCE-ID;RANGE=THISANDFUTURE:20261225", "RANGE"), ("DTEND:20261224", "ends before"),
        ("DTEND:20621226", "more than a year"), ("DTEND:20261232", "20261232"), ("DURATION:P1M", "P1M"),
        ("DTEND:20271224 RRULE:FREQ=DAILY", "more than 200000 days"),
    ]) func `what is not understood is refused by name`(lines: String, cause: String) {
        #expect(refusal(ics("DTSTART:20261225 \(lines)")).contains(cause))
    }

    @Test func `a truncated or empty calendar is refused, and times in UTC need a zone`() {
        #expect(refusal(String(ics("DTSTART:20261225").dropLast(14))).contains("truncated"))
        #expect(refusal(ics()).contains("no whole day") && refusal("").contains("no date"))
        #expect(refusal(ics("DTSTART:20261224T230000Z DTEND:20261226T230000Z")).contains("--time-zone"))
    }

    @Test(arguments: [
        "2026-12-08\n2026-12-24\n2026-12-25",
        "\u{FEFF}# closed\r\n2026-12-08 Feast\r\n\r\n2026-12-24..2026-12-25 Winter, all",
        "Holidays 2026\n\nName;Datum\nFest;08.12.2026\nWinter;24.12.2026 - 25.12.2026\n;",
        "from,to,name\n12/8/2026,,Feast\n12/24/2026,12/25/2026,Winter", "2026-12-08, 2026-12-24, 2026-12-25",
        "8 Dec 2026\tFeast\n\"December 24, 2026\"\tEve\n2026-12-25 00:00:00\tDay",
        #"["2026-12-08","2026-12-24/2026-12-25"]"#,
        #"{"holidays":[{"date":"2026-12-08","name":"a"},{"date":"2026-12-24"},{"date":"2026-12-25"}]}"#,
    ]) func `lists are read as people write them`(text: String) throws {
        #expect(try dates(text) == "2026-12-08 2026-12-24 2026-12-25")
    }

    @Test(arguments: [
        ("01/05/2026\n02/06/2026", "order of day and month"), ("2026-12-24,2027-01-06", "two days or a range"),
        ("2026-12-24\nEaster", "line 2: \"Easter\""), ("2026-02-30\n2026-12-25", "2026-02-30"),
        ("2026-12-25\n2026-08", "2026-08"), ("2026-12-24 until 2027-01-06", "is not a date"),
        ("2026-12-24..2026-12-01", "ends before"), ("2026-12-24T23:00:00Z", "local day"), ("[20261225]", "item 1"),
    ]) func `an unclear list is refused`(text: String, cause: String) {
        #expect(refusal(text).contains(cause), "\(refusal(text))")
    }

    @Test func `the stored document keeps days and names, and a later version is refused`() throws {
        let stored = #"{"holidays":[{"name":"Winter","steps":[20811,1]},{"name":"","steps":[20819]}],"version":1}"#
        let calendar = try CalendarFile(Array("2026-12-24..2026-12-25 Winter\n2027-01-01".utf8), zone: nil).calendar
        #expect(try CalendarDocument(calendar).encoded() == Array(stored.utf8))
        #expect(try JSONDocument.decode(CalendarDocument.self, from: Array(stored.utf8)).calendar == calendar)
        #expect(throws: DocumentError.self) {
            try CalendarDocument.decode(Array(#"{"holidays":[],"version":2}"#.utf8), at: EnergyKeys.calendar)
        }
    }
}
