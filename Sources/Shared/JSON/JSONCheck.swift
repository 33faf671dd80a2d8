/// Checks that bytes are one JSON value, without making anything of them.
package enum JSONCheck {
    /// Throws when `bytes` are not one JSON value.
    package static func validate(_ bytes: [UInt8]) throws(JSONError) {
        try JSONParser.parse(bytes, with: NoBuilder())
    }

    /// Whether `bytes` are one JSON value.
    package static func isValid(_ bytes: [UInt8]) -> Bool {
        do {
            try validate(bytes)
            return true
        } catch { return false }
    }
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
