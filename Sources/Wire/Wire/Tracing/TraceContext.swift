/// The id of a trace: everything that one request has caused, in all processes.
public struct TraceID: Hashable, Sendable, CustomStringConvertible {
    /// Upper half.
    public let high: UInt64
    /// Lower half.
    public let low: UInt64

    public init(high: UInt64, low: UInt64) {
        self.high = high
        self.low = low
    }

    /// No trace.
    public static let none = TraceID(high: 0, low: 0)

    /// Thirty-two hexadecimal digits.
    public var description: String { Hex.fixed(high) + Hex.fixed(low) }

    /// Reads back what `description` wrote; nil for any other text, and for the id that stands for none.
    public init?(_ text: some StringProtocol) {
        let text = Substring(text)
        guard text.utf8.count == 32, let high = Hex.number(text.prefix(16)), let low = Hex.number(text.suffix(16)),
            high | low != 0
        else { return nil }
        self.init(high: high, low: low)
    }
}

/// What a frame or an HTTP request carries of the trace that it belongs to (W3C Trace Context).
public struct TraceContext: Hashable, Sendable {
    /// Bytes in a frame.
    package static let size = 25

    /// The trace.
    public var trace: TraceID
    /// The span that has sent it.
    public var span: UInt64
    /// Whether everybody is asked to record the trace. Slow requests are recorded either way.
    public var isSampled: Bool

    public init(trace: TraceID, span: UInt64, isSampled: Bool) {
        self.trace = trace
        self.span = span
        self.isSampled = isSampled
    }

    /// The same trace, as another span passes it on.
    public func passed(by span: UInt64) -> TraceContext {
        TraceContext(trace: trace, span: span, isSampled: isSampled)
    }

    /// The text of a `traceparent` header.
    public var traceparent: String {
        String(unsafeUninitializedCapacity: 55) { text in
            var cursor = ByteCursor(UnsafeMutableRawBufferPointer(text))
            writeTraceparent(to: &cursor)
            return 55
        }
    }

    /// Writes those 55 bytes.
    package func writeTraceparent(to cursor: inout ByteCursor) {
        cursor.literal("00-")
        cursor.hex(trace.high)
        cursor.hex(trace.low)
        cursor.literal("-")
        cursor.hex(span)
        cursor.literal(isSampled ? "-01" : "-00")
    }

    /// Reads a `traceparent` header: `00-{32 hex}-{16 hex}-{2 hex}`, in lower case. Later versions may add fields behind
    /// these. Nil when it is none.
    public init?(traceparent text: String) {
        let parts = text.split(separator: "-", omittingEmptySubsequences: false)
        guard parts.count >= 4, zip(parts, [2, 32, 16, 2]).allSatisfy({ $0.utf8.count == $1 }), parts[0] != "ff",
            parts[0] != "00" || parts.count == 4,
            !parts.prefix(4).contains(where: { $0.utf8.contains { (0x41...0x46).contains($0) } }),
            Hex.byte(parts[0]) != nil, let trace = TraceID(parts[1]),
            let span = Hex.number(parts[2]), span != 0, let flags = Hex.byte(parts[3])
        else { return nil }
        self.init(trace: trace, span: span, isSampled: flags & 1 == 1)
    }
}
