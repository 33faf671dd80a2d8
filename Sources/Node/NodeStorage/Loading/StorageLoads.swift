package import NodeCore
import Wire

/// Loading for the core. The shell calls `load` for each `NodeOutput.load` and `submitLoads` at the end of the turn; after a notice
/// of `onDurable` it calls `deliverLoads`.
extension StorageEngine {
    /// See `NodeStore`.
    package func isInMemory(_ read: StoreRead) -> Bool {
        if case .register(let key) = read { return isInMemory(key) || loader.results[.register(key)] != nil }
        return diskReads(for: read).allSatisfy { loaded($0) != nil }
    }

    /// Queues the disk's part of some reads for the reader threads.
    package func load(_ id: LoadID, _ reads: [StoreRead]) {
        loader.add(Load(id: id, reads: reads.flatMap(diskReads), isBulk: reads.isBulk))
    }

    /// Starts the loads of this turn together.
    package func submitLoads() { loader.submit() }

    /// Calls `body` for each finished load. During the call the reads of that load are in memory.
    package func deliverLoads(_ body: (LoadID) -> Void) {
        loader.collectFinished()
        while let load = loader.next() {
            let reads = load.reads.map { continuation(of: $0) ?? $0 }
            if reads == load.reads {
                body(load.id)
            } else {
                loader.add(Load(id: load.id, reads: reads, isBulk: load.isBulk))
            }
        }
    }

    /// What a read needs from the disk at this moment.
    private func diskReads(for read: StoreRead) -> [DiskRead] {
        switch read {
        case .register(let key): return isInMemory(key) ? [] : [.register(key)]
        case .registers(let query) where query.pin != nil: return pinnedRead(query).map { [$0] } ?? []
        case .registers(var query):
            query.readMsMax = min(query.readMsMax ?? .max, DiskLoader.pageReadMsMax)
            return [.rows(query, skip: nil)]
        case .batches(let partition, let from, let limit, let bytesMax, let isScrub):
            var query = filedBatches(partition, from: from, limit: limit, bytesMax: bytesMax)
            query?.isScrub = isScrub
            return query.map { [.batches($0)] } ?? []
        case .find(let search, let partition, let limit):
            return [filedSearch(search, in: partition, limit: limit), filedBytes(before: search, in: partition)]
                .compactMap(\.self)
        case .bytes(let partition, let from, let limit):
            return filedBytes(of: partition, from: from, limit: limit).map { [$0] } ?? []
        }
    }

    /// The result of a read among those of the present load. A page or a run of batches serves every query that begins at the same
    /// place, because the bounds of a step may change while it is parked.
    func loaded(_ read: DiskRead) -> Result<DiskData, StoreError>? {
        switch read {
        case .rows(let query, _):
            return loader.results.first { other, _ in
                guard case .rows(let loaded, _) = other else { return false }
                return loaded.walk == query.walk && loaded.omitsValues == query.omitsValues
                    && loaded.isScrub == query.isScrub && loaded.omission == query.omission
                    && continuation(of: other) == nil
            }?.value
        case .batches(let query):
            return loader.results[read] ?? loader.results.lazy.compactMap { Self.serve(query, from: $0, $1) }.first
        case .register, .page, .find, .bytes: return loader.results[read]
        }
    }

    private static func serve(_ query: DiskRead.BatchQuery, from read: DiskRead, _ result: Result<DiskData, StoreError>)
        -> Result<DiskData, StoreError>?
    {
        guard case .batches(let loaded) = read, loaded.partition == query.partition, loaded.from == query.from else {
            return nil
        }
        // After a truncation the background may have removed a file under the reader, which is no damage.
        guard case .success(.batches(let batches, _)) = result else { return loaded.end <= query.end ? result : nil }
        var bytes = 0
        let kept = batches.prefix { batch in
            let isFirst = bytes == 0
            bytes += batch.encodedCount
            return batch.baseOffset < query.limit && batch.endOffset <= query.end
                && (isFirst || bytes <= query.bytesMax)
        }
        return kept.last.map { .success(.batches(Array(kept), isAll: $0.endOffset >= query.limit)) }
    }

    /// The read that has to replace one of the present load, because its rows would give an empty page although more follow; nil when
    /// its result can be used.
    private func continuation(of read: DiskRead) -> DiskRead? {
        guard case .rows(var query, let skip) = read, case .success(.rows(let found))? = loader.results[read] else {
            return nil
        }
        if let skip, skip.generation != keyLane.writtenGeneration { return .rows(query, skip: nil) }
        let listsSome = found.rows.contains { row in
            (memtableState(row.key) ?? (try? row.state.get())).map(query.walk.lists) ?? true
        }
        guard found.hasMore, !listsSome, let last = found.rows.last else { return nil }
        query.limit = max(query.limit, WireLimits.scanItemsMax)
        return .rows(query, skip: DiskRead.Skip(last: last.key, generation: keyLane.writtenGeneration))
    }
}
