import StormoClient
import Wire

/// The building's data that release 0.1.0 misreads or ignores.
extension StoredFormat {
    static let partialReadings = energy("readings that lack one of kwh, kw, amp and volt")
    static let addedLimits = energy("lower limits, durations and limits per phase")

    private static func energy(_ name: String) -> StoredFormat {
        StoredFormat(name, feature: .secondRelease, roles: [.gateway], agents: ["ingestor", "detector"])
    }
}
