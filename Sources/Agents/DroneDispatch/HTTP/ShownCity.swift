import ApplicationKit
import DroneDispatchRules
import Synchronization
import Wire

/// The JSON of the city that was shown last, which can take megabytes. It is encoded again only when the city has changed.
final class ShownCity: Sendable {
    struct Encoded: Sendable {
        /// Changes with the city, and is the same at all gateways.
        let tag: String
        let json: [UInt8]
    }

    /// Part of the tag, so that a response cached before an upgrade is replaced when fields were added.
    private static let form = 2

    private let isSimplified: Bool
    private let last = Mutex<(document: StoredCity, validMs: Range<Int64>, encoded: Encoded)?>(nil)

    init(isSimplified: Bool) { self.isSimplified = isSimplified }

    /// The JSON for a stored document at a time; `city` makes that city if it is needed.
    func encoded(
        _ document: StoredCity, atMs: Int64, city: () async throws(FleetStoreError) -> City
    ) async throws(FleetStoreError) -> Encoded {
        if let last = last.withLock({ $0 }), last.validMs.contains(atMs), last.document == document {
            return last.encoded
        }
        let city = try await city()
        let untilMs = max(atMs, city.nextChangeMs ?? .max)
        let hash = XXH64.hash(StoredJSON.encode(document) + Array("\(untilMs) \(isSimplified) \(Self.form)".utf8))
        let encoded = Encoded(
            tag: Hex.fixed(hash), json: StoredJSON.encode(OriginalFleet.Zones(city, isSimplified: isSimplified)))
        last.withLock { $0 = (document, atMs..<untilMs, encoded) }
        return encoded
    }
}
