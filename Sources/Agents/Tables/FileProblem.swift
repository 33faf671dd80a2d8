/// Why a file cannot be read.
package struct FileProblem: Error, Hashable, Sendable, CustomStringConvertible {
    /// A sentence that names the cause, without the file's name.
    package let description: String

    package init(_ description: String) { self.description = description }

    /// The file ends too early; `detail` says how that shows.
    package static func truncated(_ detail: String) -> Self {
        Self("the file is truncated: \(detail); download or copy it again")
    }
}
