/// A spatial hash of elements that come and go.
struct PointGrid<Element: Sendable>: Sendable {
    private static var columns: Int { 1 << 24 }

    private let reachM: Double
    private var cells: [Int: [Element]] = [:]

    /// A query finds every element within `reachM`, and some beyond.
    init(reachM: Double) { self.reachM = reachM }

    mutating func insert(_ element: Element, at place: Vector) { cells[cell(place), default: []].append(element) }

    mutating func remove(at place: Vector, where isRemoved: (Element) -> Bool) {
        let key = cell(place)
        cells[key]?.removeAll(where: isRemoved)
        if cells[key]?.isEmpty == true { cells[key] = nil }
    }

    func elements(near place: Vector, where isIncluded: (Element) -> Bool) -> [Element] {
        // Cells are twice as wide as the reach, so four of them cover it.
        let first = cell(place - Vector(x: reachM, y: reachM))
        var found: [Element] = []
        for key in [first, first + 1, first + Self.columns, first + Self.columns + 1] {
            if let elements = cells[key] { found += elements.filter(isIncluded) }
        }
        return found
    }

    private func cell(_ place: Vector) -> Int {
        Int((place.y / 2 / reachM).rounded(.down)) * Self.columns + Int((place.x / 2 / reachM).rounded(.down))
    }
}
