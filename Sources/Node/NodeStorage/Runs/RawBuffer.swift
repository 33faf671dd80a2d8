/// Growing bytes that, unlike an array's, may be pointed to until the next change. Numbers are little-endian.
struct RawBuffer: ~Copyable {
    private var start: UnsafeMutableRawPointer
    private var capacity: Int
    private(set) var count = 0

    init(capacity: Int = 256) {
        self.capacity = capacity
        start = .allocate(byteCount: capacity, alignment: 8)
    }

    deinit { start.deallocate() }

    var bytes: UnsafeRawBufferPointer { UnsafeRawBufferPointer(start: start, count: count) }

    mutating func removeAll() { count = 0 }

    mutating func removeLast(_ bytes: Int) { count -= bytes }

    /// Appends bytes that the caller must fill.
    @inline(__always)
    mutating func extend(by bytes: Int) -> UnsafeMutableRawBufferPointer {
        if count + bytes > capacity { grow(to: max(count + bytes, 2 * capacity)) }
        defer { count += bytes }
        return UnsafeMutableRawBufferPointer(start: start + count, count: bytes)
    }

    @inline(__always)
    mutating func append<T: FixedWidthInteger & BitwiseCopyable>(_ number: T) {
        extend(by: MemoryLayout<T>.size).put(number, at: 0)
    }

    mutating func append(_ bytes: UnsafeRawBufferPointer) { extend(by: bytes.count).copyMemory(from: bytes) }

    mutating func append(_ bytes: [UInt8]) { bytes.withUnsafeBytes { append($0) } }

    private mutating func grow(to bytes: Int) {
        let larger = UnsafeMutableRawPointer.allocate(byteCount: bytes, alignment: 8)
        larger.copyMemory(from: start, byteCount: count)
        start.deallocate()
        (start, capacity) = (larger, bytes)
    }
}
