import QueueCore
import Settings
import StormoClient

/// Names the queues and consumer groups for which the default retention keeps old records, so that none fills the disks unnoticed.
struct HoldingReaders {
    private static let namedMax = 5

    private let held: [HeldRecords]?

    init(_ answers: ClusterAnswers) { held = answers.heldRecords }

    var problems: [Problem] {
        guard let held else {
            let fix = "'stormo queue list' and 'stormo group list' show which one is behind"
            return [Problem(.readerHoldsRecords, "a reader holds back records that are over seven days old", fix: fix)]
        }
        let others = UInt64(held.dropFirst(Self.namedMax).count)
        return held.prefix(Self.namedMax).enumerated().map { index, records in
            let rest =
                others > 0 && index == Self.namedMax - 1 ? "; so do \(Text.counted(others, "further reader"))" : ""
            return Problem(
                .readerHoldsRecords, "\(records.summary), some of it for over seven days\(rest)",
                fix: "\(records.remedy), or set a limit with 'stormo topic alter \(records.topic) --retention 7d'")
        }
    }

    /// A clause to append to a sentence about a full disk.
    var clause: String { held?.first.map { "; \($0.summary)" } ?? "" }
}

extension HeldRecords {
    fileprivate var summary: String {
        let subject =
            switch reader {
            case .queue(let name): "queue '\(name)' holds"
            case .letters(let queue): "the open dead letters of queue '\(queue)' hold"
            // A group's name may hold control characters.
            case .group(let name): "group \(name.debugDescription) holds"
            }
        return "\(subject) back \(Text.size(bytes: bytes)) of topic '\(topic)'"
    }

    fileprivate var remedy: String {
        switch reader {
        case .queue(let name): return "start a worker, run 'stormo queue delete \(name)'"
        case .letters(let queue):
            return "run 'stormo queue redrive \(queue) --all' or 'stormo queue discard \(queue) --all'"
        case .group(let name):
            let isPlain = name.first != "-" && name.allSatisfy { $0.isLetter || $0.isNumber || "-_./".contains($0) }
            return "start a member, run 'stormo group delete \(isPlain ? name : "NAME")'"
        }
    }
}
