/// Ids in ascending order, each once.
struct SortedIDs: Sendable {
    /// The ids.
    private(set) var all: [String] = []

    /// Takes an id in; one that is there already stays.
    mutating func insert(_ id: String) {
        let place = place(of: id)
        if !contains(id, at: place) { all.insert(id, at: place) }
    }

    /// Takes an id out, if it is there.
    mutating func remove(_ id: String) {
        let place = place(of: id)
        if contains(id, at: place) { all.remove(at: place) }
    }

    private func contains(_ id: String, at place: Int) -> Bool { place < all.count && all[place] == id }

    /// Where an id is, or would be: the number of smaller ones.
    private func place(of id: String) -> Int {
        var (low, high) = (0, all.count)
        while low < high {
            let middle = (low + high) / 2
            if all[middle] < id { low = middle + 1 } else { high = middle }
        }
        return low
    }
}
