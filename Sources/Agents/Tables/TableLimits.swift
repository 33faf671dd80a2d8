/// The bounds within which files are read. Memory depends on these, and not on a file's length.
package enum TableLimits {
    /// One row of a text file, or one line of JSON.
    package static let rowBytes = 1 << 20
    /// As many columns as a spreadsheet has.
    package static let columns = 16_384
    /// The rows in which the header is looked for.
    package static let headRows = 200
    /// The different values that are remembered of a column.
    package static let distinctValues = 64
    /// A JSON file that is one document is parsed in memory.
    package static let jsonDocumentBytes = 16 << 20
    /// Input that cannot be read twice, such as a pipe, is copied to a temporary file.
    package static let pipedBytes = 4 << 30
    /// One tag, comment or text of an XML file.
    package static let xmlTokenBytes = 4 << 20
    /// Nested XML elements.
    package static let xmlDepth = 100
    /// The different names of elements and attributes, which the parser keeps.
    package static let xmlNames = 10_000
    /// The entries of a ZIP archive, and the sheets, styles and relationships of a workbook.
    package static let archiveEntries = 100_000
    /// The texts that a workbook's cells share are held in memory.
    package static let sharedTextBytes = 64 << 20

    /// What an archive of that size may expand to. Real workbooks expand 5 to 30 times.
    package static func expandedBytes(ofArchiveBytes size: Int) -> Int { min(1 << 30, max(32 << 20, 100 * size)) }
}
