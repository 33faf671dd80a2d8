/// Numbered keys in one piece of memory, so that comparing them counts no references and rarely misses the processor's cache.
struct PackedKeys: Sendable {
    /// The keys in place.
    struct View {
        fileprivate let bytes: UnsafeRawBufferPointer
        fileprivate let ends: UnsafeBufferPointer<Int>

        @inline(__always)
        subscript(_ number: Int) -> UnsafeRawBufferPointer { .init(rebasing: bytes[ends[number]..<ends[number + 1]]) }

        @inline(__always)
        func precedes(_ a: UInt32, _ b: UInt32) -> Bool { KeyOrder.compare(self[Int(a)], self[Int(b)]) < 0 }
    }

    private var bytes: [UInt8] = []
    private var ends = [0]

    var count: Int { ends.count - 1 }

    mutating func append(_ key: [UInt8]) {
        bytes.append(contentsOf: key)
        ends.append(bytes.count)
    }

    @inline(__always)
    func withView<T>(_ body: (View) -> T) -> T {
        bytes.withUnsafeBytes { bytes in ends.withUnsafeBufferPointer { body(View(bytes: bytes, ends: $0)) } }
    }
}
