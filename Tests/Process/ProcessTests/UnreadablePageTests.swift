import Foundation
import StormoClient
import Testing
import Wire

extension ProcessTests {
    /// A node whose disk has lost a page, which the page cache may still hide.
    @Suite(.enabled(if: PreloadedLibrary.obstacle == nil, Comment(rawValue: PreloadedLibrary.obstacle ?? "")))
    struct UnreadablePageTests {
        /// The link `BAD_PAGE` holds an offset, whether the page is cached, and a path. Only direct reads of a cached page fail.
        private static let source = """
            #define _GNU_SOURCE
            #include <errno.h>
            #include <fcntl.h>
            #include <stdio.h>
            #include <stdlib.h>
            #include <sys/stat.h>
            #include <sys/syscall.h>
            #include <unistd.h>

            ssize_t pread(int file, void *buffer, size_t count, off_t offset) {
                char order[1024] = {0};
                long bad;
                int isCached, path;
                struct stat named, opened;
                if (readlink(getenv("BAD_PAGE"), order, sizeof order - 1) > 0
                    && sscanf(order, "%ld %d %n", &bad, &isCached, &path) == 2 && offset <= bad && bad < offset + count
                    && stat(order + path, &named) == 0 && fstat(file, &opened) == 0 && named.st_ino == opened.st_ino
                    && (!isCached || fcntl(file, F_GETFL) & O_DIRECT)) {
                    errno = EIO;
                    return -1;
                }
                return syscall(SYS_pread64, file, buffer, count, offset);
            }
            """
        private static let keys = 200

        /// Bytes that compression leaves as they are.
        private static func value(_ number: Int) -> [UInt8] {
            var random = SplitMix64(seed: UInt64(number))
            return (0..<125).flatMap { _ in withUnsafeBytes(of: random.next(), Array.init) }
        }

        /// Returns where a data directory stores a value outside of its journal.
        private func place(ofValue number: Int, in folder: String) throws -> (path: String, offset: Int)? {
            for name in try FileManager.default.subpathsOfDirectory(atPath: folder)
            where name.hasSuffix(".run") || name.hasSuffix(".log") {
                let content = FileManager.default.contents(atPath: "\(folder)/\(name)")
                if let found = content?.range(of: Data(Self.value(number)[100..<132])) {
                    return ("\(folder)/\(name)", found.lowerBound)
                }
            }
            return nil
        }

        @Test func `a scrub finds the page on the disk, and the node fetches only what lay there`() async throws {
            let directory = try TestDirectory()
            let link = directory.newPath("bad-page")
            var places = try NodePlace.loopback(3)
            places[2].environment = try await PreloadedLibrary("bad-page", Self.source, in: directory).environment
            places[2].environment["BAD_PAGE"] = link
            for index in places.indices {
                places[index].arguments = ["--journal-segment-bytes", "1MiB", "--cache-bytes", "0"]
            }
            try await TestCluster.with(places, in: directory) { cluster, client in
                func statistic(_ name: String) async throws -> UInt64 {
                    try await cluster.statistic(name, of: 2, by: client)
                }
                func spoil(value number: Int, isCached: Bool, until repairs: String, is count: UInt64) async throws {
                    try await eventually("n3 has flushed value \(number)", within: 60, cluster.running) {
                        try await cluster.command("node compact n3").code == 0
                            && place(ofValue: number, in: cluster.data(2)) != nil
                    }
                    let (path, offset) = try #require(try place(ofValue: number, in: cluster.data(2)))
                    unlink(link)
                    try #require(symlink("\(offset) \(isCached ? 1 : 0) \(path)", link) == 0)
                    _ = try await cluster.command("repair --node n3", within: 120)
                    try await eventually("n3 has repaired \(path)", within: 60, cluster.running) {
                        try await statistic(repairs) == count && cluster[2].log.contains(path)
                    }
                }
                try await cluster.waitUntilReady(client)
                _ = try await client.topic("kept", creating: TopicConfiguration(partitions: 1))
                try await cluster.waitUntilPartitionsAreInSync(client)
                try await client.publish(
                    toExisting: "kept", [Record(key: nil, value: Self.value(Self.keys), timestampMs: 1)])
                for number in 0..<Self.keys { try await client.put(Key("k\(number)"), Self.value(number)) }

                try await spoil(value: 50, isCached: true, until: Statistic.storageRangesRepaired.name, is: 1)
                #expect(try await statistic("registers_recovered_total") == 0, "the cache had a good copy")
                try await spoil(value: 0, isCached: false, until: Statistic.storageRangesRepaired.name, is: 2)
                #expect((1...20).contains(try await statistic("registers_recovered_total")))
                try await spoil(value: Self.keys, isCached: true, until: "batches_repaired_total", is: 1)

                #expect(try await statistic("databases_lost") == 0)
                let node = try #require(client.cluster?.ring?.members.first { $0.name == "n3" }?.id)
                for number in 0..<Self.keys {
                    #expect(
                        try await client.localCopy(Key("k\(number)"), at: node)?.content == .value(Self.value(number)))
                }
                let repair = try await cluster.command("repair --node n3", within: 120)
                #expect(repair.code == 0, "\(repair.output)")
            }
        }
    }
}
