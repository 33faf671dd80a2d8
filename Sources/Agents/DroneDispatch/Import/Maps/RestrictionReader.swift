import DroneDispatchRules
import Glibc
import Tables

/// Converts a restriction into no-fly areas. A limit in doubt widens the area, and a shape in doubt refuses it.
struct RestrictionReader {
    /// The doubts, for the report.
    private(set) var notes: [String] = []
    let feature: GeoFeature
    /// Applies to the points and lines that have no radius.
    let defaultRadiusM: Double?

    /// A smaller number may be kilometres, miles or degrees.
    private static let bareRadiusMinM = 50.0
    /// How far below its nominal height a flight level lies in a deep low.
    private static let pressureSlackM = 500.0

    /// Returns one area for each altitude band of the feature.
    mutating func areas(id: String) throws(FileProblem) -> [NoFlyArea] {
        var times = ValidityReader()
        let validity = times.validity(feature.properties)
        notes += times.notes
        var areas: [NoFlyArea] = []
        for part in try feature.parts.get() {
            let properties = part.properties.falling(backOn: feature.properties)
            let (shapes, band) = (try shapes(part.shape, properties), band(properties))
            if areas.last?.band == band {
                areas[areas.count - 1].shapes += shapes
            } else {
                areas.append(
                    NoFlyArea(id: id, name: feature.name ?? id, shapes: shapes, band: band, validity: validity))
            }
        }
        return areas
    }

    /// Repairs the small faults of a clipped area's borders, and throws for any other problem.
    mutating func repair(_ area: inout NoFlyArea) throws(FileProblem) {
        guard area.problem != nil else { return }
        let untangled = area.shapes.flatMap { BorderRepair.repaired($0, faultMaxM: feature.faultMaxM) }
        if untangled.count > area.shapes.count {
            notes.append("its border crosses itself slightly, and is repaired outwards")
        }
        area.shapes = untangled.flatMap(BorderRepair.closingStrayHoles)
        if area.shapes.count > untangled.count { notes.append("a hole lies outside its border, and is closed too") }
        if let problem = area.problem { throw FileProblem(problem) }
    }

    private mutating func shapes(_ shape: GeoFeature.Shape, _ properties: FeatureProperties) throws(FileProblem)
        -> [AreaShape]
    {
        switch shape {
        case .polygon(let border, let holes):
            guard border.corners.count > 2 else { throw FileProblem("it has fewer than three corners") }
            return [.polygon(border, holes: holes.filter { $0.corners.count > 2 })]
        case .point(let center):
            guard let radiusM = try radiusM(properties) else {
                throw FileProblem(
                    "it is read as a restriction, but it is a point without a radius: give it the property radius, "
                        + "pass --radius, or set its kind to charge_point")
            }
            return [.circle(center: center, radiusM: radiusM)]
        case .line(let points):
            guard let radiusM = try radiusM(properties), points.count > 1 else {
                throw FileProblem(
                    "it is read as a restriction, but it is an open line: close it, or pass --radius for a corridor")
            }
            return zip(points, points.dropFirst()).map { .polygon(Self.corridor($0, $1, radiusM: radiusM), holes: []) }
        }
    }

    /// The rectangle that holds every place within `radiusM` of a segment.
    static func corridor(_ start: GeoPoint, _ end: GeoPoint, radiusM: Double) -> GeoPolygon {
        let heading = start.bearing(to: end) * .pi / 180
        let reach = radiusM * 2.squareRoot() / Earth.metresPerDegree
        return GeoPolygon(
            zip([end, end, start, start], [-0.25, 0.25, 0.75, 1.25]).map { point, turn in
                GeoPoint(
                    latitude: point.latitude + reach * cos(heading + turn * .pi),
                    longitude: point.longitude + reach * sin(heading + turn * .pi) / cos(point.latitude * .pi / 180))
            })
    }

