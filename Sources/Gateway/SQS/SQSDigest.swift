import COpenSSL

/// A digest of libcrypto. Its algorithm is looked up once, which takes longer than digesting a message.
struct SQSDigest: @unchecked Sendable {
    /// MD5 is only a checksum here, so it is also taken on a host that prefers FIPS algorithms.
    static let md5 = SQSDigest(algorithm: EVP_MD_fetch(nil, "MD5", "-fips"))
    static let sha256 = SQSDigest(algorithm: EVP_MD_fetch(nil, "SHA256", nil))

    /// Immutable, and never freed.
    private let algorithm: OpaquePointer?

    /// The digest in hexadecimal digits.
    func text(of bytes: [UInt8]) throws(SQSError) -> String {
        let text = withUnsafeTemporaryAllocation(of: UInt8.self, capacity: Int(EVP_MAX_MD_SIZE)) { digest -> String? in
            var count: UInt32 = 0
            guard EVP_Digest(bytes, bytes.count, digest.baseAddress, &count, algorithm, nil) == 1 else { return nil }
            return Self.hex(UnsafeRawBufferPointer(start: digest.baseAddress, count: Int(count)))
        }
        guard let text else { throw SQSError(.internalFailure, "the gateway's OpenSSL offers no MD5 or no SHA-256") }
        return text
    }

    /// Two digits for each byte, in one allocation. A set bit of `hyphens` puts a hyphen before the byte of its number.
    static func hex(_ bytes: UnsafeRawBufferPointer, hyphens: UInt64 = 0) -> String {
        String(unsafeUninitializedCapacity: 2 * bytes.count + hyphens.nonzeroBitCount) { text in
            func digit(_ value: UInt8) -> UInt8 { value &+ (value < 10 ? UInt8(ascii: "0") : UInt8(ascii: "a") - 10) }
            var end = 0
            for (index, byte) in bytes.enumerated() {
                text[end] = UInt8(ascii: "-")
                end += Int(hyphens >> index & 1)
                (text[end], text[end + 1]) = (digit(byte >> 4), digit(byte & 15))
                end += 2
            }
            return end
        }
    }
}
