/// What a certificate lets its holder be.
package enum CertificateRole: String, Sendable, Hashable {
    /// It may listen, and so be a node. It also has a client's rights.
    case host
    /// It may send every request of a client.
    case client
    /// It may ask for the cluster's state, but for no key, record or credential. A critical extension marks it, so releases that
    /// would not enforce this refuse the certificate.
    case observer
}