    /// The notes about the properties that look like limits and have no effect.
    var unreadNotes: [String] {
        let parts = (try? feature.parts.get()) ?? []
        var notes = ([feature.properties] + parts.map(\.properties)).flatMap(UnreadProperty.all).map(\.note)
        let isPolygon = parts.allSatisfy { if case .polygon = $0.shape { true } else { false } }
        if isPolygon, let radius = feature.properties[.radius] {
            notes.append("\(radius.key.prefix(40)) does not widen a polygon")
        }
        return notes
    }

    /// Throws if an unread property may be a larger radius.
    private mutating func radiusM(_ properties: FeatureProperties) throws(FileProblem) -> Double? {
        let usedM = try statedRadiusM(properties)
        guard let unread = UnreadProperty.all(in: properties).first(where: { ($0.radiusM ?? 0) > (usedM ?? 0) + 1 })
        else { return usedM }
        throw FileProblem(
            "\(usedM == nil ? "it has no radius" : "its radius may be too small"), because \(unread.note)")
    }

    private mutating func statedRadiusM(_ properties: FeatureProperties) throws(FileProblem) -> Double? {
        // The radius of a Leaflet circle marker is in pixels.
        let isMarker = properties.entries.contains { $0.field == .category && Words($0.text ?? "").has("*marker") }
        guard let entry = properties[.radius], !isMarker else { return defaultRadiusM }
        let hasLimits = properties[.lower] != nil || properties[.upper] != nil
        let written = "\(entry.key.prefix(40)) \"\(entry.text?.prefix(40) ?? "")\""
        guard let length = Length(entry, unit: properties[.radiusUnit] ?? (hasLimits ? nil : properties[.unit])),
            length.value > 0, length.value.isFinite
        else { throw FileProblem("its \(written) is not one clear length above 0: write it like 1500 or \"1.5 km\"") }
        // Leaflet's `_mRadius` is in metres.
        guard length.unitM != nil || length.value >= Self.bareRadiusMinM || entry.key == "_mRadius" else {
            let flags = ["radius_km", "radius_m"].map { "--property " + "\(entry.key.prefix(40))=\($0)".shellQuoted }
            throw FileProblem(
                "its \(written) may be kilometres or metres: add the unit, as in \"5 km\", or give \(flags[0]) or \(flags[1])"
            )
        }
        if length.unitM == 1, properties.text(.unit)?.lowercased() == "ft" {
            notes.append("its radius is read in metres, although its heights are in feet")
        }
        if length.unitM ?? 1 < 1 { notes.append("its radius is read in feet") }
        return length.value * (length.unitM ?? 1)
    }

    private mutating func band(_ properties: FeatureProperties) -> AltitudeBand {
        let lower = limit(properties, .lower, unit: .lowerUnit, reference: .lowerReference)
        var upper = limit(properties, .upper, unit: .upperUnit, reference: .upperReference)
        if let lower, let top = upper, lower.reference == top.reference, top.metres <= lower.metres {
            notes.append("its upper limit is not above its lower limit, so it is closed at every height")
            return AltitudeBand()
        }
        // A ceiling without a floor may be the height up to which drones are allowed, as in the FAA's facility maps.
        if properties[.lower] == nil, upper != nil {
            notes.append(
                "\(properties[.upper]?.key.prefix(40) ?? "") comes without a lower limit, so it is closed at every height"
            )
            upper = nil
        }
        return AltitudeBand(lower: lower, upper: upper)
    }

    /// Returns nil for the ground, for no limit, and for a limit that cannot be read.
    private mutating func limit(
        _ properties: FeatureProperties, _ field: FeatureProperties.Field, unit: FeatureProperties.Field,
        reference: FeatureProperties.Field
    ) -> AltitudeBand.Limit? {
        guard let entry = properties[field] else { return nil }
        let length = Length(entry, unit: properties[unit] ?? properties[.unit], reference: properties[reference])
        if let length, length.value <= 0 || length.value.isInfinite { return nil }
        guard let length, let unitM = length.unitM, let reference = length.reference else {
            notes.append("\(entry.key.prefix(40)) is not a height with a unit and a reference, so it is not a limit")
            return nil
        }
        let slackM = length.isPressure && field == .lower ? Self.pressureSlackM : 0
        return AltitudeBand.Limit(metres: max(0, length.value * unitM - slackM), reference: reference)
    }
}
