extension Pinned {
    /// A ring has no hash, and the time tells pins apart.
    package func hash(into hasher: inout Hasher) { hasher.combine(timeMs) }
}
