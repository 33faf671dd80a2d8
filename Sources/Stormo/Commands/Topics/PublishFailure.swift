import CommandKit
import StormoClient

/// Why `stormo topic publish` has ended although some records are in the topic, or may be: publishing all of them again would
/// give duplicates.
struct PublishFailure: ExitingError, Hashable, CustomStringConvertible {
    /// Which records are not in the topic, which may be, and why.
    let description: String
    var exitCode: Int32 { CommandExit.unknown }

    /// Runs of numbers that a message names; a script has them all in the output.
    private static let runsMax = 50

    /// The failure of a batch that came after `earlier` records, all of which are in the topic; nil when none is and none may
    /// be. `unit` is what the records are to their sender: lines, or records.
    init?(_ outcome: PublishOutcome, after earlier: Int, unit: String) {
        let fates = outcome.fates
        guard let error = outcome.error else { return nil }
        guard earlier > 0 || fates.contains(where: { $0 != .absent }) else { return nil }
        var parts: [String] = []
        for (fate, what) in [(PublishOutcome.Fate.absent, "are not in the topic"), (.unknown, "may be in the topic")] {
            let numbers = fates.indices.filter { fates[$0] == fate }.map { earlier + $0 + 1 }
            let reason = outcome.failures.first { $0.error.isOutcomeUnknown == (fate == .unknown) }?.error
            if !numbers.isEmpty { parts.append("\(unit) \(Self.runs(numbers)) \(what) (\(reason ?? error))") }
        }
        parts.append("nothing after \(earlier + fates.count) was sent")
        description = parts.joined(separator: "; ")
    }

    /// The failure of an input that cannot be read on, or holds what is no record, after `earlier` records that are in the
    /// topic.
    init(_ problem: any Error, after earlier: Int, isDelayed: Bool = false) {
        let what = earlier == 1 ? "the record before it is" : "the \(earlier) records before it are"
        description = "\(problem); \(what) \(isDelayed ? "scheduled" : "in the topic"), nothing after was sent"
    }

    /// Numbers in ascending order as text: 3, 5-9.
    static func runs(_ numbers: [Int]) -> String {
        var runs: [ClosedRange<Int>] = []
        for number in numbers {
            if let last = runs.last, last.upperBound + 1 == number {
                runs[runs.count - 1] = last.lowerBound...number
            } else {
                runs.append(number...number)
            }
        }
        let named = runs.prefix(runsMax).map {
            $0.count == 1 ? "\($0.lowerBound)" : "\($0.lowerBound)-\($0.upperBound)"
        }
        let left = runs.dropFirst(runsMax).reduce(0) { $0 + $1.count }
        return named.joined(separator: ", ") + (left > 0 ? " and \(left) more" : "")
    }
}
