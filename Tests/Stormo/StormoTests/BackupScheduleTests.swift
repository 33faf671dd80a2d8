import Telemetry
import Testing
import Wire

@testable import Backup

@Suite struct BackupScheduleTests {
    private static let hourMs: UInt64 = 3_600_000

    private func backup(atHour hour: UInt64, cluster: String = "c", version: String = "0.4.0") -> BackupFolder.Entry {
        var manifest = BackupManifest(cluster: "stormo", version: version, startedMs: hour * Self.hourMs)
        manifest.clusterId = cluster
        return BackupFolder.Entry(name: "\(cluster)\(version)@\(hour)", path: "/backups/\(hour)", manifest: manifest)
    }

    private func keptHours(_ rule: String, _ backups: [BackupFolder.Entry], verified: BackupFolder.Entry) throws
        -> [UInt64]
    {
        let surplus = try #require(BackupRetention(argument: rule)).surplus(of: backups, verified: verified).map(\.name)
        return backups.filter { !surplus.contains($0.name) }.map { $0.manifest.startedMs / Self.hourMs }
    }

    @Test func `pruning keeps the newest backup of each period`() throws {
        let backups = (0...100).map { backup(atHour: $0) }
        #expect(try keptHours("3h,3d", backups, verified: backups[100]) == [71, 95, 98, 99, 100])
    }

    @Test func `minutes are periods too`() throws {
        let backups = (0..<300).map { minute in
            var manifest = backup(atHour: 0).manifest
            manifest.startedMs = UInt64(minute) * 60_000
            return BackupFolder.Entry(name: "\(minute)", path: "", manifest: manifest)
        }
        #expect(try keptHours("3m,2h", backups, verified: backups[299]) == [3, 4, 4, 4])
    }

    @Test func `neither a long outage nor a wrong date deletes more, and the verified backup stays`() throws {
        let backups = [1, 2, 3, 90_000].map { backup(atHour: $0) }
        #expect(try keptHours("3h", backups, verified: backups[3]) == [2, 3, 90_000])
        #expect(try keptHours("1h", backups, verified: backups[0]) == [1, 90_000])
    }

    @Test func `the backups of another cluster or a later release stay`() throws {
        let backups = [backup(atHour: 1, cluster: "d"), backup(atHour: 2, version: "99.0.0"), backup(atHour: 3)]
        #expect(try keptHours("1h", backups, verified: backups[2]) == [1, 2, 3])
    }

    @Test func `the last backup of an earlier release stays for two weeks`() throws {
        let earlier = [backup(atHour: 1), backup(atHour: 2)]
        for (hour, kept) in [(UInt64(3), [UInt64(2), 3]), (400, [400])] {
            let newest = backup(atHour: hour, version: "0.5.0")
            #expect(try keptHours("1w", earlier + [newest], verified: newest) == kept)
        }
    }

    @Test(arguments: ["", "h", "0d", "-1d", "3", "3s", "1h,", "1h,2h"])
    func `a malformed rule is refused`(rule: String) { #expect(BackupRetention(argument: rule) == nil) }

    @Test func `only the backup of a later release is refused`() throws {
        for version in ["0.1.0", "0.4.9", ProgramVersion.text] {
            try backup(atHour: 1, version: version).requireKnownRelease()
        }
        #expect(throws: BackupError.laterRelease(path: "/backups/1", version: "0.100.0")) {
            try backup(atHour: 1, version: "0.100.0").requireKnownRelease()
        }
    }

    @Test(arguments: [(keys: 20_000, bytes: 100), (keys: 500, bytes: 10_000)])
    func `a change of a hundredth of the keys, all neighbours, adds at most a quarter`(keys: Int, bytes: Int) {
        func parts(changing changed: Range<Int>) -> [[UInt8]] {
            var (parts, part) = ([[UInt8]](), KeyPart())
            for number in 0..<keys {
                var random = SplitMix64(seed: UInt64(changed.contains(number) ? keys + number : number))
                let words = (0..<bytes / 8 + (changed.contains(number) ? 1 : 0)).map { _ in random.next() }
                let value = words.withUnsafeBytes { Array($0) }
                guard part.add(.init(key: Array("key/\(100_000 + number)".utf8), value: value)) else { continue }
                parts.append(exchange(&part, with: KeyPart()).encoded)
            }
            return parts + [part.encoded]
        }
        let before = Set(parts(changing: 0..<0))
        let after = parts(changing: keys / 2..<keys / 2 + keys / 100)
        #expect(4 * after.filter { !before.contains($0) }.joined().count <= after.joined().count)
    }
}
