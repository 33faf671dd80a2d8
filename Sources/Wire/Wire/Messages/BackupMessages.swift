extension Pinned {
    /// A ring has no hash, and the time tells pins apart.
    public func hash(into hasher: inout Hasher) { hasher.combine(timeMs) }
}
