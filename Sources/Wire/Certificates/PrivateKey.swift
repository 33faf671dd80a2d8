import COpenSSL

/// The private key of a certificate.
package struct PrivateKey: Sendable {
    /// The kinds of keys that `isSupported` accepts, for error messages.
    static let supportedKinds = "RSA of 2048 bits or more, Ed25519, or EC on the named curve P-256, P-384 or P-521"

    let object: OpenSSLObject

    /// Generates a key on the curve P-256.
    init() throws(OpenSSLError) {
        let generator = try OpenSSLObject(EVP_PKEY_CTX_new_from_name(nil, "EC", nil), free: EVP_PKEY_CTX_free)
        var key: OpaquePointer?
        try generator.withPointer { generator throws(OpenSSLError) in
            try check(EVP_PKEY_keygen_init(generator))
            try check(EVP_PKEY_CTX_set_group_name(generator, "P-256"))
            try check(EVP_PKEY_generate(generator, &key))
        }
        object = try OpenSSLObject(key, free: EVP_PKEY_free)
    }

    /// Decodes PKCS #8, PKCS #1 or SEC 1. Returns nil for a key that is damaged or of an unsupported kind.
    init?(der: [UInt8]) {
        let decoded = try? OpenSSLObject(der: der, decode: { d2i_AutoPrivateKey(nil, $0, $1) }, free: EVP_PKEY_free)
        guard let decoded, decoded.withPointer({ Self.isSupported($0) && Self.isConsistent($0) }) else { return nil }
        object = decoded
    }

    /// The key as unencrypted PKCS #8 in PEM text.
    package var pem: String {
        get throws { try object.text { PEM_write_bio_PKCS8PrivateKey($0, $1, nil, nil, 0, nil, nil) } }
    }

    /// Whether a public or private `EVP_PKEY` is one of `supportedKinds`.
    static func isSupported(_ key: OpaquePointer) -> Bool {
        func parameter(_ name: String) -> String {
            var (text, count) = ([CChar](repeating: 0, count: 64), 0)
            guard EVP_PKEY_get_utf8_string_param(key, name, &text, text.count, &count) == 1 else { return "" }
            return String(validating: text.prefix(count), as: UTF8.self) ?? ""
        }
        return switch EVP_PKEY_get_base_id(key) {
        case EVP_PKEY_RSA: EVP_PKEY_get_bits(key) >= 2_048
        case EVP_PKEY_ED25519: true
        case EVP_PKEY_EC:
            parameter("encoding") == "named_curve"
                && ["prime256v1", "secp384r1", "secp521r1"].contains(parameter("group"))
        default: false
        }
    }

    /// An EC key file repeats the public key, so a damaged private part would still seem to match its certificate. RSA is
    /// left to the TLS library, because OpenSSL's check tests primes, which is too slow for every reload.
    private static func isConsistent(_ key: OpaquePointer) -> Bool {
        guard EVP_PKEY_get_base_id(key) == EVP_PKEY_EC else { return true }
        let checker = try? OpenSSLObject(EVP_PKEY_CTX_new(key, nil), free: EVP_PKEY_CTX_free)
        return checker?.withPointer(EVP_PKEY_pairwise_check) == 1
    }
}
