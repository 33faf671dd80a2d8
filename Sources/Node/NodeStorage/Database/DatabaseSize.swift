/// How large a database is, and how it can shrink.
struct DatabaseSize: Sendable {
    /// Bytes of its pages.
    let bytes: Int
    /// Bytes of the free pages among them.
    let freeBytes: Int
    /// Whether SQLite's incremental vacuum is on, which only a new or rebuilt database can have.
    let shrinksInSteps: Bool

    init(of database: SQLiteDatabase) throws(SQLiteError) {
        bytes = Int(try database.number("PRAGMA page_count") ?? 0) * PageChecks.pageBytes
        freeBytes = Int(try database.number("PRAGMA freelist_count") ?? 0) * PageChecks.pageBytes
        shrinksInSteps = try database.number("PRAGMA auto_vacuum") != 0
    }
}
