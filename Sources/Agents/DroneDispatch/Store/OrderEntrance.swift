package import DroneDispatchRules
package import JSON
import Settings

/// The checks of an order, whichever way it comes: over HTTP, by command or from a file.
package struct OrderEntrance: Sendable {
    /// The longest reference.
    package static let referenceBytesMax = 128
    /// How many days ahead a window may begin and end.
    static let (earliestDaysMax, latestDaysMax): (Int64, Int64) = (30, 365)

    private let city: City?
    private let rules: FleetSettings
    /// The time at which orders would be placed.
    package let nowMs: Int64

    /// The checks for a fleet over a city as it is now. Without a city, any place on earth passes.
    package init(city: City?, rules: FleetSettings, nowMs: Int64) {
        self.city = city
        self.rules = rules
        self.nowMs = nowMs
    }

    /// Every field that is wrong; empty for an order that is accepted.
    package func problems(of demand: DeliveryDemand, terms: DeliveryTerms) -> [FieldError] {
        let found = problems(origin: demand.origin, destination: demand.destination, weightKg: demand.weightKg, terms)
        guard found.isEmpty, let problem = problem(ofMeeting: terms, with: demand) else { return found }
        return [FieldError(field: "latest", detail: problem)]
    }

    /// The problems of single fields, for an order of which some could not be read.
    package func problems(
        origin: GeoPoint?, destination: GeoPoint?, weightKg: Double?, _ terms: DeliveryTerms
    ) -> [FieldError] {
        let all = [
            ("origin", origin.flatMap(problem(ofPlace:))), ("destination", destination.flatMap(problem(ofPlace:))),
            ("weight", weightKg.flatMap(problem(ofWeight:))),
            ("reference", terms.reference.flatMap(Self.problem(ofReference:))),
            ("earliest", terms.earliestMs.flatMap { problem(ofTime: $0, daysMax: Self.earliestDaysMax) }),
            ("latest", terms.latestMs.flatMap { problem(ofTime: $0, daysMax: Self.latestDaysMax) }),
        ]
        return all.compactMap { name, problem in problem.map { FieldError(field: name, detail: $0) } }
    }

    /// The problems of a correction. An order that is late already may still get another address or priority.
    func problems(of correction: DeliveryCorrection, leadingTo delivery: Delivery) -> [FieldError] {
        let found = problems(
            origin: correction.origin, destination: correction.destination, weightKg: nil, delivery.terms)
        guard found.isEmpty else { return found }
        var demand = DeliveryDemand(delivery)
        if let city, correction.origin != nil || correction.destination != nil,
            let reason = Assignment(settings: rules, city: city).impossibility(of: demand)
        {
            return [
                FieldError(
                    field: correction.destination == nil ? "origin" : "destination",
                    detail: "no drone could fly the order: \(reason)")
            ]
        }
        guard correction.earliestMs != nil || correction.latestMs != nil else { return [] }
        // A parcel on board may be almost there.
        if delivery.status == .inFlight { demand.origin = demand.destination }
        return problem(ofMeeting: delivery.terms, with: demand).map { [FieldError(field: "latest", detail: $0)] } ?? []
    }

    static func problem(ofReference reference: String) -> String? {
        guard (1...referenceBytesMax).contains(reference.utf8.count) else {
            return "expected 1 to \(referenceBytesMax) bytes, found \(reference.utf8.count)"
        }
        let hasControls = reference.unicodeScalars.contains { $0.properties.generalCategory == .control }
        return hasControls ? "contains a control character, such as a line break" : nil
    }

    /// A place that is closed only for a time passes: its order waits.
    private func problem(ofPlace point: GeoPoint) -> String? {
        guard point.isValid else { return "expected lat in -90…90 and lon in -180…180" }
        guard let city else { return nil }
        guard city.bounds.contains(point) else {
            let isSwapped = city.bounds.contains(GeoPoint(latitude: point.longitude, longitude: point.latitude))
            return "lies outside the city's bounds, " + (isSwapped ? "with lat and lon swapped" : "see /zones")
        }
        guard let blockage = city.blockage(at: point), !blockage.isTemporary else { return nil }
        return "lies in the no-fly area \(blockage.area?.name ?? ""), see /zones"
    }

    private func problem(ofWeight weightKg: Double) -> String? {
        let heaviest = rules.heaviestPayloadKg
        if weightKg > 0 && weightKg <= heaviest { return nil }
        return "expected kilograms above 0, at most \(heaviest), found \(weightKg)"
    }

    private func problem(ofTime ms: Int64, daysMax: Int64) -> String? {
        ms > nowMs + daysMax * 86_400_000 ? "is more than \(daysMax) days ahead" : nil
    }

    /// Why not even a drone that stands at the origin could be in time. The present backlog does not count, because it may pass.
    private func problem(ofMeeting terms: DeliveryTerms, with demand: DeliveryDemand) -> String? {
        guard let latestMs = terms.latestMs else { return nil }
        guard latestMs > nowMs else { return "is in the past: \(Moment(latestMs).text)" }
        var startMs = max(nowMs, terms.earliestMs ?? nowMs)
        guard latestMs > startMs else { return "is not after earliest" }
        var cause = ""
        for blockage in [demand.origin, demand.destination].compactMap({ city?.blockage(at: $0) }) {
            guard let untilMs = blockage.untilMs, untilMs > startMs else { continue }
            startMs = untilMs
            cause = "\(blockage.area?.name ?? "an area") is closed until \(Moment(untilMs).text), "
        }
        // Today's detours may be gone by a later start.
        let routeM = startMs == nowMs ? city?.airspace.distance(from: demand.origin, to: demand.destination) : nil
        let metres = routeM ?? demand.origin.distance(to: demand.destination)
        let able = DroneClass.allCases.map { rules.profile(of: $0) }.filter { demand.weightKg <= $0.payloadLimitKg }
        let flightMs =
            (able.map { EnergyModel(rules).durationMs($0, distanceM: metres) }.min() ?? 0) / rules.flightSpeed
        guard startMs + Int64(flightMs) > latestMs else { return nil }
        return
            "cannot be met: \(cause)the flight of \(Int(metres)) m takes at least \(Text.duration(ms: UInt64(flightMs))), "
            + "and the window leaves \(Text.duration(ms: UInt64(max(0, latestMs - startMs))))"
    }
}
