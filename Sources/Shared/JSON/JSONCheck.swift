/// Checks that bytes are one JSON value, without making anything of them.
package enum JSONCheck {
    /// Throws when `bytes` are not one JSON value.
    package static func validate(_ bytes: [UInt8]) throws(JSONError) {
        try JSONParser.parse(bytes, with: NoBuilder())
    }

    /// The number of values in a text, with its arrays and objects. It allocates nothing.
    package static func countValues(_ bytes: [UInt8], takingNonFinite: Bool = false) throws(JSONError) -> Int {
        try JSONParser.parse(bytes, with: ValueCounter(), takingNonFinite: takingNonFinite)
    }

    /// Whether `bytes` are one JSON value.
    package static func isValid(_ bytes: [UInt8]) -> Bool {
        do {
            try validate(bytes)
            return true
        } catch { return false }
    }
}

private struct ValueCounter: JSONBuilder {
    func null() -> Int { 1 }
    func bool(_ value: Bool) -> Int { 1 }
    func number(_ text: ArraySlice<UInt8>) -> Int { 1 }
    func string(_ content: ArraySlice<UInt8>, hasEscapes: Bool) -> Int { 1 }
    func beginArray() -> Int { 1 }
    func append(_ element: Int, to elements: inout Int) { elements += element }
    func array(_ elements: Int) -> Int { elements }
    func beginObject() -> Int { 1 }
    func append(_ name: ArraySlice<UInt8>, hasEscapes: Bool, _ value: Int, range: Range<Int>, to members: inout Int) {
        members += value
    }
    func object(_ members: Int) -> Int { members }
}

/// Builds nothing.
private struct NoBuilder: JSONBuilder {
    typealias Value = Void
    typealias Members = Void
    typealias Elements = Void

    func null() {}
    func bool(_ value: Bool) {}
    func number(_ text: ArraySlice<UInt8>) {}
    func string(_ content: ArraySlice<UInt8>, hasEscapes: Bool) {}
    func beginArray() {}
    func append(_ element: Void, to elements: inout Void) {}
    func array(_ elements: Void) {}
    func beginObject() {}
    func append(_ name: ArraySlice<UInt8>, hasEscapes: Bool, _ value: Void, range: Range<Int>, to members: inout Void) {
    }
    func object(_ members: Void) {}
}
