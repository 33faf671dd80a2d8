import FoundationEssentials
import Testing

@testable import NodeShell

struct DataDirectoryWatchTests {
    private let files = FileManager.default

    private func fill(_ directory: String) throws {
        try files.createDirectory(atPath: "\(directory)/journal", withIntermediateDirectories: true)
        for name in ["LOCK", "state.sqlite"] { try Data().write(to: URL(filePath: "\(directory)/\(name)")) }
    }

    @Test func movesReplacementsAndDeletionsAreNoticed() throws {
        let root = files.temporaryDirectory.appending(path: "stormo-watch-\(UUID().uuidString)").path
        defer { try? files.removeItem(atPath: root) }
        let (data, aside) = ("\(root)/data", "\(root)/aside")
        try fill(data)
        var watch = DataDirectoryWatch(directory: data)
        func isLost() -> Bool {
            _ = watch.check()
            return watch.isLost
        }
        try files.createDirectory(atPath: "\(data)/logs", withIntermediateDirectories: false)
        #expect(!isLost(), "the first topic creates logs/")
        try files.moveItem(atPath: data, toPath: aside)
        #expect(isLost())
        try files.copyItem(atPath: aside, toPath: data)
        #expect(isLost(), "a copy is not what the node has open")
        try files.removeItem(atPath: data)
        try files.moveItem(atPath: aside, toPath: data)
        #expect(!isLost())
        try files.removeItem(atPath: "\(data)/logs")
        #expect(isLost())
    }
}
