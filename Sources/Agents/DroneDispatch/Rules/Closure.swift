/// When a closure ends.
package enum ClosureEnd: Sendable, Hashable {
    /// At a time, in milliseconds since 1970.
    case at(Int64)
    /// So many milliseconds after its start, or from now if it has started.
    case after(Int64)
}

/// Why a closure cannot be made or changed.
package enum ClosureRefusal: Error, Sendable, Hashable, CustomStringConvertible {
    /// The request is invalid; `field` has the name that it has over HTTP.
    case invalid(field: String, problem: String)
    /// The closures have reached one of their limits, which the text names.
    case tooMany(String)
    /// No closure has this id, or it has ended.
    case unknown(id: String)

    package var description: String {
        switch self {
        case .invalid(let field, let problem): "\(field): \(problem)"
        case .tooMany(let limit): "\(limit); reopen an area first"
        case .unknown(let id): "there is no closure \(id); it may have ended"
        }
    }
}

/// The bounds of closures. They keep all closures within the city's one document.
package enum ClosureLimits {
    /// Closures that are active or scheduled.
    package static let countMax = 100
    /// Corners of one closure.
    package static let cornersMax = 1_000
    /// Corners of all closures together: about 400 KB.
    package static let totalCornersMax = 10_000
    /// The longest name, in bytes of UTF-8.
    package static let nameBytesMax = 255
    /// The largest radius, in metres.
    package static let radiusMaxM = 100_000.0
    /// How far ahead a closure may end. A longer restriction belongs in the city's file.
    package static let aheadMaxMs: Int64 = 366 * 86_400_000
}

extension City {
    /// The areas that operators have closed and that have not ended, in the order of their creation.
    package func closures(atMs nowMs: Int64) -> [NoFlyArea] {
        areas.filter { $0.isClosure && $0.validity.nextActive(fromMs: nowMs) != nil }
    }

    /// The areas from the city's files.
    package var publishedAreas: [NoFlyArea] { areas.filter { !$0.isClosure } }

    /// The city with one more closure, which starts at `startMs`, or now if that is nil or past.
    package func closing(
        _ shape: AreaShape, id: String, name: String, startMs: Int64?, end: ClosureEnd, nowMs: Int64
    ) throws(ClosureRefusal) -> City {
        let startMs = max(nowMs, startMs ?? nowMs)
        let closure = NoFlyArea(
            id: id, name: name, shapes: [shape], validity: try Self.validity(from: startMs, to: end, nowMs: nowMs),
            isClosure: true)
        guard name.utf8.count <= ClosureLimits.nameBytesMax, !name.allSatisfy(\.isWhitespace) else {
            throw .invalid(field: "name", problem: "expected a text of 1 to \(ClosureLimits.nameBytesMax) bytes")
        }
        if let problem = Self.sizeProblem(of: shape) ?? closure.problem ?? placeProblem(of: closure) {
            throw .invalid(field: shape.field, problem: problem)
        }
        let all = closures(atMs: nowMs) + [closure]
        guard all.count <= ClosureLimits.countMax else {
            throw .tooMany("there are \(ClosureLimits.countMax) closures already")
        }
        guard all.reduce(0, { $0 + $1.cornerCount }) <= ClosureLimits.totalCornersMax else {
            throw .tooMany("all closures together may have \(ClosureLimits.totalCornersMax) corners")
        }
        let city = with(areas: publishedAreas + all, atMs: nowMs)
        if let problem = city.at(startMs).coverageProblem { throw .invalid(field: shape.field, problem: problem) }
        return city
    }

    /// The city in which a closure has another end. With nil the closure is removed.
    package func endingClosure(_ id: String, _ end: ClosureEnd?, nowMs: Int64) throws(ClosureRefusal) -> City {
        var all = closures(atMs: nowMs)
        guard let index = all.firstIndex(where: { $0.id == id }) else { throw .unknown(id: id) }
        if let end {
            let startMs = all[index].validity.periods.first?.startMs ?? nowMs
            all[index].validity = try Self.validity(from: startMs, to: end, nowMs: nowMs)
        } else {
            all.remove(at: index)
        }
        return with(areas: publishedAreas + all, atMs: nowMs)
    }

    private static func validity(from startMs: Int64, to end: ClosureEnd, nowMs: Int64) throws(ClosureRefusal)
        -> Validity
    {
        let (field, endMs) =
            switch end {
            case .at(let ms): ("end", ms)
            case .after(let ms): ("duration_ms", max(startMs, nowMs) + ms)
            }
        guard endMs > nowMs else { throw .invalid(field: field, problem: "the end is in the past") }
        guard endMs > startMs else { throw .invalid(field: field, problem: "the end is not after the start") }
        guard endMs - nowMs <= ClosureLimits.aheadMaxMs else {
            throw .invalid(
                field: field, problem: "the end is more than a year ahead; put such an area in the city's file")
        }
        return Validity(periods: [.init(startMs: startMs, endMs: endMs)])
    }

    private static func sizeProblem(of shape: AreaShape) -> String? {
        let points: [GeoPoint]
        switch shape {
        case .circle(let center, let radiusM):
            guard radiusM > 0, radiusM <= ClosureLimits.radiusMaxM else {
                return "expected a radius above 0 and up to \(Int(ClosureLimits.radiusMaxM)) m, found \(radiusM)"
            }
            points = [center]
        case .polygon(let border, _):
            points = border.corners
            guard (3...ClosureLimits.cornersMax).contains(points.count) else {
                return "expected 3 to \(ClosureLimits.cornersMax) corners, found \(points.count)"
            }
        }
        return points.first { !$0.isValid }.map {
            "\($0) is not a latitude and a longitude; convert projected coordinates to degrees of WGS 84"
        }
    }

    private func placeProblem(of closure: NoFlyArea) -> String? {
        guard closure.clipped(to: bounds) == nil else { return nil }
        return "the area lies outside the city's bounds; check the order of latitude and longitude"
    }
}

extension AreaShape {
    fileprivate var field: String { if case .circle = self { "center" } else { "polygon" } }
}
