import Glibc
import NodeCore
import Testing
import Wire

@testable import NodeStorage

/// Only a node's owner can read its data.
@Suite(.timeLimit(.minutes(4))) struct PermissionTests {
    private func sharedBits(_ path: String) -> mode_t {
        var status = stat()
        #expect(stat(path, &status) == 0)
        return status.st_mode & 0o077
    }

    private func tree(_ path: String) -> [String] {
        [path] + ((try? PosixDirectory.names(path)) ?? []).flatMap { tree(path + "/" + $0) }
    }

    @Test func newFilesAndDirectoriesArePrivate() throws {
        let directory = TemporaryDirectory()
        let test = try TestEngine(directory) { $0.directory += "/data" }
        test.apply(.log(partition, facts()), .append(partition, [try batch(0, 5)]))
        test.drain()
        let paths = tree(directory.path + "/data")
        #expect(paths.contains { $0.hasSuffix("-wal") } && paths.contains { $0.hasSuffix(".log") })
        #expect(paths.filter { sharedBits($0) != 0 } == [])
        try test.engine.close()
    }

    @Test(arguments: [false, true]) func aReadableDirectoryBecomesPrivate(holdsOtherFiles: Bool) throws {
        let directory = TemporaryDirectory()
        try TestEngine(directory).engine.close()
        let own = try PosixDirectory.names(directory.path).map { directory.path + "/" + $0 }
        if holdsOtherFiles { try write([1], to: directory.path + "/notes") }
        for path in tree(directory.path) { chmod(path, 0o755) }
        try TestEngine(directory).engine.close()
        #expect(own.filter { sharedBits($0) != 0 } == [])
        #expect(sharedBits(directory.path) == (holdsOtherFiles ? 0o055 : 0))
        if holdsOtherFiles { #expect(sharedBits(directory.path + "/notes") == 0o055) }
    }
}
