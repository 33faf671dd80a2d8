import COpenSSL
import Glibc
import Wire

/// An X.509 certificate whose key and signature are of supported kinds. Two are equal when their encodings are.
package struct Certificate: Sendable, Equatable {
    /// OpenSSL would also verify signatures that can be forged, such as those with MD5.
    private static let signatureAlgorithms = [
        NID_ecdsa_with_SHA256, NID_ecdsa_with_SHA384, NID_ecdsa_with_SHA512, NID_ED25519, NID_sha1WithRSAEncryption,
        NID_sha256WithRSAEncryption, NID_sha384WithRSAEncryption, NID_sha512WithRSAEncryption,
    ]

    let object: OpenSSLObject
    /// The encoding that TLS sends.
    package let der: [UInt8]
    /// The start of its validity, in milliseconds since 1970.
    package let startMs: Int64
    /// The end of its validity, in milliseconds since 1970.
    package let expiryMs: Int64

    /// Returns nil for a certificate that is damaged, or whose key or signature is of an unsupported kind.
    package init?(der: [UInt8]) {
        guard let object = try? OpenSSLObject(der: der, decode: { d2i_X509(nil, $0, $1) }, free: X509_free) else {
            return nil
        }
        var (start, end) = (tm(), tm())
        let isUsable = object.withPointer {
            X509_get0_pubkey($0).map(PrivateKey.isSupported) == true
                && Self.signatureAlgorithms.contains(X509_get_signature_nid($0))
                && ASN1_TIME_to_tm(X509_get0_notBefore($0), &start) == 1
                && ASN1_TIME_to_tm(X509_get0_notAfter($0), &end) == 1
        }
        guard isUsable else { return nil }
        self.object = object
        self.der = der
        startMs = Int64(timegm(&start)) * 1_000
        expiryMs = Int64(timegm(&end)) * 1_000
    }

    /// Reads one or more certificates from PEM text, as `ca.crt` and `stormo.crt` hold them. `file` names them in errors.
    package static func read(_ text: String, file: String) throws(CertificateProblem) -> [Certificate] {
        try PEMFile(text, path: file).certificates()
    }

    /// Compares the encodings.
    package static func == (a: Certificate, b: Certificate) -> Bool { a.der == b.der }

    /// The text that ``read(_:file:)`` reads.
    package var pem: String { get throws { try object.text(PEM_write_bio_X509) } }

    /// The holder's common name, or its whole distinguished name if it has none.
    package var name: String { commonName { X509_get_subject_name($0) } }

    /// The same for its issuer.
    package var issuerName: String { commonName { X509_get_issuer_name($0) } }

    private func commonName(_ part: (OpaquePointer) -> OpaquePointer?) -> String {
        let common = object.withPointer { certificate -> String? in
            let index = X509_NAME_get_index_by_NID(part(certificate), NID_commonName, -1)
            guard let entry = X509_NAME_get_entry(part(certificate), index) else { return nil }
            var text: UnsafeMutablePointer<UInt8>?
            let count = ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(entry))
            defer { CRYPTO_free(text, nil, 0) }
            return count < 0
                ? nil : String(decoding: UnsafeBufferPointer(start: text, count: Int(count)), as: UTF8.self)
        }
        let format = UInt(XN_FLAG_SEP_COMMA_PLUS | XN_FLAG_DN_REV | ASN1_STRFLGS_UTF8_CONVERT | ASN1_STRFLGS_ESC_CTRL)
        return common ?? (try? object.text { X509_NAME_print_ex($0, part($1), 0, format) }) ?? ""
    }

    /// The host names and IP addresses among its subject alternative names.
    package var hosts: [String] {
        let decoded = object.withPointer { OpaquePointer(X509_get_ext_d2i($0, NID_subject_alt_name, nil, nil)) }
        guard let names = decoded else { return [] }
        defer { GENERAL_NAMES_free(names) }
        return (0..<OPENSSL_sk_num(names)).compactMap { index in
            var kind: Int32 = 0
            let value = GENERAL_NAME_get0_value(.init(OpaquePointer(OPENSSL_sk_value(names, index))), &kind)
            guard kind == GEN_DNS || kind == GEN_IPADD, let value = OpaquePointer(value) else { return nil }
            let count = Int(ASN1_STRING_length(.init(value)))
            let bytes = Array(UnsafeBufferPointer(start: ASN1_STRING_get0_data(.init(value)), count: count))
            return kind == GEN_DNS ? String(decoding: bytes, as: UTF8.self) : IPAddress.text(bytes)
        }
    }

    /// Whether it names a host or IP address (RFC 6125). The common name counts only without alternative names.
    func isValid(forHost host: String) -> Bool {
        object.withPointer { certificate in
            if let address = IPAddress.bytes(host) { return X509_check_ip(certificate, address, address.count, 0) == 1 }
            // To OpenSSL a leading dot means any subdomain.
            guard !host.hasPrefix(".") else { return false }
            let name = host.hasSuffix(".") ? String(host.dropLast()) : host
            let hasAlternatives = X509_get_ext_by_NID(certificate, NID_subject_alt_name, -1) >= 0
            let flags = hasAlternatives ? UInt32(X509_CHECK_FLAG_NEVER_CHECK_SUBJECT) : 0
            return X509_check_host(certificate, name, name.utf8.count, flags, nil) == 1
        }
    }

    /// Whether its extended key usage, if it has one, lets its holder listen, as nodes do.
    var isForServers: Bool {
        object.withPointer(X509_get_extended_key_usage) & UInt32(XKU_SSL_SERVER | XKU_ANYEKU) != 0
    }

    /// What its holder may be in the cluster.
    package var role: CertificateRole {
        let isObserver = object.withPointer { certificate in
            X509_get_ext(certificate, X509_get_ext_by_NID(certificate, NID_netscape_comment, -1))
                .map { X509_EXTENSION_get_critical($0) == 1 } ?? false
        }
        return isObserver ? .observer : isForServers ? .host : .client
    }

    /// Its serial number in lower-case hexadecimal, with two digits for each byte.
    package var serialNumber: String {
        object.withPointer { certificate in
            let number = X509_get0_serialNumber(certificate)
            let count = Int(ASN1_STRING_length(number))
            return Hex.text(Array(UnsafeBufferPointer(start: ASN1_STRING_get0_data(number), count: count)))
        }
    }

    /// Whether `key` is the private key of this certificate.
    package func matches(_ key: PrivateKey) -> Bool {
        object.withPointer { certificate in key.object.withPointer { X509_check_private_key(certificate, $0) == 1 } }
    }

    /// Whether its issuer has the name of `authority`. No signature is checked.
    package func namesAsIssuer(_ authority: Certificate) -> Bool {
        object.withPointer { own in
            authority.object.withPointer { X509_NAME_cmp(X509_get_issuer_name(own), X509_get_subject_name($0)) == 0 }
        }
    }

    /// The day and minute of its expiry, in UTC.
    package var expiryText: String { Self.text(ms: expiryMs) }

    /// Why it is not valid at `nowMs`; nil when it is.
    package func invalidity(atMs nowMs: Int64) -> String? {
        if nowMs > expiryMs { return "expired on \(expiryText)" }
        return nowMs < startMs ? "is valid only from \(Self.text(ms: startMs)) on" : nil
    }

    private static func text(ms: Int64) -> String {
        let text = Timestamp.rfc3339(milliseconds: UInt64(clamping: ms))
        return "\(text.prefix(10)) \(text.dropFirst(11).prefix(5)) UTC"
    }
}
