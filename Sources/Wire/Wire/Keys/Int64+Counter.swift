extension Int64 {
    /// Reads a counter's value: decimal digits with an optional sign. White space around them is allowed, as in JSON.
    package init?(counter bytes: [UInt8]) {
        let isText = { (byte: UInt8) in !" \t\n\r".utf8.contains(byte) }
        guard let first = bytes.firstIndex(where: isText), let last = bytes.lastIndex(where: isText) else { return nil }
        self.init(String(decoding: bytes[first...last], as: UTF8.self))
    }
}
