import NodeStorage
import Wire

/// Tells the storage which keys a group of frames is about, before the core handles the first of them.
struct KeyPrefetcher {
    private var tokens: [UInt64] = []

    mutating func prefetch(for frames: [Frame], from storage: StorageEngine) {
        tokens.removeAll(keepingCapacity: true)
        for frame in frames {
            if case .key(let key) = RequestSubject(frame.message) { tokens.append(key.token) }
        }
        if tokens.count > 1 { storage.prefetch(tokens) }
    }
}
