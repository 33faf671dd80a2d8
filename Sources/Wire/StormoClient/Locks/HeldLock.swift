public import Wire

/// A lock that has a holder.
public struct HeldLock: Hashable, Sendable {
    /// The name that the holder gave when it acquired the lock.
    public let owner: String
    /// The fencing token. It also renews and releases the lock.
    public let token: Ballot
    /// When the lease ends unless it is renewed, in milliseconds since 1970.
    public let expiryMs: UInt64?
}

extension HeldLock {
    /// Reads the value of a lock's key; nil if the lock is free.
    package init?(_ stored: VersionedValue?) {
        guard let stored, let lease = try? Lease(stored.value) else { return nil }
        self.init(owner: LockHolder(lease.owner).owner, token: lease.token, expiryMs: stored.expiryMs)
    }
}

/// The holders of a lock, nil for none: first the present one, then one element per change. Renewals are not reported, and a short
/// holding may be skipped.
public struct LockWatch: AsyncSequence, Sendable {
    let key: Key
    let keys: KeyWatch

    /// Begins to watch.
    public func makeAsyncIterator() -> Iterator { Iterator(key: key, events: keys.makeAsyncIterator()) }

    /// Returns one holder after the other.
    public struct Iterator: AsyncIteratorProtocol, Sendable {
        private var events: KeyWatch.Iterator
        private var holders: LockHolders

        init(key: Key, events: KeyWatch.Iterator) { (self.events, holders) = (events, LockHolders(key: key)) }

        /// Waits for the next change; the sequence has no end. Throws as ``KeyWatch/Iterator/next()`` does.
        public mutating func next() async throws -> HeldLock?? {
            while let event = try await events.next() {
                if let holder = holders.advance(past: event.change) { return .some(holder) }
            }
            return .none
        }
    }
}

/// Finds the changes of a lock's holder in a watch of its key.
package struct LockHolders: Sendable {
    /// The key of the lock.
    package let key: Key
    private var holder: HeldLock?
    private var hasReported = false
    private var reportedToken: Ballot?

    init(key: Key) { self.key = key }

    /// For the lock with this name.
    package init(ofLock name: String) { key = StormoClient.lockKey(name) }

    /// Returns the holder if it is the first one or another one than before.
    package mutating func advance(past change: WatchEvent.Change) -> HeldLock?? {
        switch change {
        case .reset:
            holder = nil
            return .none
        case .put(key, let value): holder = HeldLock(value)
        case .delete(key, _): holder = nil
        // The watch also sees locks with longer names. This lock sorts before them, so its state is known by now.
        default: break
        }
        guard !hasReported || holder?.token != reportedToken else { return .none }
        (hasReported, reportedToken) = (true, holder?.token)
        return .some(holder)
    }
}

extension StormoClient {
    /// The holder of a lock; nil if it is free.
    public func holder(ofLock name: String) async throws(ClientError) -> HeldLock? {
        HeldLock(try await get(Self.lockKey(name)))
    }

    /// Follows the holder of a lock.
    public func watchLock(_ name: String) -> LockWatch {
        let key = Self.lockKey(name)
        return LockWatch(key: key, keys: watch(prefix: key.bytes))
    }

    /// The longest name of a lock, in bytes.
    package static let lockNameBytesMax = WireLimits.keyBytesMax - lockKey("").bytes.count
}
