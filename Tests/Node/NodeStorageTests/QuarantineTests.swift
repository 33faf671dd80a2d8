import Glibc
import NodeCore
import Testing
import Wire

@testable import NodeStorage

/// Damaged data is moved aside, and counts as redundant only when the node holds all of it again.
@Suite(.timeLimit(.minutes(2))) struct QuarantineTests {
    private let directory = TemporaryDirectory()
    private var logFile: String { "/logs/\(partition.topic)/3/00000000000000000000.log" }

    /// Offsets up to 8 are in a file, and those up to 10 in the journal only.
    private func fill() throws {
        let test = try TestEngine(directory)
        test.apply(.register(Key("a"), state(1, "one")), .log(partition, facts()))
        test.apply(.append(partition, [try batch(0, 5), try batch(5, 3)]))
        test.drain()
        test.apply(.append(partition, [try batch(8, 2)]), .register(Key("b"), state(1, "two")))
        try test.engine.close()
    }

    @Test func aQuarantineIsTheDataDirectoryAsItWas() throws {
        try fill()
        try TestEngine(directory, salvage: true).engine.close()
        let restored = TemporaryDirectory()
        try PosixDirectory.rename(directory.path + "/damaged-1", to: restored.path)
        let test = try TestEngine(restored)
        #expect(try test.keys() == ["a", "b"] && test.offsets(from: 0) == [0, 5, 8])
        #expect(test.engine.fact(.stateLoss) == nil)
        try test.engine.close()
    }

    @Test func aQuarantineIsRedundantOnlyWhenKeysAndLogsAreBack() throws {
        try fill()
        let test = try TestEngine(directory, salvage: true)
        let quarantine = try #require(try Quarantine.all(in: directory.path).first)
        let ends = try #require(quarantine.ends)
        test.apply(.fact(.stateLoss, []))
        #expect(!test.engine.hasRecovered(ends), "the log is missing")
        test.apply(.log(partition, facts(10)), .append(partition, [try batch(0, 20, epoch: 2)]))
        #expect(!test.engine.hasRecovered(ends), "an unclean election has put other records there")
        test.apply(.renew(partition, facts(11)), .append(partition, [try batch(0, 5), try batch(5, 3)]))
        #expect(!test.engine.hasRecovered(ends), "the records from the journal are missing")
        test.apply(.append(partition, [try batch(8, 2)]))
        #expect(test.engine.hasRecovered(ends))
        test.apply(.fact(.stateLoss, [1]))
        #expect(!test.engine.hasRecovered(ends), "the keys are missing")
        try quarantine.delete()
        #expect(!exists(quarantine.path))
        try test.engine.close()
    }

    @Test func aQuarantineWhoseLogsCannotBeReadHasNoKnownEnds() throws {
        try fill()
        try flip(directory.path + logFile, at: 70)
        try TestEngine(directory, salvage: true).engine.close()
        #expect(try Quarantine.all(in: directory.path).map(\.ends) == [nil])
        #expect(exists(directory.path + "/damaged-1" + logFile))
    }

    @Test func aDamagedLogIsKeptUntilItIsCopiedAgain() throws {
        try fill()
        try flip(directory.path + logFile, at: 70)
        let test = try TestEngine(directory)
        test.drain()
        let damaged = try read(directory.path + logFile)
        #expect(throws: StoreError.self) { _ = try test.offsets(from: 0) }
        test.apply(.renew(partition, facts(10)), .append(partition, [try batch(0, 5)]))
        test.drain()
        #expect(try read(directory.path + "/damaged-1" + logFile) == damaged)
        let ends = try #require(try Quarantine.all(in: directory.path).first?.ends)
        #expect(!test.engine.hasRecovered(ends))
        test.apply(.append(partition, [try batch(5, 3), try batch(8, 2)]))
        #expect(test.engine.hasRecovered(ends))
        #expect(try test.offsets(from: 0) == [0, 5, 8])
        try test.engine.close()
    }

    @Test func aDamagedIdentityIsNoReasonToGiveUpTheDatabase() throws {
        func start() throws {
            _ = try NodeIdentity.start(in: directory.path, name: "n1", clusterName: "c", newNodeID: NodeID(5))
        }
        try start()
        try flip(directory.path + "/IDENTITY", at: 30)
        #expect(
            throws: StorageOpenError.identityLost("\(directory.path)/IDENTITY fails its checksum"), performing: start)
    }
}
