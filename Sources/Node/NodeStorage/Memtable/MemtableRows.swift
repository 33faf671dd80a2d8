import CSQLite
import Wire

/// The registers of a memtable in one piece of memory, numbered in the order in which they came and encoded as the rows of a run. A
/// write allocates nothing, a flush copies the rows, and discarding them is one call.
struct MemtableRows: RandomAccessCollection, Sendable {
    /// Precedes a row's key and state.
    struct Header: BitwiseCopyable {
        let token: UInt64
        /// The row's place in `sharedValues`; 0 until it needs one.
        fileprivate var sharedValue: UInt32 = 0
        fileprivate(set) var valueBytes: UInt32 = 0
        fileprivate let keyBytes: UInt16
        fileprivate var stateBytes: UInt16 = 0
        fileprivate var stateCapacity: UInt16 = 0
        /// Of the state, without its value.
        fileprivate(set) var headBytes: UInt16 = 0
    }

    /// A larger value stays in the array that it came in: sharing it is cheaper than copying it.
    private static let copiedBytesMax = 256
    private static let headerBytes = MemoryLayout<Header>.size

    private var arena: [UInt8] = []
    private var offsets: [Int] = []
    private var sharedValues: [[UInt8]] = [[]]
    /// Bytes in the arena that rows have left by growing or shrinking, about.
    private(set) var deadBytes = 0

    var startIndex: Int { 0 }
    var endIndex: Int { offsets.count }

    subscript(number: Int) -> Memtable.Entry { Memtable.Entry(key: key(number), state: state(number)) }

    /// Lends a row. Its state ends before a value that `sharedValue` returns.
    @inline(__always)
    func withRow<T, Failure>(_ number: Int, _ body: (Row, Header) throws(Failure) -> T) throws(Failure) -> T {
        let offset = offsets[number]
        return try arena.withUnsafeBufferPointer { arena throws(Failure) in
            let bytes = UnsafeRawBufferPointer(arena)
            let header = bytes.loadUnaligned(fromByteOffset: offset, as: Header.self)
            let (key, state) = (offset + Self.headerBytes, offset + Self.headerBytes + Int(header.keyBytes))
            let row = Row(
                key: .init(rebasing: bytes[key..<state]),
                state: .init(rebasing: bytes[state..<state + Int(header.stateBytes)]))
            return try body(row, header)
        }
    }

    /// Returns nil if the row holds its value itself, or has none.
    func sharedValue(_ header: Header) -> [UInt8]? {
        header.valueBytes > Self.copiedBytesMax ? sharedValues[Int(header.sharedValue)] : nil
    }

    func key(_ number: Int) -> Key { withRow(number) { row, _ in Key(Array(row.key)) } }

    func token(_ number: Int) -> UInt64 { withRow(number) { $1.token } }

    /// See `KeyOrder.compare`.
    @inline(__always)
    func compare(_ number: Int, with key: [UInt8]) -> Int {
        withRow(number) { row, _ in key.withUnsafeBytes { KeyOrder.compare(row.key, $0) } }
    }

    func precedes(_ a: Int, _ b: Int) -> Bool {
        withRow(a) { a, _ in withRow(b) { b, _ in KeyOrder.compare(a.key, b.key) < 0 } }
    }

    func state(_ number: Int) -> RegisterState {
        withRow(number) { row, header in
            guard var state = try? row.decoded() else { preconditionFailure("a memtable reads what it wrote") }
            if let value = sharedValue(header) { state.accepted?.cell.content = .value(value) }
            return state
        }
    }

    func highestBallot(_ number: Int) -> Ballot {
        withRow(number) { row, _ in
            guard let ballot = try? row.highestBallot() else { preconditionFailure("a memtable reads what it wrote") }
            return ballot
        }
    }

    /// Has the processor load a row of the usual size.
    @inline(__always)
    func prefetch(_ number: Int) {
        arena.withUnsafeBytes { arena in
            guard let start = arena.baseAddress?.advanced(by: offsets[number]) else { return }
            for line in 0..<4 { stormo_prefetch(start + 64 * line) }
        }
    }

    /// Spares the copies of growing to the size of `other`.
    mutating func reserveCapacity(like other: MemtableRows) {
        arena.reserveCapacity(other.arena.count)
        offsets.reserveCapacity(other.count)
    }

    /// Overwrites the row of `key`, or adds it if `number` is `count`.
    mutating func store(_ state: borrowing RegisterState, of key: borrowing Key, at number: Int) {
        let isNew = number == count
        var header = isNew ? Header(token: key.token, keyBytes: UInt16(key.bytes.count)) : withRow(number) { $1 }
        if header.sharedValue > 0 { sharedValues[Int(header.sharedValue)] = [] }
        header.valueBytes = UInt32(state.contentBytes)
        withUnsafeTemporaryAllocation(byteCount: Row.headBytesMax + Self.copiedBytesMax, alignment: 8) { room in
            var encoded = ByteCursor(room)
            encoded.rowHead(of: state)
            header.headBytes = UInt16(encoded.bytes.count)
            if case .value(let value)? = state.accepted?.cell.content {
                if value.count <= Self.copiedBytesMax { encoded.raw(value) } else { share(value, &header) }
            }
            deadBytes += Int(header.stateBytes) - encoded.bytes.count
            header.stateBytes = UInt16(encoded.bytes.count)
            if isNew { offsets.append(0) }
            if header.stateBytes > header.stateCapacity { allocate(number, for: key.bytes, &header) }
            let offset = offsets[number]
            arena.withUnsafeMutableBytes { arena in
                arena.storeBytes(of: header, toByteOffset: offset, as: Header.self)
                let start = offset + Self.headerBytes + Int(header.keyBytes)
                UnsafeMutableRawBufferPointer(rebasing: arena[start...]).copyMemory(from: encoded.bytes)
            }
        }
    }

    private mutating func share(_ value: [UInt8], _ header: inout Header) {
        if header.sharedValue == 0 {
            header.sharedValue = UInt32(sharedValues.count)
            sharedValues.append([])
        }
        sharedValues[Int(header.sharedValue)] = value
    }

    /// Gives a row a place at the end. One that has outgrown a place gets room to grow further, so that it moves only a few times.
    private mutating func allocate(_ number: Int, for key: [UInt8], _ header: inout Header) {
        let hasMoved = header.stateCapacity > 0
        header.stateCapacity = header.stateBytes + (hasMoved ? header.stateBytes / 4 : 0)
        deadBytes += Int(header.stateCapacity) + (hasMoved ? Self.headerBytes + key.count : 0)
        offsets[number] = arena.count
        arena.append(contentsOf: repeatElement(0, count: Self.headerBytes))
        arena.append(contentsOf: key)
        arena.append(contentsOf: repeatElement(0, count: Int(header.stateCapacity)))
    }
}
