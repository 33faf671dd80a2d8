import HTTPTypes
import JSON

/// The body of a request to a route that takes JSON.
enum JSONBody {
    /// The 415 for a body that cannot be JSON by its headers; nil if it can.
    static func problem(with headers: HTTPFields) -> Problem? {
        if let problem = encodingProblem(with: headers) { return problem }
        guard !isJSON(headers.value(of: .contentType)) else { return nil }
        return Problem(
            .unsupportedMediaType, "unsupported_media_type", "The body is not declared as JSON",
            "send it with Content-Type: application/json")
    }

    /// The 415 for a compressed body; nil for any other.
    static func encodingProblem(with headers: HTTPFields) -> Problem? {
        guard let encoding = headers.value(of: .contentEncoding)?.lowercased(), !["", "identity"].contains(encoding)
        else {
            return nil
        }
        return Problem(
            .unsupportedMediaType, "unsupported_encoding", "The body is encoded",
            "found Content-Encoding \(encoding.prefix(64)): send the body as it is, without compression",
            headers: [.acceptEncoding: "identity"])
    }

    /// Parses a complete body; throws 400 for one that is not JSON.
    static func parse(
        _ body: [UInt8], takingNonFinite: Bool = false
    ) throws(Problem) -> (bytes: [UInt8], value: JSONValue) {
        let bytes = withoutMark(body)
        do {
            return (bytes, try JSONValue(parsing: bytes, takingNonFinite: takingNonFinite))
        } catch { throw problem(error, in: bytes) }
    }

    /// Counts the values of a body without building any; throws 400 for one that is not JSON.
    static func countValues(_ body: [UInt8], takingNonFinite: Bool) throws(Problem) -> Int {
        do { return try JSONCheck.countValues(withoutMark(body), takingNonFinite: takingNonFinite) } catch {
            throw problem(error, in: body)
        }
    }

    private static func problem(_ error: JSONError, in bytes: [UInt8]) -> Problem {
        let isUTF16 = bytes.starts(with: [0xFF, 0xFE]) || bytes.starts(with: [0xFE, 0xFF])
        return .malformed(isUTF16 ? "the text is UTF-16: send it as UTF-8" : error.description)
    }

    /// The body without a byte order mark, which some editors and shells put before UTF-8.
    private static func withoutMark(_ bytes: [UInt8]) -> [UInt8] {
        bytes.starts(with: [0xEF, 0xBB, 0xBF]) ? Array(bytes.dropFirst(3)) : bytes
    }

    /// Whether a `Content-Type` is JSON in UTF-8.
    static func isJSON(_ header: String?) -> Bool {
        guard let header else { return false }
        if header == "application/json" { return true }
        let parts = header.split(separator: ";").map(\.trimmingSpaces)
        guard let type = parts.first?.lowercased() else { return false }
        guard type == "application/json" || (type.hasPrefix("application/") && type.hasSuffix("+json")) else {
            return false
        }
        return parts.dropFirst().allSatisfy { parameter in
            let text = parameter.lowercased()
            return !text.hasPrefix("charset=")
                || ["utf-8", "utf8"].contains(text.dropFirst("charset=".count).filter { $0 != "\"" })
        }
    }
}
