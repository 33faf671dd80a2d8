import Foundation

/// The data that ships with the project, in `deploy/sample-data`.
package enum SampleFiles {
    /// The path of a file.
    package static func path(_ name: String) -> String {
        var folder = URL(filePath: #filePath)
        for _ in 0..<4 { folder.deleteLastPathComponent() }
        return folder.appending(path: "deploy/sample-data").appending(path: name).path
    }
}
