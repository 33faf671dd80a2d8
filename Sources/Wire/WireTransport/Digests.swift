import COpenSSL

/// SHA-256 and codes made with it, by the system's OpenSSL.
package enum Digests {
    /// How long both are, in bytes.
    package static let byteCount = Int(SHA256_DIGEST_LENGTH)

    /// SHA-256 (FIPS 180-4) of bytes.
    package static func sha256(_ bytes: [UInt8]) -> [UInt8] {
        made { SHA256(bytes, bytes.count, $0) }
    }

    /// HMAC-SHA-256 (RFC 2104) of bytes.
    package static func hmacSHA256(_ bytes: [UInt8], key: [UInt8]) -> [UInt8] {
        made { HMAC(EVP_sha256(), key, Int32(key.count), bytes, bytes.count, $0, nil) }
    }

    private static func made(_ make: (UnsafeMutablePointer<UInt8>?) -> UnsafeMutablePointer<UInt8>?) -> [UInt8] {
        [UInt8](unsafeUninitializedCapacity: byteCount) { buffer, count in
            // Only without memory, which ends Swift's own allocations too; a secret must never be compared with nothing.
            guard make(buffer.baseAddress) != nil else { fatalError("OpenSSL makes no SHA-256: out of memory?") }
            count = byteCount
        }
    }
}

/// Comparison of secrets in a time that does not reveal where they differ.
package enum ConstantTime {
    /// Whether two byte strings are equal.
    package static func areEqual(_ a: [UInt8], _ b: [UInt8]) -> Bool {
        // Digests have one length, so the length of the secret does not show either.
        CRYPTO_memcmp(Digests.sha256(a), Digests.sha256(b), Digests.byteCount) == 0
    }

    /// Whether two texts are equal.
    package static func areEqual(_ a: String, _ b: String) -> Bool { areEqual(Array(a.utf8), Array(b.utf8)) }
}
