import ApplicationKit
import JSON
package import Wire

// The formats of the documents that ``EnergyStore`` keeps. A conformance without members is JSON of version 1.

extension CalendarDocument: StoredDocument {}
extension DestinationTest: StoredDocument {}
extension DetectorCheckpoint: StoredDocument {}
extension FloorDocument: StoredDocument {}
extension HistoryRetention: StoredDocument {}
extension ImportDocument: StoredDocument {}
extension ImportMonth: StoredDocument {}
extension KeptFloors: StoredDocument {}
extension LastAlert: StoredDocument {}
extension LearnedBaseline: StoredDocument {}
extension LearnedDay: StoredDocument {}
extension ListedDestination: StoredDocument {}
extension ReleasedConsumption.Quarters: StoredDocument {}
extension SampleDay: StoredDocument {}
extension SilencesDocument: StoredDocument {}
extension WatchedTime: StoredDocument {}

extension DetectorDocument: StoredDocument {
    static var formatVersion: Int { 2 }
}

extension AlertDocument: StoredDocument {
    /// Parses the JSON once, because lists have thousands of alerts.
    package init(storedBytes: [UInt8]) throws { try self.init(stored: JSONValue(input: storedBytes)) }

    /// The original detector stores its own documents under `alerts:{piano}:{epoch}`.
    package static func isExpected(at key: Key) -> Bool {
        AlertID(key.description.dropFirst(EnergyKeys.alertsPrefix.count)) != nil
    }
}

extension ReadingDocument: StoredDocument {
    /// The same bytes as in the topic of readings.
    package func storedBytes() -> [UInt8] { encoded() }
}
