import ApplicationKit
import DroneDispatchRules

/// A no-fly area as it is stored, without loss. ``StoredCity/version`` covers this format too.
struct StoredArea: Codable, Sendable, Hashable {
    /// A circle or a polygon. A ring is flat, which halves the time to read it: longitude, latitude, longitude, and so on.
    struct Shape: Codable, Sendable, Hashable {
        /// The border and then the holes; for a circle, one ring that is its centre.
        var rings: [[Double]]
        /// Metres; nil for a polygon.
        var radius: Double?
    }

    struct Limit: Codable, Sendable, Hashable {
        var metres: Double
        /// `AGL`, `AMSL` or `WGS84`.
        var reference: String
    }

    struct Period: Codable, Sendable, Hashable {
        /// Milliseconds since 1970.
        var start: Int64?
        var end: Int64?
        var schedule: [Window]?
    }

    /// A daily window, in seconds after midnight in a zone that is `offset` seconds ahead of UTC.
    struct Window: Codable, Sendable, Hashable {
        var weekdays: [Int]
        var start: Int
        var end: Int
        var offset: Int
    }

    var id: String
    var name: String
    var shapes: [Shape]
    var lower: Limit?
    var upper: Limit?
    var periods: [Period]?

    init(_ area: NoFlyArea) {
        (id, name, shapes) = (area.id, area.name, area.shapes.map(Shape.init))
        (lower, upper) = (area.band.lower.map(Limit.init), area.band.upper.map(Limit.init))
        periods = area.validity.periods.isEmpty ? nil : area.validity.periods.map(Period.init)
    }

    func area(isClosure: Bool) throws(DocumentError) -> NoFlyArea {
        let (shapes, lower, upper) = (shapes.compactMap(\.shape), lower?.limit, upper?.limit)
        guard shapes.count == self.shapes.count, (lower == nil) == (self.lower == nil),
            (upper == nil) == (self.upper == nil)
        else { throw DocumentError(key: StoredCity.key, problem: "the area \(id) has an invalid shape or altitude") }
        return NoFlyArea(
            id: id, name: name, shapes: shapes, band: AltitudeBand(lower: lower, upper: upper),
            validity: Validity(periods: (periods ?? []).map(\.period)), isClosure: isClosure)
    }
}

extension StoredArea.Shape {
    fileprivate init(_ shape: AreaShape) {
        switch shape {
        case .circle(let center, let radiusM): self.init(rings: [[center.longitude, center.latitude]], radius: radiusM)
        case .polygon(let border, let holes): self.init(rings: ([border] + holes).map { Array($0.pairs.joined()) })
        }
    }

    fileprivate var shape: AreaShape? {
        guard !rings.isEmpty, rings.allSatisfy({ !$0.isEmpty && $0.count.isMultiple(of: 2) }) else { return nil }
        let points = rings.map { ring in
            stride(from: 0, to: ring.count, by: 2).map { GeoPoint(latitude: ring[$0 + 1], longitude: ring[$0]) }
        }
        if let radius { return .circle(center: points[0][0], radiusM: radius) }
        return .polygon(GeoPolygon(points[0]), holes: points.dropFirst().map { GeoPolygon($0) })
    }
}

extension StoredArea.Limit {
    init(_ limit: AltitudeBand.Limit) { self.init(metres: limit.metres, reference: limit.reference.rawValue) }

    fileprivate var limit: AltitudeBand.Limit? {
        AltitudeBand.Reference(rawValue: reference).map { AltitudeBand.Limit(metres: metres, reference: $0) }
    }
}

extension StoredArea.Period {
    fileprivate init(_ period: Validity.Period) {
        let windows = period.schedule.map {
            StoredArea.Window(
                weekdays: $0.weekdays, start: $0.startSecond, end: $0.endSecond, offset: $0.utcOffsetSeconds)
        }
        self.init(start: period.startMs, end: period.endMs, schedule: windows.isEmpty ? nil : windows)
    }

    fileprivate var period: Validity.Period {
        let windows = (schedule ?? []).map {
            Validity.DailyWindow(
                weekdays: $0.weekdays, startSecond: $0.start, endSecond: $0.end, utcOffsetSeconds: $0.offset)
        }
        return Validity.Period(startMs: start, endMs: end, schedule: windows)
    }
}
