import ApplicationKit
package import DroneDispatchRules
import JSON
import Logging
import StormoClient
import Wire

/// Reading and changing the city. Every city that is returned has the areas that are in force at that moment.
extension FleetStore {
    /// The city as this process last read it; nil before the first read.
    package var lastCity: City? { cityCache.entry(atMs: nowMs())?.city }

    /// The stored city as of the last second.
    package func recentZones() async throws(FleetStoreError) -> City {
        let now = nowMs()
        if cityCache.isFresh(atMs: now, within: settings.cityRememberedMs), let entry = cityCache.entry(atMs: now) {
            return entry.city
        }
        return try await zones()
    }

    /// The city for the flights under way. They must be followed and must land even if the stored city cannot be used.
    func cityOfFlights() async throws(FleetStoreError) -> City {
        do { return try await recentZones() } catch {
            guard case .damaged = error, let lastCity else { throw error }
            return lastCity
        }
    }

    /// The stored city. If there is none, the default is stored. It throws for one that cannot be used, and never returns an older one.
    package func zones() async throws(FleetStoreError) -> City { try await currentCity().city }

    /// The stored city without its closures, or the default. It stores nothing.
    package func publishedCity() async throws(FleetStoreError) -> City {
        let city = try await loadCity()?.city ?? defaultCity.with(rules: rules.airspace, atMs: nowMs())
        return city.with(areas: city.publishedAreas, atMs: nowMs())
    }

    func currentCity() async throws(FleetStoreError) -> CityCache.Entry {
        if try await loadCity() == nil { try await updateCity { $0 } }
        guard let entry = cityCache.entry(atMs: nowMs()) else { throw .contended(StoredCity.key) }
        return entry
    }

    /// Reads the city again, and returns the last good one if that fails; see ``airspaceProblem()``. It never stores the default.
    @discardableResult
    func refreshCity() async -> City? {
        let wind = SideTask { try? await self.wind() }
        do { _ = try await loadCity() } catch {
            if cityCache.document != nil, !cityCache.isFresh(atMs: nowMs(), within: settings.cityTrustedMs) {
                cityCache.doubt = error
            }
        }
        _ = await wind.value
        return lastCity
    }

    /// Calls `change` whenever the city changes or one of its areas begins or ends, until the task is cancelled.
    func followCity(from city: City, _ change: (City) async -> Void) async {
        var present = city
        while !Task.isCancelled {
            let found = await refreshCity() ?? present
            if found != present {
                present = found
                logger.notice(
                    "the city has changed",
                    metadata: [
                        "charge_points": "\(found.chargePoints.count)", "no_fly": "\(found.airspace.areas.count)",
                    ])
                await change(found)
            }
            let untilChangeMs = (found.nextChangeMs ?? .max) - nowMs()
            try? await Task.sleep(for: .milliseconds(max(1, min(settings.cityRememberedMs, untilChangeMs))))
        }
    }

    /// Publishes the event that the city has changed.
    func announceCity() async throws(FleetStoreError) {
        let now = nowMs()
        let record = Record(key: nil, value: StoredJSON.encode(["at": Moment(now)]), timestampMs: UInt64(max(0, now)))
        do { try await cluster.publish(FleetNames.cityUpdates, [record]) } catch { throw .cluster(error) }
    }

    /// Replaces the city, even a damaged one, and keeps the closures.
    /// - Parameter check: sees the city that is replaced, and throws to keep it.
    package func change(city: City, check: (City) throws(FleetStoreError) -> Void = { _ in })
        async throws(FleetStoreError)
    {
        try await updateCity(isPublishing: true, replacingDamaged: true) { present throws(FleetStoreError) in
            try check(present)
            return try checked(city, withClosuresOf: present)
        }
    }

    /// Changes the city by compare-and-set. `change` sees it without the closures, which are kept.
    package func changeCity(_ change: (City) throws(FleetStoreError) -> City) async throws(FleetStoreError) {
        try await updateCity(isPublishing: true) { present throws(FleetStoreError) in
            try checked(change(present.with(areas: present.publishedAreas, atMs: nowMs())), withClosuresOf: present)
        }
    }

