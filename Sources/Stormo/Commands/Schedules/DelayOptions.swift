import ArgumentParser
import CommandKit
import Settings
import StormoClient
import Wire
import WireTransport

/// The flags with which `stormo topic publish` delays its records.
struct DelayOptions: ParsableArguments {
    @Option(help: "Append them after this time, such as 90s or 2h. Prints each record's id and time.") var delay:
        String?
    @Option(help: "Append them at this time, in RFC 3339. A time in the past means now.") var at: String?
    @Option(help: "The id of one delayed record. It replaces the waiting record with this id.") var id: String?

    /// Nil if the records are appended at once.
    func dueTime(valueCount: Int) throws -> DueTime? {
        let due = try parsedTime()
        guard id == nil || (due != nil && valueCount == 1) else {
            throw ValidationError("--id needs --delay or --at, and exactly one value as an argument")
        }
        let probe = due.map { DelayedRecord(Record(key: nil, value: [], timestampMs: 0), due: $0, id: id) }
        if let fault = probe?.fault(nowMs: SystemClock.wallMs) { throw ValidationError(fault.detail) }
        return due
    }

    /// Prints the stored records of a batch that came after `earlier` ones, and throws unless all are stored.
    static func report(_ outcome: DelayedOutcome, after earlier: Int, as output: OutputFormat) throws {
        for stored in outcome.stored {
            let time = Timestamp.rfc3339(milliseconds: stored.dueMs)
            Console.bytes(
                output == .table
                    ? Array("\(stored.id)\t\(time)\n".utf8) : JSONText.line(["id": stored.id, "deliver_at": time]))
        }
        guard let failure = outcome.failure else { return }
        let count = earlier + outcome.stored.count
        guard count + outcome.unknownCount > 0 else { throw failure }
        throw ClientError.outcomeUnknown(
            "the first \(count) records are scheduled, the next \(outcome.unknownCount) may be, and no later one is (\(failure))"
        )
    }

    private func parsedTime() throws -> DueTime? {
        switch (delay, at) {
        case (nil, nil): return nil
        case (_?, _?): throw ValidationError("give --delay or --at, not both")
        case (let text?, nil):
            if let ms = Quantity.durationMs(text, unit: "s") { return .after(ms: ms) }
            throw ValidationError("--delay takes a time such as 30s, 5m or 2d, found '\(text.prefix(80))'")
        case (nil, let text?):
            if let ms = Timestamp.milliseconds(rfc3339: text) { return .at(ms: ms) }
            throw ValidationError(
                "--at takes RFC 3339 with an offset, such as 2030-01-31T09:00:00+01:00, found '\(text.prefix(80))'")
        }
    }
}
