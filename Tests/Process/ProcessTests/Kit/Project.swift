import Foundation

/// The checkout that these tests were compiled from.
enum Project {
    static let root = URL(filePath: #filePath).appending(path: "../../../../..").standardized.path
    /// The programs of `make http-clients`.
    static let tools = "\(root)/.build/python/bin"
    static let hasTools = FileManager.default.isExecutableFile(atPath: "\(tools)/schemathesis")
}
