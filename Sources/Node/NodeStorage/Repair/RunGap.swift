import Wire

/// The part of a run that a walk had to skip.
struct RunGap {
    let run: Run
    /// Nil if it is damaged too, so that the gap is the whole run.
    let index: BlockIndex?
    let blocks: Set<Int>

    /// False only if the gap has no row for the key.
    func mayHold(_ key: UnsafeRawBufferPointer) -> Bool {
        (index.map { blocks.contains($0.block(for: key)) } ?? true) && run.mayContain(XXH64.hash(key))
    }

    func covers(_ other: RunGap) -> Bool {
        run.extent == other.run.extent && (index == nil || other.index != nil && blocks.isSuperset(of: other.blocks))
    }
}
