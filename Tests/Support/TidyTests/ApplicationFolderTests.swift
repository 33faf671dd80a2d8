import FoundationEssentials
import Testing

/// An application is removed by deleting its folder, its entry in Package.swift and its lines in Applications.swift.
@Suite struct ApplicationFolderTests {
    private static let applications = SourceTree.names(in: "Sources/Agents", endingIn: "").filter {
        SourceTree.hasFolder("Sources/Agents/\($0)/Rules")
    }

    /// The paths and texts of the Swift files and the files of pages below a folder.
    private static func files(in folder: String) -> [(path: String, text: String)] {
        let names = (try? FileManager.default.subpathsOfDirectory(atPath: "\(SourceTree.root)/\(folder)")) ?? []
        return names.filter { name in [".swift", ".js", ".css", ".html"].contains { name.hasSuffix($0) } }
            .map { ("\(folder)/\($0)", SourceTree.text("\(folder)/\($0)") ?? "") }
    }

    @Test func `only the list of applications names one outside its folder`() throws {
        try #require(!Self.applications.isEmpty)
        for file in Self.files(in: "Sources") where file.path != "Sources/Stormo/Stormo/Applications.swift" {
            let words = file.text.utf8.split { $0 | 0x20 < UInt8(ascii: "a") || $0 | 0x20 > UInt8(ascii: "z") }
            for name in Self.applications where !file.path.hasPrefix("Sources/Agents/\(name)/") {
                let isNamed = words.contains { $0.starts(with: name.utf8) }
                #expect(!isNamed, "\(file.path) names \(name)")
            }
        }
    }

    @Test func `the manifest names each application of the program once`() throws {
        let manifest = try #require(SourceTree.text("Package.swift"))
        let list = try #require(SourceTree.text("Sources/Stormo/Stormo/Applications.swift"))
        for name in Self.applications where list.contains("import \(name)\n") {
            let count = manifest.ranges(of: name).count
            #expect(count == 1, "Package.swift names \(name) \(count) times")
        }
    }

    @Test func `the shared style sheet has only colours that the gateway's pages use`() throws {
        let shared = try #require(SourceTree.text("Sources/Gateway/Web/base.css"))
        let pages = Self.files(in: "Sources/Gateway/Web")
        let declared = Set(shared.matches(of: /(--[a-z0-9-]+): #/).map { String($0.output.1) })
        #expect(declared.contains("--accent"))
        let unused = declared.filter { name in !pages.contains { $0.text.contains("var(\(name))") } }
        #expect(unused.sorted() == [], "move them to the style sheet of the application that uses them")
    }
}
