package import DroneDispatchRules

/// Areas that operators close for a time. They are part of the city's document.
extension FleetStore {
    /// The closures that have not ended, oldest first.
    package func closures() async throws(FleetStoreError) -> [AreaDocument] {
        AreaDocument.closures(of: try await shownCity().city, atMs: nowMs())
    }

    /// Closes an area from `startMs`, or from now.
    package func close(
        _ shape: AreaShape, name: String, startMs: Int64? = nil, end: ClosureEnd
    ) async throws(FleetStoreError) -> AreaDocument {
        // The random end of a delivery's id is short enough to type.
        let id = makeDeliveryID().suffix(8).lowercased()
        return try await changeClosure(id) { city, nowMs throws(ClosureRefusal) in
            try city.closing(shape, id: id, name: name, startMs: startMs, end: end, nowMs: nowMs)
        }
    }

    /// Gives a closure another end.
    package func changeEnd(ofClosure id: String, to end: ClosureEnd) async throws(FleetStoreError) -> AreaDocument {
        try await changeClosure(id) { city, nowMs throws(ClosureRefusal) in
            try city.endingClosure(id, end, nowMs: nowMs)
        }
    }

    /// Removes a closure.
    package func reopen(_ id: String) async throws(FleetStoreError) {
        try await updateCity { city throws(FleetStoreError) in
            do throws(ClosureRefusal) { return try city.endingClosure(id, nil, nowMs: nowMs()) } catch {
                throw .closure(error)
            }
        }
    }

    /// Removes the closures that have ended from the document. They have no effect meanwhile.
    package func clearEndedClosures() async throws(FleetStoreError) {
        let now = nowMs()
        guard let city = lastCity, city.areas.count(where: \.isClosure) > city.closures(atMs: now).count else { return }
        try await updateCity { $0.with(areas: $0.publishedAreas + $0.closures(atMs: now), atMs: now) }
    }

    private func changeClosure(
        _ id: String, _ change: (City, Int64) throws(ClosureRefusal) -> City
    ) async throws(FleetStoreError) -> AreaDocument {
        let now = nowMs()
        let city = try await updateCity { city throws(FleetStoreError) in
            do throws(ClosureRefusal) { return try change(city, now) } catch { throw .closure(error) }
        }
        guard let closure = AreaDocument.closures(of: city, atMs: now).first(where: { $0.id == id }) else {
            throw .closure(.unknown(id: id))
        }
        return closure
    }
}
