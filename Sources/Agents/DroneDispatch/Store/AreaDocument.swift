package import DroneDispatchRules

/// One shape of a no-fly area as clients see it. Corners are `[longitude, latitude]` pairs.
package struct AreaDocument: Encodable, Sendable, Hashable {
    package var id: String
    package var name: String
    /// The outer border. For a circle it encloses the circle.
    package var polygon: [[Double]]
    package var holes: [[[Double]]]?
    package var center: PositionDocument?
    /// Metres.
    package var radius: Double?
    var lower: StoredArea.Limit?
    var upper: StoredArea.Limit?
    /// The start of the current or next period; nil if it is unknown or unlimited.
    package var start: Moment?
    /// The end of that period.
    package var end: Moment?
    /// True for an area that an operator has closed, otherwise nil.
    package var closure: Bool?
    /// Whether a closure has started; only lists of closures have it.
    package var active: Bool?

    /// The documents of an area's shapes at a time.
    /// - Parameter toleranceM: how far a border may be moved to save corners. Circles then have no `polygon`.
    static func all(of area: NoFlyArea, atMs nowMs: Int64, toleranceM: Double? = nil) -> [AreaDocument] {
        let validity = area.validity
        let activeMs = validity.nextActive(fromMs: nowMs) ?? nowMs
        let isSimple = validity.periods.count == 1 && validity.periods[0].schedule.isEmpty
        let startMs = isSimple ? validity.periods[0].startMs : activeMs > nowMs ? activeMs : nil
        let common = AreaDocument(
            id: area.id, name: area.name, polygon: [], lower: area.band.lower.map(StoredArea.Limit.init),
            upper: area.band.upper.map(StoredArea.Limit.init), start: startMs.map { Moment($0) },
            end: validity.nextInactive(fromMs: activeMs).map { Moment($0) }, closure: area.isClosure ? true : nil)
        func corners(_ ring: GeoPolygon) -> [[Double]] {
            guard let toleranceM else { return ring.pairs }
            return ring.simplified(toleranceM: toleranceM).pairs.map { $0.map { $0.rounded(decimals: 6) } }
        }
        return area.shapes.map { shape in
            var document = common
            switch shape {
            case .circle(let center, let radiusM):
                (document.center, document.radius) = (PositionDocument(center), radiusM)
                if toleranceM == nil { document.polygon = shape.outline.pairs }
            case .polygon(let border, let holes):
                document.polygon = corners(border)
                document.holes = holes.isEmpty ? nil : holes.map(corners)
            }
            return document
        }
    }

    /// The closures of a city that have not ended.
    package static func closures(of city: City, atMs nowMs: Int64) -> [AreaDocument] {
        city.closures(atMs: nowMs).flatMap { closure in
            all(of: closure, atMs: nowMs).map { document in
                var document = document
                document.active = closure.validity.isActive(atMs: nowMs)
                return document
            }
        }
    }

    var cornerCount: Int { polygon.count + (holes ?? []).reduce(0) { $0 + $1.count } }
}

extension GeoPolygon {
    /// The corners as `[longitude, latitude]`.
    var pairs: [[Double]] { corners.map { [$0.longitude, $0.latitude] } }
}
