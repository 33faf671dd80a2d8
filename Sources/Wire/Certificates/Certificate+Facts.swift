package import FoundationEssentials
import SwiftASN1
import Wire
package import X509

extension Certificate {
    /// What `ca.crt` and `stormo.crt` hold: one or more certificates as PEM text. `file` names them in errors.
    package static func read(_ text: String, file: String) throws(CertificateProblem) -> [Certificate] {
        try PEMFile(text, path: file).certificates()
    }

    /// The text that ``read(_:file:)`` reads.
    package var pem: String { get throws { try serializeAsPEM().pemString + "\n" } }

    /// Whom it names.
    package var name: String { Self.commonName(subject) }

    /// Who has issued it.
    package var issuerName: String { Self.commonName(issuer) }

    private static func commonName(_ name: DistinguishedName) -> String {
        for relative in name {
            for attribute in relative where attribute.type == .RDNAttributeType.commonName {
                if let text = String(attribute.value) { return text }
            }
        }
        return "\(name)"
    }

    /// The host names and IP addresses that it holds for.
    package var hosts: [String] {
        guard let names = try? extensions.subjectAlternativeNames else { return [] }
        return names.compactMap { name in
            switch name {
            case .dnsName(let text): text
            case .ipAddress(let bytes): IPAddress.text(Array(bytes.bytes))
            default: nil
            }
        }
    }

    /// Whether it lets its holder listen, as nodes do.
    package var isForServers: Bool {
        guard let usages = try? extensions.extendedKeyUsage else { return true }
        return usages.contains(.serverAuth) || usages.contains(.any)
    }

    /// When its time ends, in milliseconds since 1970.
    package var expiryMs: Int64 { Int64(notValidAfter.timeIntervalSince1970 * 1_000) }

    /// What is wrong with the time at `nowMs`; nil when it is valid then.
    package func invalidity(atMs nowMs: Int64) -> String? {
        let now = Date(timeIntervalSince1970: Double(nowMs) / 1_000)
        if now > notValidAfter { return "expired on \(Self.text(notValidAfter))" }
        return now < notValidBefore ? "is valid only from \(Self.text(notValidBefore)) on" : nil
    }

    /// Day and minute in UTC.
    package static func text(_ date: Date) -> String {
        let text = Timestamp.rfc3339(milliseconds: UInt64(max(0, date.timeIntervalSince1970) * 1_000))
        return "\(text.prefix(10)) \(text.dropFirst(11).prefix(5)) UTC"
    }
}
