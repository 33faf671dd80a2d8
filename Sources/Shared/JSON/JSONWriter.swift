/// Writes compact JSON into one growing buffer. The caller keeps begin and end in pairs and gives members names.
package struct JSONWriter {
    /// What has been written.
    package private(set) var bytes: [UInt8] = []
    private var needsComma = false
    /// Whether spaces will replace the text's line breaks, as in an event.
    let losesLineBreaks: Bool

    /// A writer with room for `capacity` bytes.
    package init(capacity: Int = 256, losesLineBreaks: Bool = false) {
        self.losesLineBreaks = losesLineBreaks
        bytes.reserveCapacity(capacity)
    }

    // MARK: Values

    /// The value null.
    package mutating func null() {
        separate()
        append("null")
    }

    /// True or false.
    package mutating func bool(_ value: Bool) {
        separate()
        append(value ? "true" : "false")
    }

    /// A whole number.
    @_specialize(where Number == Int) @_specialize(where Number == UInt64) @_specialize(where Number == UInt32)
    package mutating func integer<Number: BinaryInteger>(_ value: Number) {
        separate()
        // Generic formatting is slow, and most numbers are counts or offsets.
        guard var rest = UInt64(exactly: value) else { return bytes.append(contentsOf: String(value).utf8) }
        let start = bytes.count
        repeat {
            bytes.append(UInt8(ascii: "0") + UInt8(rest % 10))
            rest /= 10
        } while rest > 0
        var (low, high) = (start, bytes.count - 1)
        while low < high {
            bytes.swapAt(low, high)
            (low, high) = (low + 1, high - 1)
        }
    }

    /// The shortest text that reads back as `value`; `null` for what JSON cannot express.
    package mutating func double(_ value: Double) {
        guard value.isFinite else { return null() }
        separate()
        bytes.append(contentsOf: value.description.utf8)
        if bytes[bytes.count - 2] == UInt8(ascii: "."), bytes.last == UInt8(ascii: "0") { bytes.removeLast(2) }
    }

    /// A string.
    package mutating func string(_ value: String) {
        separate()
        quote(value)
    }

    /// Bytes that are one JSON value already.
    package mutating func raw(_ value: [UInt8]) {
        separate()
        bytes.append(contentsOf: value)
    }

    /// An object, whose members `body` writes.
    package mutating func object<Failure: Error>(_ body: (inout JSONWriter) throws(Failure) -> Void) throws(Failure) {
        separate()
        bytes.append(UInt8(ascii: "{"))
        needsComma = false
        try body(&self)
        bytes.append(UInt8(ascii: "}"))
        needsComma = true
    }

    /// An array, whose elements `body` writes.
    package mutating func array<Failure: Error>(_ body: (inout JSONWriter) throws(Failure) -> Void) throws(Failure) {
        separate()
        bytes.append(UInt8(ascii: "["))
        needsComma = false
        try body(&self)
        bytes.append(UInt8(ascii: "]"))
        needsComma = true
    }

    // MARK: Members

    /// The name of the value that follows.
    package mutating func name(_ name: String) {
        separate()
        quote(name)
        bytes.append(UInt8(ascii: ":"))
        needsComma = false
    }

    /// A member that is a string.
    package mutating func member(_ name: String, _ value: String) {
        self.name(name)
        string(value)
    }

    /// A member that is `null` when there is no value.
    package mutating func member(_ name: String, _ value: String?) {
        self.name(name)
        if let value { string(value) } else { null() }
    }

    /// A member that is a whole number.
    package mutating func member(_ name: String, _ value: some BinaryInteger) {
        self.name(name)
        integer(value)
    }

    /// A member that is `null` when there is no value.
    package mutating func member(_ name: String, _ value: (some BinaryInteger)?) {
        self.name(name)
        if let value { integer(value) } else { null() }
    }

    /// A member that is a number.
    package mutating func member(_ name: String, _ value: Double) {
        self.name(name)
        double(value)
    }

    /// A member that is `null` when there is no value.
    package mutating func member(_ name: String, _ value: Double?) {
        self.name(name)
        if let value { double(value) } else { null() }
    }

    /// A member that is true or false.
    package mutating func member(_ name: String, _ value: Bool) {
        self.name(name)
        bool(value)
    }

    // MARK: Text

    private mutating func separate() {
        if needsComma { bytes.append(UInt8(ascii: ",")) }
        needsComma = true
    }

    private mutating func append(_ text: StaticString) {
        text.withUTF8Buffer { bytes.append(contentsOf: $0) }
    }

    private mutating func quote(_ text: String) {
        bytes.append(UInt8(ascii: "\""))
        var text = text
        text.withUTF8 { utf8 in
            let plain = utf8.prefix { $0 >= 0x20 && $0 != UInt8(ascii: "\"") && $0 != UInt8(ascii: "\\") }
            bytes.append(contentsOf: UnsafeBufferPointer(rebasing: plain))
            if plain.count < utf8.count { escape(utf8[plain.endIndex...]) }
        }
        bytes.append(UInt8(ascii: "\""))
    }

    private mutating func escape(_ utf8: Slice<UnsafeBufferPointer<UInt8>>) {
        for byte in utf8 {
            switch byte {
            case UInt8(ascii: "\""): append("\\\"")
            case UInt8(ascii: "\\"): append("\\\\")
            case 0x0A: append("\\n")
            case 0x0D: append("\\r")
            case 0x09: append("\\t")
            case 0..<0x20:
                append("\\u00")
                bytes.append(Self.hex[Int(byte >> 4)])
                bytes.append(Self.hex[Int(byte & 15)])
            default: bytes.append(byte)
            }
        }
    }

    private static let hex = Array("0123456789abcdef".utf8)
}
