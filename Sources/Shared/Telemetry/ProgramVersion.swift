/// The version that every process of this build reports.
package enum ProgramVersion {
    /// Changes together with CHANGELOG.md and `clients/python/pyproject.toml`.
    private static let number = "0.9.0"
    /// Ends the version of a debug build, so that reports, packages and benchmarks show it.
    package static let unoptimisedMark = "+unoptimised"

    #if DEBUG
        package static let text = number + unoptimisedMark
        /// What those who measure or deploy this build must know; nil for a release build.
        package static let warning: String? =
            "this build is not optimised, and many times slower: measure and deploy that of 'make release'"
    #else
        package static let text = number
        package static let warning: String? = nil
    #endif
}
