import ApplicationKit
import DroneDispatchRules
import StormoClient
import Wire

/// The published areas of a large city, which are stored in keys of their own before the city's document refers to them.
extension FleetStore {
    private static var partBytes: Int { WireLimits.valueBytesMax / 2 }

    private static func key(of parts: StoredCity.Parts, _ index: Int) -> Key {
        Key("\(FleetNames.cityPartPrefix)\(parts.id):\(index)")
    }

    /// Writes areas as new parts, unless the present city has the same ones. Returns nil for areas that fit into the document.
    func storeAreas(
        _ areas: [NoFlyArea], reusing present: CityCache.Entry?
    ) async throws(FleetStoreError) -> StoredCity.Parts? {
        if let present, present.city.publishedAreas == areas { return present.document.parts }
        let bytes = StoredJSON.encode(areas.map(StoredArea.init))
        guard bytes.count > settings.inlineAreasBytesMax else { return nil }
        let starts = Array(stride(from: 0, to: bytes.count, by: Self.partBytes))
        let parts = StoredCity.Parts(id: makeDeliveryID(), count: starts.count)
        for (index, start) in starts.enumerated() {
            let part = Array(bytes[start...].prefix(Self.partBytes))
            do { try await cluster.put(Self.key(of: parts, index), part, ttlMs: nil, consistency: .quorum) } catch {
                throw .cluster(error)
            }
        }
        cityCache.parts = (parts, areas)
        return parts
    }

    func areas(in parts: StoredCity.Parts) async throws(FleetStoreError) -> [NoFlyArea] {
        if let known = cityCache.parts, known.parts == parts { return known.areas }
        var bytes: [UInt8] = []
        for index in 0..<max(0, parts.count) {
            let key = Self.key(of: parts, index)
            guard let part = try await get(key) else {
                throw .damaged(DocumentError(key: StoredCity.key, problem: "its part \(key) is missing"))
            }
            bytes += part.value
        }
        do throws(DocumentError) {
            return try StoredJSON.decode([StoredArea].self, from: bytes, key: StoredCity.key)
                .map { area throws(DocumentError) in try area.area(isClosure: false) }
        } catch { throw .damaged(error) }
    }

    /// Deletes the parts that the history no longer needs, and those of writers that failed. Recent parts stay, because another
    /// writer may be about to refer to them, and so do those of the cities that were in force recently.
    func deleteOldAreas(except used: [StoredCity.Parts?]) async throws(ClientError) {
        let recent = DeliveryID.lowerBound(timeMs: nowMs() - settings.replacedAreasKeptMs)
        let old = try await cluster.names(behind: FleetNames.cityPartPrefix).filter { $0 < recent }
        let kept = used.compactMap { $0?.id } + old.suffix(1).map { String($0.prefix { $0 != ":" }) }
        for name in old where !kept.contains(where: { name.hasPrefix($0) }) {
            try await cluster.delete(Key(FleetNames.cityPartPrefix + name), if: .none)
        }
    }
}
