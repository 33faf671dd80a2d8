import ApplicationKit
import DroneDispatchRules
import StormoClient
import Wire

/// The wind as it is stored and shown. It has a key of its own, so that a feed does not make every process decode the city.
package struct WindDocument: Codable, StoredDocument, Hashable {
    var version = 1
    /// Metres per second.
    var speed = 0.0
    /// Degrees clockwise from north.
    var from = 0.0
    /// When it was set; nil if it never was.
    var at: Moment?
}

extension FleetStore {
    /// Reads the wind, which every city of this store has from then on. A damaged document leaves the last good wind in force.
    @discardableResult
    package func wind() async throws(FleetStoreError) -> WindDocument {
        var document = WindDocument()
        if let stored = try await get(FleetNames.wind) {
            do { document = try WindDocument.decode(stored.value, at: FleetNames.wind) } catch { throw .damaged(error) }
        }
        cityCache.wind = Wind(speedMps: document.speed, fromDegrees: document.from)
        return document
    }

    /// Sets the wind until it is set again.
    @discardableResult
    package func setWind(speedMps: Double, fromDegrees: Double) async throws(FleetStoreError) -> WindDocument {
        try await put(FleetNames.wind, WindDocument(speed: speedMps, from: fromDegrees, at: Moment(nowMs())))
        return try await wind()
    }
}
