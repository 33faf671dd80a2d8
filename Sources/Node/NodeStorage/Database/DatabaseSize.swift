/// How large a database is.
struct DatabaseSize: Sendable {
    /// Bytes of its pages.
    let bytes: Int
    /// Bytes of the free pages among them.
    let freeBytes: Int

    init(of database: SQLiteDatabase) throws(SQLiteError) {
        bytes = Int(try database.number("PRAGMA page_count") ?? 0) * PageChecks.pageBytes
        freeBytes = Int(try database.number("PRAGMA freelist_count") ?? 0) * PageChecks.pageBytes
    }
}
