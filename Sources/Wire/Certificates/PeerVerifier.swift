import COpenSSL

/// Verifies the certificates of peers against the cluster's authorities (RFC 5280), and those of listeners also against the
/// host that was connected to.
package struct PeerVerifier: Sendable {
    /// The trusted issuers. While one authority replaces another, there are two.
    package let authorities: [Certificate]

    package init(authorities: [Certificate]) { self.authorities = authorities }

    /// Why a peer is not accepted, as what follows "its certificate"; nil when it is. `host` is the name or IP address that was
    /// connected to, nil for a peer that has connected. It is asynchronous so that no event loop checks a stranger's signatures.
    package func refusal(of chain: [Certificate], host: String?, atMs nowMs: Int64) async -> String? {
        guard let leaf = chain.first else { return "is missing" }
        if let invalidity = leaf.invalidity(atMs: nowMs) { return invalidity }
        // One at a time: of several authorities with the same name, OpenSSL would try only one.
        guard authorities.contains(where: { (try? Self.verify(chain, by: $0, atMs: nowMs)) != nil }) else {
            let issuers = authorities.filter((chain.last ?? leaf).namesAsIssuer)
            if let invalidity = issuers.lazy.compactMap({ $0.invalidity(atMs: nowMs) }).first {
                return "was issued by an authority that \(invalidity): replace it with `stormo cert renew --authority`"
            }
            return "was not issued by this cluster's authority, but by another '\(leaf.issuerName)'"
        }
        guard let host else { return nil }
        guard leaf.isForServers else { return "is that of a client" }
        return leaf.isValid(forHost: host) ? nil : "is for \(leaf.hosts.joined(separator: ", ")), and not for \(host)"
    }

    /// Throws unless a valid path leads from the first certificate, through any of the others, to `authority`.
    private static func verify(_ chain: [Certificate], by authority: Certificate, atMs nowMs: Int64) throws {
        // 1: its basic constraints say so. 3: a self-signed certificate of version 1, which has no extensions.
        guard [1, 3].contains(authority.object.withPointer(X509_check_ca)) else { throw OpenSSLError() }
        do { try verify(chain, anchor: authority.object, atMs: nowMs) } catch {
            // Version 0.1.0 named the issuer's key by its SHA-1, even if an imported authority has another key identifier.
            // OpenSSL requires the two to match unless the anchor has none. The signature is checked either way.
            guard chain[0].namesAsIssuer(authority) else { throw error }
            let anchor = try OpenSSLObject(authority.object.withPointer(X509_dup), free: X509_free)
            anchor.withPointer {
                X509_EXTENSION_free(X509_delete_ext($0, X509_get_ext_by_NID($0, NID_subject_key_identifier, -1)))
            }
            try verify(chain, anchor: anchor, atMs: nowMs)
        }
    }

    private static func verify(_ chain: [Certificate], anchor: OpenSSLObject, atMs nowMs: Int64) throws {
        let (store, offered, context) = (X509_STORE_new(), OPENSSL_sk_new_null(), X509_STORE_CTX_new())
        defer {
            X509_STORE_CTX_free(context)
            OPENSSL_sk_free(offered)
            X509_STORE_free(store)
            // The stack only borrows the certificates.
            withExtendedLifetime(chain) {}
        }
        guard store != nil, offered != nil, context != nil else { throw OpenSSLError() }
        try check(anchor.withPointer { X509_STORE_add_cert(store, $0) })
        for certificate in chain.dropFirst() {
            try check(certificate.object.withPointer { OPENSSL_sk_push(offered, UnsafeRawPointer($0)) })
        }
        try check(chain[0].object.withPointer { X509_STORE_CTX_init(context, store, $0, offered) })
        // A partial chain ends at an authority that is not a root.
        X509_STORE_CTX_set_flags(context, UInt(X509_V_FLAG_PARTIAL_CHAIN | X509_V_FLAG_POLICY_CHECK))
        // OpenSSL does not know the critical extension that marks an observer.
        if chain[0].role == .observer { X509_STORE_CTX_set_flags(context, UInt(X509_V_FLAG_IGNORE_CRITICAL)) }
        X509_STORE_CTX_set_time(context, 0, time_t(nowMs / 1_000))
        try check(X509_verify_cert(context))
    }
}
