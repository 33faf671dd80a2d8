import ApplicationKit
import DroneDispatchRules
import StormoClient

extension FleetStore {
    /// The city for a request that only reads. Where no city is stored, it returns the default and stores nothing.
    func shownCity() async throws(FleetStoreError) -> (document: StoredCity, city: City) {
        if try await get(FleetNames.zonesConfig) == nil {
            let city = defaultCity.with(rules: rules.airspace, atMs: nowMs())
            return (StoredCity(city, parts: nil), city)
        }
        let entry = try await currentCity()
        return (entry.document, entry.city)
    }
}
