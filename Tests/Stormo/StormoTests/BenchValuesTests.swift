import Foundation
import Testing
import Wire

@testable import Bench

@Suite struct BenchValuesTests {
    private func parse(_ value: [UInt8]) throws -> Any {
        try JSONSerialization.jsonObject(with: Data(value), options: .fragmentsAllowed)
    }

    /// The share of their size that LZ4 leaves of 256 KiB of consecutive values.
    private func compressedShare(_ values: BenchValues) -> Double {
        let block = (0..<UInt64((256 << 10) / values.bytes)).flatMap { values.value(seed: $0) }
        return Double(block.withUnsafeBytes { LZ4Block.compress($0) }?.count ?? block.count) / Double(block.count)
    }

    @Test(arguments: [false, true]) func `values are JSON of exactly their size`(isIncompressible: Bool) throws {
        for bytes in Array(1...300) + [65_536, 1 << 20] {
            let value = BenchValues(bytes: bytes, isIncompressible: isIncompressible).value(seed: UInt64(bytes))
            #expect(value.count == bytes)
            _ = try parse(value)
        }
    }

    @Test(arguments: [false, true]) func `no value is a copy of another`(isIncompressible: Bool) {
        let values = BenchValues(bytes: 100, isIncompressible: isIncompressible)
        #expect(Set((0..<10_000).map { values.value(seed: $0) }).count == 10_000)
    }

    @Test(arguments: [100, 200, 4_096, 65_536]) func `compression saves only what JSON repeats`(bytes: Int) {
        #expect((0.45...0.85).contains(compressedShare(BenchValues(bytes: bytes))))
        #expect(compressedShare(BenchValues(bytes: bytes, isIncompressible: true)) > 0.99)
    }

    @Test(arguments: [false, true]) func `the smallest record has room for its number`(isIncompressible: Bool) throws {
        let record = BenchRecords(bytes: 64, isIncompressible: isIncompressible).numbered(42)
        #expect(record.value.count == 64)
        #expect(try (parse(record.value) as? [String: Any])?["nr"] as? Int == 42)
    }

    @Test func `each PUT has another body of the announced length`() throws {
        let gateway = HostPort(host: "127.0.0.1", port: 8_080)
        let put = KeyCalls(gateway: gateway, token: nil, values: BenchValues(bytes: 100)).put
        #expect(put(0) != put(1))
        #expect(String(decoding: put(0).dropLast(110), as: UTF8.self).hasSuffix("Content-Length: 110\r\n\r\n"))
        #expect(try (parse(Array(put(0).suffix(110))) as? [String: Any])?["value"] != nil)
    }
}
