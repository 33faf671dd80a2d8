/// The drones that have just become idle, and may be nearer to a delivery than the drone that has it.
///
/// A running action hides a drone's flight. A reliever therefore stays until it has seen each drone that was hidden at its first look.
struct Relievers: Sendable {
    private let countMax: Int
    /// Oldest first. `unseen` is nil before the first look.
    private var entries: [(id: String, unseen: Set<String>?)] = []

    init(countMax: Int) { self.countMax = countMax }

    var ids: [String] { entries.map(\.id) }

    /// Adds a drone. At the bound it replaces the oldest reliever that has had a look, and is left out if none has.
    mutating func add(_ id: String) {
        entries.removeAll { $0.id == id }
        if entries.count >= countMax {
            guard let oldest = entries.firstIndex(where: { $0.unseen != nil }) else { return }
            entries.remove(at: oldest)
        }
        entries.append((id, nil))
    }

    /// Records that the `free` relievers have seen all flights but those of the `hidden` drones. A hidden reliever starts again.
    mutating func recordLook(by free: Set<String>, hidden: Set<String>) {
        entries = entries.compactMap { id, unseen in
            if hidden.contains(id) { return (id, nil) }
            let left = unseen?.intersection(hidden) ?? hidden
            return free.contains(id) && !left.isEmpty ? (id, left) : nil
        }
    }
}
