import ApplicationKit
import ArgumentParser
import CommandKit
import EnergyGuardRules
import Settings
import Tables
import WireTransport

/// `stormo energy calendar`.
struct EnergyCalendarCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "calendar", abstract: "Show or set the building's holidays.",
        discussion: "A holiday raises no idle_day alert, and the detector does not learn it as a working day.",
        subcommands: [Show.self, Replace.self, Clear.self], defaultSubcommand: Show.self)

    struct Show: AsyncParsableCommand {
        static let configuration = CommandConfiguration(commandName: "show", abstract: "List the holidays.")

        @OptionGroup var flags: ClientFlags
        @OptionGroup var format: OutputOptions

        func run() async throws {
            CalendarReport(try await EnergySession(flags).run { try await $0.calendar() }).print(format)
        }
    }

    struct Replace: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "set", abstract: "Replace the holidays with those of a file.",
            discussion: """
                The file is iCalendar (.ics), or a list with a date or a range and an optional name on each line:

                  2026-12-08 Immaculate Conception
                  2026-12-24..2027-01-06 Winter closure
                """)

        @Argument(help: "The calendar, or - for standard input.") var file: String
        @Option(help: "Time zone for events with times in UTC, as in Europe/Rome. Default: the building's.")
        var timeZone: String?
        @Option(help: "\(TextEncoding.help)") var encoding: String?
        @Flag(help: "Print the holidays, and store nothing.") var dryRun = false
        @OptionGroup var flags: ClientFlags
        @OptionGroup var format: OutputOptions

        func run() async throws {
            let bytes = try Files.read(file == "-" ? "/dev/stdin" : file, bytesMax: CalendarFile.bytesMax)
            let building = try await CommandZone(flag: timeZone, flags)
            let read: CalendarFile
            do {
                read = try CalendarFile(bytes, zone: building.zone, encoding: TextEncoding(encoding))
                _ = try CalendarDocument(read.calendar).encoded()
            } catch let error as CalendarError {
                throw ConfigurationError.refused("\(file): \(error)")
            }
            if !dryRun {
                try building.requireAnswer()
                try await EnergySession(flags).run { try await $0.setCalendar(read.calendar) }
            }
            CalendarReport(read.calendar, notes: read.notes).print(format)
        }
    }

    struct Clear: AsyncParsableCommand {
        static let configuration = CommandConfiguration(commandName: "clear", abstract: "Remove all holidays.")

        @OptionGroup var flags: ClientFlags
        @OptionGroup var format: OutputOptions

        func run() async throws {
            try await EnergySession(flags).run { try await $0.setCalendar(HolidayCalendar()) }
            CalendarReport(HolidayCalendar()).print(format)
        }
    }
}

extension CalendarReport {
    /// Recurring holidays fill a century, so the table of a long calendar begins with this year.
    private static let rowsMax = 60

    fileprivate func print(_ format: OutputOptions) {
        guard let first = holidays.first, let last = holidays.last else {
            return format.print(self, items: holidays, lines: ["The calendar has no holidays."])
        }
        let year = String(EnergyTime.text(EnergyTime.nowMs()).prefix(4))
        let start = min(
            holidays.firstIndex { $0.date >= year } ?? holidays.count, max(0, holidays.count - Self.rowsMax))
        var table = TextTable([.init("DATE"), .init("NAME")])
        for holiday in holidays[start...].prefix(Self.rowsMax) { table.add([holiday.date, holiday.name]) }
        let summary =
            "\(holidays.count) \(holidays.count == 1 ? "day" : "days") from \(first.date) to \(last.date)"
            + (holidays.count > Self.rowsMax ? "; -o json lists all of them." : ".")
        let printable = notes.map { PrintedBytes.line(Array($0.utf8)) }
        format.print(self, items: holidays, lines: table.lines + ["", summary] + printable)
    }
}
