import Testing
import Wire

@testable import NodeCore

@Suite struct PrefixMapTests {
    @Test func `it finds the same prefixes as a linear search`() {
        var random = SplitMix64(seed: 1)
        func bytes(atLeast: UInt64) -> [UInt8] {
            (0..<atLeast + random.next() % 4).map { _ in UInt8(random.next() % 3) }
        }
        var map = PrefixMap<[UInt8]>()
        var model: Set<[UInt8]> = []
        for _ in 0..<1_000 {
            let prefix = bytes(atLeast: 0)
            if model.remove(prefix) == nil { model.insert(prefix) }
            map[prefix] = model.contains(prefix) ? prefix : nil
            let key = bytes(atLeast: 1)
            var found: [[UInt8]] = []
            map.forEach(covering: Key(key)) { found.append($0) }
            let expected = model.filter { key.starts(with: $0) && !($0.isEmpty && key[0] == 0) }
            #expect(found == expected.sorted { $0.count > $1.count })
        }
    }
}
