extension String {
    /// The text as one word of a shell command, for the flags that a refusal offers.
    package var shellQuoted: String {
        "'" + split(separator: "'", omittingEmptySubsequences: false).joined(separator: "'\\''") + "'"
    }
}
