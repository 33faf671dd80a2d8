/// A spatial hash of elements that come and go.
struct PointGrid<Element: Sendable>: Sendable {
    private static var columns: Int { 1 << 24 }

    private let reachM: Double
    private var cells: [Int: [Element]] = [:]

    /// A query finds every element within `reachM`, and some beyond.
    init(reachM: Double) { self.reachM = reachM }

    mutating func insert(_ element: Element, at place: Vector) { cells[cell(place), default: []].append(element) }

    /// Searches the cell of each place once for each run of places in it.
    mutating func remove(at places: [Vector], where isRemoved: (Element) -> Bool) {
        var last: Int?
        for key in places.map(cell) where key != last {
            cells[key]?.removeAll(where: isRemoved)
            if cells[key]?.isEmpty == true { cells[key] = nil }
            last = key
        }
    }

    func elements(near place: Vector, where isIncluded: (Element) -> Bool) -> [Element] {
        // Cells are twice as wide as the reach, so four of them cover it.
        let first = cell(place - Vector(x: reachM, y: reachM))
        var found: [Element] = []
        for corner in 0..<4 {
            for element in cells[first + corner % 2 + corner / 2 * Self.columns] ?? [] where isIncluded(element) {
                found.append(element)
            }
        }
        return found
    }

    private func cell(_ place: Vector) -> Int {
        Int((place.y / 2 / reachM).rounded(.down)) * Self.columns + Int((place.x / 2 / reachM).rounded(.down))
    }
}
