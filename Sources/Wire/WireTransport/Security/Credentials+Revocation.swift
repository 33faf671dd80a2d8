package import Certificates
package import Wire

extension CertificateList {
    /// Where the cluster keeps its revoked certificates.
    package static let revokedKey = SystemKeys.gateway.key("revoked-certificates")
    /// The name under which a node reports its own serial number among its settings.
    package static let serialSetting = "certificate-serial"
}
