package import Wire

/// The shelves of one partition that a client has read. It plans a round only when it has all those of its state.
package struct QueueShelves: Sendable {
    /// The entries of one key on one shelf.
    private struct Places {
        let shelf: UInt64
        let indices: [Int]
    }

    private var shelves: [UInt64: (entries: [QueueState.Entry], offsets: Range<Offset>)] = [:]
    private var places: [UInt32: [Places]] = [:]

    package init() {}

    /// The shelves to read before the state can be used.
    package func missing(in state: QueueState) -> [QueueAttachment] {
        state.shelves.filter { shelves[$0.id] == nil }.map { .shelf(id: $0.id) }
    }

    /// Adds a stored shelf. An absent one counts as empty: either the state is stale, or a salvage has lost the shelf.
    package mutating func insert(_ bytes: [UInt8]?, id: UInt64) throws(WireError) {
        guard let bytes else { return insert(QueueShelf([QueueState.Entry]()), id: id) }
        insert(try QueueShelf(bytes), id: id)
    }

    mutating func insert(_ shelf: QueueShelf, id: UInt64) {
        guard shelves[id] == nil else { return }
        let entries = shelf.entries
        shelves[id] = (entries, (entries.map(\.offset).min() ?? 0)..<(entries.map(\.end).max() ?? 0))
        for (hash, indices) in Dictionary(grouping: entries.indices, by: { entries[$0].keyHash }) where hash != 0 {
            places[hash, default: []].append(Places(shelf: id, indices: indices))
        }
    }

    mutating func dropUnreferenced(by state: QueueState) {
        guard shelves.count > state.shelves.count else { return }
        for id in shelves.keys.filter({ state.shelf($0) == nil }) {
            for entry in shelves.removeValue(forKey: id)?.entries ?? [] {
                places[entry.keyHash]?.removeAll { $0.shelf == id }
                if places[entry.keyHash]?.isEmpty == true { places[entry.keyHash] = nil }
            }
        }
    }

    /// The entries that are still on a shelf.
    subscript(reference: QueueShelf.Reference) -> ArraySlice<QueueState.Entry> {
        shelves[reference.id]?.entries.dropFirst(reference.taken) ?? []
    }

    func holds(_ offset: Offset, in state: QueueState) -> Bool {
        state.shelves.contains { reference in
            shelves[reference.id]?.offsets.contains(offset) == true
                && self[reference].contains { $0.offset <= offset && offset < $0.end }
        }
    }

    /// Returns the first shelved record of an entry's key, if it comes before the entry.
    func predecessor(of entry: QueueState.Entry, in state: QueueState) -> QueueState.Entry? {
        guard !places.isEmpty, !QueueMutation.queueShelfFreesKey.isOn else { return nil }
        var first: QueueState.Entry?
        for place in places[entry.keyHash] ?? [] {
            guard let reference = state.shelf(place.shelf),
                let index = place.indices[place.indices.partitionPoint { $0 >= reference.taken }...].first,
                self[reference][index].offset < (first ?? entry).offset
            else { continue }
            first = self[reference][index]
        }
        return first
    }
}
