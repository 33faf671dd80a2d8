import NodeCore
import NodeStorage

extension NodeConfiguration {
    /// Sets every bound on memory to its share of `bytes`. With 1 GiB each has its default.
    package mutating func divideMemory(_ bytes: Int) {
        let sixteenth = bytes / 16
        storage.cacheBytesMax = sixteenth
        // Beyond 64 MiB the journal's segment ends a memtable first, and a longer backlog only adds latency.
        let writeBytes = min(sixteenth, 64 << 20)
        storage.memtableBytesMax = writeBytes
        core.backlogBytesMax = writeBytes
        core.loads.payloadBytesMax = writeBytes
        storage.keyFilterBytesMax = sixteenth
        storage.sqliteCacheBytes = sixteenth / 4
        core.coordinator.promisedPathsBytesMax = sixteenth
        core.partitions.compactionKeyBytesMax = sixteenth
        core.partitions.fetchBytesMax = min(sixteenth / 8, core.partitions.fetchBytesMax)
        core.memory.scanBytesMax = sixteenth
        core.memory.valueBytesMax = 2 * sixteenth
        core.memory.watchBytesMax = sixteenth
        core.memory.producerBytesMax = 2 * sixteenth
        unreadBytesMax = sixteenth
    }
}
