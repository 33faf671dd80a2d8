/// A rule of the storage that a test breaks on purpose, to show that the crash test depends on it. Syncs are left out by the test's
/// `FileSystem` instead.
enum StorageMutation: CaseIterable, Sendable {
    /// A merge frees its input before the catalog lists its output.
    case freesBeforeCommit
    /// Dead runs are freed while a snapshot refers to them.
    case freesUnderReaders
    /// A segment of the journal is used again when one lane has flushed it.
    case reusesJournalAfterOneLane
    /// Markers vanish while unconverted keys lie below them.
    case conversionDropsMarkers
    /// A repair takes a row below a damaged block for the newest one.
    case repairKeepsOutdatedRows
    /// A repair drops a damaged run before its keys were written again.
    case repairDropsLostKeys
}
