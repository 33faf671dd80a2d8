import Glibc
import Testing

@testable import NodeStorage

@Suite(.timeLimit(.minutes(4))) struct BackgroundWriterTests {
    /// How long the largest piece takes after a while on a disk of a speed, in milliseconds.
    private func pieceMs(bytesPerMs: Int) -> Int {
        var writer = BackgroundWriter()
        for _ in 0..<50 {
            let bytes = writer.pieceBytes
            writer.adapt(to: UInt64(bytes / bytesPerMs) * 1_000_000 + 100_000, bytes: bytes)
        }
        return writer.pieceBytes / bytesPerMs
    }

    @Test func aPieceNeverTakesLong() {
        for bytesPerMs in [5_000, 20_000, 100_000, 1_000_000] {
            #expect(pieceMs(bytesPerMs: bytesPerMs) <= 21, "\(bytesPerMs)")
        }
    }

    @Test func fastDisksGetLargePieces() {
        var writer = BackgroundWriter()
        for _ in 0..<10 { writer.adapt(to: 100_000, bytes: writer.pieceBytes) }
        #expect(writer.pieceBytes == 4 << 20)
        writer.adapt(to: 100_000_000, bytes: 1 << 20)
        #expect(writer.pieceBytes == 512 << 10)
    }

    @Test func everythingIsWritten() throws {
        let directory = TemporaryDirectory()
        let file = try PosixFile(directory.path + "/file", O_RDWR | O_CREAT)
        defer { file.close() }
        var writer = BackgroundWriter()
        let bytes = (0..<700_001).map { UInt8(truncatingIfNeeded: $0 &* 31) }
        try writer.write(bytes, to: file, at: 5)
        #expect(try file.read(at: 5, count: bytes.count + 1) == bytes)
    }
}
