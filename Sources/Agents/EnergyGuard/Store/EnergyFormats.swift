import StormoClient
import Wire

/// The building's data that an earlier release misreads or ignores.
extension StoredFormat {
    static let partialReadings = energy("readings that lack one of kwh, kw, amp and volt")
    static let addedLimits = energy("lower limits, durations and limits per phase")

    static let corrections = StoredFormat(
        "corrections of meters", feature: .transactions, roles: [.gateway], agents: ["detector"])
    static let datedTariffs = StoredFormat(
        "tariffs with dates, taxes or dynamic prices", feature: .transactions, roles: [.gateway])
    static let fieldMappings = StoredFormat(
        "mappings of fields", feature: .transactions, roles: [.gateway], agents: ["mqtt"])

    static let announcedDevices = StoredFormat(
        "devices from MQTT discovery", feature: .fifthRelease, roles: [.gateway], agents: ["mqtt"])

    private static func energy(_ name: String) -> StoredFormat {
        StoredFormat(name, feature: .secondRelease, roles: [.gateway], agents: ["ingestor", "detector"])
    }
}