    private func checked(_ city: City, withClosuresOf present: City) throws(FleetStoreError) -> City {
        if let problem = city.problem { throw .invalid([FieldError(field: "city", detail: problem)]) }
        var (rules, now) = (rules.airspace, nowMs())
        rules.highestGroundM = city.airspace.rules.highestGroundM ?? rules.highestGroundM
        let next = city.with(areas: city.publishedAreas + present.closures(atMs: now), rules: rules, atMs: now)
        if let problem = next.coverageProblem { throw .invalid([FieldError(field: "city", detail: problem)]) }
        return next
    }

    /// The city of a document at a time, with the areas that the document refers to.
    func city(of document: StoredCity, atMs: Int64) async throws(FleetStoreError) -> City {
        var areas: [NoFlyArea]?
        if let parts = document.parts { areas = try await self.areas(in: parts) }
        do { return try document.city(partAreas: areas, rules: rules.airspace, atMs: atMs) } catch {
            throw .damaged(error)
        }
    }

    // MARK: The document

    private func loadCity() async throws(FleetStoreError) -> CityCache.Entry? {
        let seenBefore = cityCache.version
        return try await load(get(FleetNames.zonesConfig), seenBefore: seenBefore)
    }

    private func load(_ stored: VersionedValue?, seenBefore: Ballot?) async throws(FleetStoreError) -> CityCache.Entry?
    {
        guard let stored else { return nil }
        let load = cityCache.load(stored.version, seenBefore: seenBefore, nowMs: nowMs()) {
            () async throws(FleetStoreError) in try await self.decodeCity(stored)
        }
        return try await load.value.get()
    }

    private func decodeCity(_ stored: VersionedValue) async throws(FleetStoreError) -> CityCache.Entry {
        do {
            let document = try StoredCity.decode(stored.value, at: FleetNames.zonesConfig)
            let city = try await city(of: document, atMs: nowMs())
            if let parts = document.parts { cityCache.parts = (parts, city.publishedAreas) }
            return CityCache.Entry(version: stored.version, document: document, city: city)
        } catch {
            let error = Self.storeError(error)
            if case .damaged = error {
                logger.error(
                    "the stored airspace cannot be used, so no flight is cleared", metadata: ["cause": "\(error)"])
            }
            throw error
        }
    }

    /// Stores the city that `change` makes of the present one, which is the default if none is stored. The one compare-and-set of the
    /// document puts all of the change in force.
    /// - Parameter isPublishing: stores the ground's elevation of that city. Other changes keep the stored one.
    /// - Returns: the city that `change` made.
    @discardableResult
    func updateCity(
        isPublishing: Bool = false, replacingDamaged: Bool = false, _ change: (City) throws(FleetStoreError) -> City
    ) async throws(FleetStoreError) -> City {
        let (outcome, written) = try await documents.change {
            attempt throws(FleetStoreError) -> (city: City, document: StoredCity, previous: StoredCity?) in
            let seenBefore = cityCache.version
            let stored = try await get(FleetNames.zonesConfig)
            var present: CityCache.Entry?
            do throws(FleetStoreError) { present = try await load(stored, seenBefore: seenBefore) } catch {
                guard case .damaged(let cause) = error, replacingDamaged, !cause.isLaterVersion else { throw error }
            }
            let city = try change(
                present?.city.with(atMs: nowMs()) ?? defaultCity.with(rules: rules.airspace, atMs: nowMs()))
            var document = StoredCity(city, parts: try await storeAreas(city.publishedAreas, reusing: present))
            if let present, !isPublishing { document.highestGroundM = present.document.highestGroundM }
            guard document != present?.document else { return (city, document, document) }
            let bytes = StoredJSON.encode(document)
            guard bytes.count <= WireLimits.valueBytesMax else {
                let problem = "its zones, charge points and closures take \(bytes.count >> 10) KiB, at most 1,024"
                throw .invalid([FieldError(field: "city", detail: problem)])
            }
            let condition: Condition = (present?.version ?? stored?.version).map { .version($0) } ?? .absent
            do throws(ClientError) {
                try attempt.set(
                    bytes, formatVersion: StoredCity.formatVersion, at: FleetNames.zonesConfig, if: condition)
            } catch { throw .cluster(error) }
            return (city, document, present?.document)
        }
        let (city, document, previous) = outcome
        guard written != nil else { return city }
        if document.parts != previous?.parts { try? await deleteOldAreas(except: [document.parts, previous?.parts]) }
        await refreshCity()
        return city
    }
}
