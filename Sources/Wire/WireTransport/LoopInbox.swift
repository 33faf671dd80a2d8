public import Synchronization

/// What other threads have for an event loop. However much comes before the loop looks costs it one wake-up.
public final class LoopInbox<Element: Sendable>: Sendable {
    @usableFromInline let elements = Mutex<[Element]>([])

    /// Nothing has come yet.
    @inlinable public init() {}

    /// Takes an element. Returns whether the loop must be woken; otherwise it knows that something is there.
    @inlinable public func add(_ element: Element) -> Bool {
        elements.withLock { elements in
            elements.append(element)
            return elements.count == 1
        }
    }

    /// What has come since the last time, oldest first.
    @inlinable public func takeAll() -> [Element] {
        elements.withLock { elements in
            let taken = exchange(&elements, with: [])
            // The next batch is likely to be as large, and then needs one allocation.
            elements.reserveCapacity(min(taken.count, 1_024))
            return taken
        }
    }
}
