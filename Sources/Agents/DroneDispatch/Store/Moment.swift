import Wire

/// A moment as RFC 3339 text in a document.
package struct Moment: Codable, Sendable, Hashable {
    /// Milliseconds since 1970.
    package var milliseconds: Int64

    /// The moment so many milliseconds after 1970 began.
    package init(_ milliseconds: Int64) {
        self.milliseconds = milliseconds
    }

    /// RFC 3339 in UTC.
    package var text: String { Timestamp.rfc3339(milliseconds: UInt64(max(0, milliseconds))) }

    /// Reads the text.
    package init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        let text = try container.decode(String.self)
        guard let value = Timestamp.milliseconds(rfc3339: text) else {
            throw DecodingError.dataCorruptedError(in: container, debugDescription: "\"\(text)\" is no RFC 3339 time")
        }
        milliseconds = Int64(value)
    }

    /// Writes the text.
    package func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(text)
    }
}

extension Double {
    /// The number with so many decimals: documents say no more than is known.
    func rounded(decimals: Int) -> Double {
        var factor = 1.0
        for _ in 0..<decimals { factor *= 10 }
        return (self * factor).rounded() / factor
    }
}
