import Glibc
import HTTPTypes
import NIOCore

/// A request that the parser has read, kept to recognise later ones that differ only in their target and body. A client that keeps its
/// connection sends the same headers each time, and parsing them takes longer than answering.
struct RepeatedRequest {
    /// Longer heads go to the parser. This bounds what a connection keeps, and is below the parser's own limits.
    private static let headBytesMax = 4 << 10

    private let headers: RequestHeaders
    /// The method and the space after it.
    private let start: [UInt8]
    /// All between the path and the body: the version and the headers.
    private let rest: [UInt8]
    private let bodyBytes: Int

    /// Nil unless `bytes` hold exactly the request with this head, in HTTP/1.1 and with a declared length.
    init?(_ head: RequestHead, in bytes: ByteBuffer) {
        guard let bodyBytes = head.headers.bodyBytes else { return nil }
        let path = Array(head.target.utf8)
        start = Array("\(head.headers.method.rawValue) ".utf8)
        let headBytes = bytes.readableBytes - bodyBytes
        guard headBytes > start.count + path.count, headBytes <= Self.headBytesMax else { return nil }
        let text = bytes.readableBytesView.prefix(headBytes)
        guard text.starts(with: start + path) else { return nil }
        rest = Array(text.dropFirst(start.count + path.count))
        guard rest.starts(with: " HTTP/1.1\r\n".utf8), Self.headEnd(in: rest) == rest.count else { return nil }
        headers = head.headers
        self.bodyBytes = bodyBytes
    }

    /// Where the first empty line ends; nil without one, or when a line ends in any other way than with CR and LF.
    private static func headEnd(in bytes: [UInt8]) -> Int? {
        let (cr, lf) = (UInt8(ascii: "\r"), UInt8(ascii: "\n"))
        for index in bytes.indices where bytes[index] == lf {
            guard index > 0, bytes[index - 1] == cr else { return nil }
            if index > 2, bytes[index - 2] == lf { return index + 1 }
        }
        return nil
    }

    /// The request in `bytes`, and its body, when they hold one that differs from this in its path and body only; nil for all else,
    /// which is for the parser.
    func next(in bytes: ByteBuffer) -> (head: RequestHead, body: ByteBuffer?)? {
        let pathBytes = bytes.readableBytes - start.count - rest.count - bodyBytes
        guard pathBytes > 0, pathBytes <= Self.headBytesMax else { return nil }
        let path: String? = bytes.withUnsafeReadableBytes { bytes in
            guard let first = bytes.baseAddress, memcmp(first, start, start.count) == 0,
                memcmp(first + start.count + pathBytes, rest, rest.count) == 0
            else { return nil }
            let path = UnsafeRawBufferPointer(start: first + start.count, count: pathBytes)
            guard path[0] == UInt8(ascii: "/"), path.allSatisfy(Self.isPlain) else { return nil }
            return String(decoding: path, as: UTF8.self)
        }
        guard let path else { return nil }
        let body = bodyBytes == 0 ? nil : bytes.getSlice(at: bytes.writerIndex - bodyBytes, length: bodyBytes)
        return (RequestHead(target: path, headers: headers), body)
    }

    /// What paths and queries are made of. A byte that could mean more is left to the parser.
    private static func isPlain(_ byte: UInt8) -> Bool {
        switch byte {
        case 0x30...0x39, 0x41...0x5A, 0x61...0x7A: true
        case UInt8(ascii: "/"), UInt8(ascii: "-"), UInt8(ascii: "."), UInt8(ascii: "_"), UInt8(ascii: "~"),
            UInt8(ascii: "%"), UInt8(ascii: ":"), UInt8(ascii: "?"), UInt8(ascii: "="), UInt8(ascii: "&"),
            UInt8(ascii: "+"), UInt8(ascii: ","):
            true
        default: false
        }
    }
}
