import NodeCore
import Testing
import Wire

@testable import NodeStorage

@Suite(.timeLimit(.minutes(2))) struct StoredGapTests {
    private func gap(over batches: ArraySlice<RecordBatch>) throws -> RecordBatch {
        let emptied = try batches.map { try $0.compacted { _ in false } }
        return try emptied.dropFirst().reduce(emptied[0]) { try #require($0.joined(with: $1)) }
    }

    @Test(arguments: 1...6 as ClosedRange<UInt64>)
    func `gaps replace their batches in memory and in files, across flushes and restarts`(seed: UInt64) throws {
        let directory = TemporaryDirectory()
        var (numbers, test, model) = (Numbers(seed), try TestEngine(directory), [RecordBatch]())
        test.apply(.log(partition, facts()))
        var bytes: UInt64 { model.reduce(0) { $0 + UInt64($1.encodedCount) } }
        for step in 0..<200 {
            let index = Int.random(in: 0..<max(1, model.count - 1), using: &numbers)
            switch model.count < 2 ? 15 : Int.random(in: 0..<16, using: &numbers) {
            case 0: test.drain()
            case 1: test.engine.flush()
            case 2:
                try test.engine.close()
                test = try TestEngine(directory)
                #expect(test.engine.recoveredLogs().first?.bytes == bytes, "step \(step)")
            case 3: test.apply(.truncate(partition, from: model.removeLast().baseOffset))
            case 4 where !model[index].isGap:
                model[index] = try model[index].compacted { $0.offset % 2 == 0 }
                test.apply(.compact(partition, [model[index]]))
            case 5...7:
                let joined = model[index...].prefix(Int.random(in: 2...4, using: &numbers))
                model.replaceSubrange(joined.indices, with: [try gap(over: joined)])
                test.apply(.compact(partition, [model[index]]))
            default:
                model.append(try batch(model.last?.endOffset ?? 0, 3, bytes: 100))
                test.apply(.append(partition, model.suffix(1)))
            }
            let from = Offset.random(in: 0..<model[model.count - 1].endOffset, using: &numbers)
            let rest = model.filter { $0.endOffset > from }
            let read = try test.engine.batches(partition, from: from, limit: .max, bytesMax: 8 << 20)
            try #require(read == rest.map { $0.clipped(from: from) }, "step \(step)")
            #expect(try test.engine.find(.holding(from), in: partition, limit: .max) == BatchMark(rest[0]))
            #expect(try test.engine.bytes(of: partition, from: 0, limit: .max) == bytes, "step \(step)")
        }
        try test.engine.close()
    }

    @Test func `a thousand batches shrink to one header, which outlasts its file`() throws {
        let directory = TemporaryDirectory()
        var test = try TestEngine(directory)
        let batches = try (0..<1_000).map { try batch($0, 1, bytes: 10) }
        let joined = try gap(over: batches[...])
        test.apply(.log(partition, facts()), .append(partition, batches))
        test.drain()
        test.apply(.compact(partition, [joined]))
        test.drain()
        try test.engine.close()
        let folder = LogPaths(directory: directory.path).partition(partition)
        for name in try PosixDirectory.names(folder) { try PosixDirectory.removeFile(folder + "/" + name) }
        test = try TestEngine(directory)
        #expect(test.engine.recoveredLogs().first?.bytes == UInt64(RecordBatch.headerBytes))
        #expect(try test.engine.batches(partition, from: 0, limit: .max, bytesMax: 1 << 20) == [joined])
        try test.engine.close()
    }
}
