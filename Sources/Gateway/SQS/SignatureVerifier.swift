import COpenSSL
import HTTPTypes
import Synchronization
import WireTransport

/// Checks signatures, and caches the keys that a secret gives for a day and a region.
final class SignatureVerifier: Sendable {
    /// By secret. Only a correct signature adds an entry.
    private let keys = Mutex<[String: (scope: [UInt8], key: [UInt8])]>([:])

    /// Throws unless the holder of `secret` has signed exactly this request.
    func verify(_ signature: SignatureV4, of call: Call, secret: String) throws(SQSError) {
        let headers = call.head.headers
        let request = signature.canonicalRequest(
            path: call.record.path, query: call.record.query,
            headers: headers.fields.map { ($0.name.canonicalName, $0.value) } + [("host", headers.host)],
            bodyDigest: try SQSDigest.sha256.text(of: call.body))
        let text = signature.stringToSign(
            date: headers.fields[.amzDate] ?? "", requestDigest: try SQSDigest.sha256.text(of: request))
        let cached = keys.withLock { $0[secret] }.flatMap { $0.scope == signature.scope ? $0.key : nil }
        let key = cached ?? Self.deriveKey(secret: secret, scope: signature.scope)
        let expected = Digests.hmacSHA256(text, key: key).withUnsafeBytes { SQSDigest.hex($0) }
        guard signature.signature.count == expected.utf8.count,
            CRYPTO_memcmp(signature.signature, expected, signature.signature.count) == 0
        else {
            throw SQSError(
                .signatureDoesNotMatch,
                "the signature is wrong: check the secret access key, and that no proxy changes the Host header")
        }
        guard cached == nil else { return }
        keys.withLock { keys in
            if keys.count >= SQSLimits.cacheEntriesMax { keys.removeAll() }
            keys[secret] = (signature.scope, key)
        }
    }

    private static func deriveKey(secret: String, scope: [UInt8]) -> [UInt8] {
        scope.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
            .reduce(Array("AWS4\(secret)".utf8)) { Digests.hmacSHA256(Array($1), key: $0) }
    }
}
