import EnergyGuardRules
import Gateway
import HTTPTypes
import JSON
import Logging
import StormoClient
import Tables

/// The routes of the building's holidays: `/admin/calendar`.
struct CalendarRoutes {
    let energy: EnergyStore

    var routes: [Route] {
        [
            Route(.get, "/admin/calendar", .client, .readCalendar, touches: .all(.read, .floor), read),
            Route(.put, "/admin/calendar", .admin, .setCalendar, touches: .closed, replace),
            Route(.delete, "/admin/calendar", .admin, .clearCalendar, touches: .closed, clear),
        ]
    }

    private func read(_ call: Call) async throws -> Response {
        .json(try JSONDocument.encode(CalendarReport(try await energy.calendar())))
    }

    private func replace(_ call: Call) async throws -> Response {
        let body = call.body
        let zone = try await energy.zone()
        let encoding = try MeterFileOptions(zone: zone) { $0 == "encoding" ? call.query[$0] : nil }.encoding
        // Expanding recurrences may take a second, which an event loop must not wait for.
        let file = try await Task.detached { try CalendarFile(body, zone: zone, encoding: encoding) }.value
        try await energy.setCalendar(file.calendar)
        call.logger.notice("calendar changed", metadata: ["by": "\(call.identity.name)"])
        return .json(try JSONDocument.encode(CalendarReport(file.calendar, notes: file.notes)))
    }

    private func clear(_ call: Call) async throws -> Response {
        try await energy.setCalendar(HolidayCalendar())
        call.logger.notice("calendar cleared", metadata: ["by": "\(call.identity.name)"])
        return Response(status: .noContent)
    }
}

extension CalendarError: ProblemConvertible {
    var problem: Problem {
        Problem(.unprocessableContent, "invalid_calendar", "The calendar cannot be used", description)
    }
}

extension Schema {
    fileprivate static let calendar = object([
        .required(
            "holidays",
            .list(
                .object([.required("date", .text, "As in `2026-12-25`."), .required("name", .text, "May be empty.")]))),
        .required("notes", .list(.text), "What was left out of the file."),
    ]).named("Calendar")
}

extension Operation {
    fileprivate static let readCalendar = Operation(
        "readCalendar", .alerts, "Returns the building's holidays.", answers: [.json(.calendar)])

    fileprivate static let setCalendar = Operation(
        "setCalendar", .alerts, "Replaces the building's holidays. They apply from the next reading.",
        details: "The file is iCalendar, a list with a date or a range on each line, or a JSON array of dates.",
        parameters: [.query("encoding", .text, TextEncoding.help)],
        answers: [
            .json(.calendar), .problem(.unprocessableContent, "invalid_calendar", "the file is invalid or ambiguous"),
            .problem(.unprocessableContent, "file_refused", "the encoding is unknown"),
        ]
    ).takingFile(bytesMax: CalendarFile.bytesMax)

    fileprivate static let clearCalendar = Operation(
        "clearCalendar", .alerts, "Removes all holidays.", answers: [.empty("the calendar is empty")])
}
