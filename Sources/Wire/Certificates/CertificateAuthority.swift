import COpenSSL

/// A cluster's own certificate authority: it issues the certificates by which nodes, gateways, agents and commands know each
/// other.
package struct CertificateAuthority: Sendable {
    /// A certificate with its key.
    package struct Issued: Sendable {
        package let certificate: Certificate
        package let key: PrivateKey

        package init(certificate: Certificate, key: PrivateKey) {
            self.certificate = certificate
            self.key = key
        }

        /// The key as PEM text.
        package var keyPEM: String { get throws { try key.pem } }
    }

    /// What is known of a certificate's holder.
    package struct Holder: Sendable, Hashable {
        /// Its name, shown to people.
        package let name: String
        /// Host names and IP addresses under which others connect to it; empty for who only connects.
        package let hosts: [String]
        /// See ``CertificateRole/observer``.
        package let isObserver: Bool

        /// Throws `badName` for a host that no certificate can hold.
        package init(name: String, hosts: [String], isObserver: Bool = false) throws(CertificateProblem) {
            for host in hosts where IPAddress.bytes(host) == nil && !Self.isHostName(host) { throw .badName(host) }
            self.name = name
            self.hosts = hosts
            self.isObserver = isObserver
        }

        private static func isHostName(_ text: String) -> Bool {
            !text.isEmpty && text.utf8.count <= 253
                && text.split(separator: ".", omittingEmptySubsequences: false).allSatisfy { part in
                    !part.isEmpty && part.utf8.count <= 63 && !part.hasPrefix("-") && !part.hasSuffix("-")
                        && part.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "-" || $0 == "_") }
                }
        }
    }

    /// Its own certificate, signed by itself, and the key that signs all others.
    package let own: Issued

    /// Clocks of hosts may differ: a certificate is valid from this long before it was made, in seconds.
    private static let backdatedSeconds: Int64 = 3_600

    /// An authority whose certificate and key are at hand.
    package init(_ own: Issued) { self.own = own }

    /// Creates an authority with a new key.
    package init(name: String, days: Int, nowMs: Int64) throws {
        own = try Self.sign(
            name: name, by: nil, days: days, nowMs: nowMs,
            extensions: [
                (NID_basic_constraints, "critical,CA:TRUE,pathlen:0"), (NID_key_usage, "critical,keyCertSign,cRLSign"),
                (NID_subject_key_identifier, "hash"),
            ])
    }

    /// Issues a certificate with a new key. It does not outlive the authority: nobody would accept it then.
    package func issue(to holder: Holder, days: Int, nowMs: Int64) throws -> Issued {
        var extensions = [(NID_basic_constraints, "critical,CA:FALSE"), (NID_key_usage, "critical,digitalSignature")]
        // While one authority replaces another, both have the same name.
        if own.certificate.object.withPointer({ X509_get0_subject_key_id($0) != nil }) {
            extensions.append((NID_authority_key_identifier, "keyid:always"))
        }
        // `Holder` admits no character that has a meaning in this list.
        let names = holder.hosts.map { IPAddress.bytes($0) == nil ? "DNS:\($0)" : "IP:\($0)" }
        extensions.append((NID_ext_key_usage, names.isEmpty ? "clientAuth" : "serverAuth,clientAuth"))
        if !names.isEmpty { extensions.append((NID_subject_alt_name, names.joined(separator: ","))) }
        if holder.isObserver { extensions.append((NID_netscape_comment, "critical,Stormo observer")) }
        return try Self.sign(name: holder.name, by: own, days: days, nowMs: nowMs, extensions: extensions)
    }

    /// Makes a key and its certificate, self-signed if `issuer` is nil. Extensions are in the syntax of x509v3_config(5).
    private static func sign(
        name: String, by issuer: Issued?, days: Int, nowMs: Int64, extensions: [(Int32, String)]
    ) throws -> Issued {
        let key = try PrivateKey()
        let draft = try OpenSSLObject(X509_new(), free: X509_free)
        let signer = issuer?.certificate.object ?? draft
        let end = min(nowMs / 1_000 + Int64(days) * 86_400, (issuer?.certificate.expiryMs ?? .max) / 1_000)
        let der = try draft.withPointer { draft in
            try check(X509_set_version(draft, Int(X509_VERSION_3)))
            try setRandomSerialNumber(of: draft)
            try setSubject(of: draft, commonName: name)
            try check(key.object.withPointer { X509_set_pubkey(draft, $0) })
            guard ASN1_TIME_set(X509_getm_notBefore(draft), time_t(nowMs / 1_000 - backdatedSeconds)) != nil,
                ASN1_TIME_set(X509_getm_notAfter(draft), time_t(end)) != nil
            else { throw OpenSSLError() }
            try signer.withPointer { try complete(draft, issuer: $0, extensions: extensions) }
            try check((issuer?.key ?? key).object.withPointer { X509_sign(draft, $0, EVP_sha256()) })
            var bytes: UnsafeMutablePointer<UInt8>?
            let count = i2d_X509(draft, &bytes)
            defer { CRYPTO_free(bytes, nil, 0) }
            try check(count)
            return Array(UnsafeBufferPointer(start: bytes, count: Int(count)))
        }
        guard let certificate = Certificate(der: der) else { throw OpenSSLError() }
        return Issued(certificate: certificate, key: key)
    }

    /// RFC 5280 allows positive numbers of up to 20 bytes.
    private static func setRandomSerialNumber(of draft: OpaquePointer) throws {
        try OpenSSLObject(BN_new(), free: BN_free).withPointer { number in
            try check(BN_rand(number, 159, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY))
            guard BN_to_ASN1_INTEGER(number, X509_get_serialNumber(draft)) != nil else { throw OpenSSLError() }
        }
    }

    private static func setSubject(of draft: OpaquePointer, commonName: String) throws {
        try OpenSSLObject(X509_NAME_new(), free: X509_NAME_free).withPointer { name in
            // With the string type given, OpenSSL does not limit the name to 64 characters.
            try check(X509_NAME_add_entry_by_NID(name, NID_commonName, V_ASN1_UTF8STRING, commonName, -1, -1, 0))
            try check(X509_set_subject_name(draft, name))
        }
    }

    /// Sets the parts that depend on the issuer's certificate.
    private static func complete(_ draft: OpaquePointer, issuer: OpaquePointer, extensions: [(Int32, String)]) throws {
        try check(X509_set_issuer_name(draft, X509_get_subject_name(issuer)))
        var context = X509V3_CTX()
        X509V3_set_ctx(&context, issuer, draft, nil, nil, 0)
        for (kind, value) in extensions {
            let made = try OpenSSLObject(X509V3_EXT_nconf_nid(nil, &context, kind, value), free: X509_EXTENSION_free)
            try check(made.withPointer { X509_add_ext(draft, $0, -1) })
        }
    }
}
