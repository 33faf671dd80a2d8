/// The version that every process of this build reports.
package enum ProgramVersion {
    /// Changes together with CHANGELOG.md and `clients/python/pyproject.toml`.
    package static let text = "0.4.0"
}
