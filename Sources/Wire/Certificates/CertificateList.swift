/// Certificates by serial number, in the order of their addition: those that an authority has issued, or that a cluster has revoked.
///
/// Its text has a line `SERIAL EXPIRY NAME` for each. A line of another form is skipped, so one damaged line hides no other.
package struct CertificateList: Sendable, Hashable {
    /// One certificate.
    package struct Entry: Sendable, Hashable {
        /// See ``Certificate/serialNumber``.
        package let serialNumber: String
        /// In milliseconds since 1970; `Int64.max` if it is unknown.
        package let expiryMs: Int64
        package let name: String

        /// Cuts the name to one short line.
        package init(serialNumber: String, expiryMs: Int64 = .max, name: String = "") {
            self.serialNumber = serialNumber
            self.expiryMs = expiryMs
            self.name = String(String.UnicodeScalarView(name.unicodeScalars.filter { $0.value >= 0x20 }.prefix(64)))
        }

        /// Describes a certificate.
        package init(_ certificate: Certificate) {
            self.init(serialNumber: certificate.serialNumber, expiryMs: certificate.expiryMs, name: certificate.name)
        }
    }

    /// The most revoked certificates. With the longest names they still fit into one value.
    package static let revokedMax = 3_000

    package private(set) var entries: [Entry] = []

    /// Reads what ``bytes`` returned.
    package init(_ bytes: [UInt8] = []) {
        add(
            bytes.split(separator: UInt8(ascii: "\n")).compactMap { line in
                let parts = line.split(separator: UInt8(ascii: " "), maxSplits: 2, omittingEmptySubsequences: false)
                    .map { String(decoding: $0, as: UTF8.self) }
                guard parts.count == 3, let serial = Self.serialNumber(parts[0]), let expiryMs = Int64(parts[1]) else {
                    return nil
                }
                return Entry(serialNumber: serial, expiryMs: expiryMs, name: parts[2])
            })
    }

    package var bytes: [UInt8] { entries.flatMap { "\($0.serialNumber) \($0.expiryMs) \($0.name)\n".utf8 } }

    /// Appends the entries whose serial numbers are new, and returns them.
    @discardableResult
    package mutating func add(_ others: [Entry]) -> [Entry] {
        var known = Set(entries.map(\.serialNumber))
        let added = others.filter { known.insert($0.serialNumber).inserted }
        entries += added
        return added
    }

    /// Drops the certificates that expired over a month ago. The margin covers hosts whose clocks are wrong.
    package mutating func removeExpired(nowMs: Int64) { entries.removeAll { $0.expiryMs < nowMs - 30 * 86_400_000 } }

    /// Normalises a serial number as OpenSSL and browsers print it; nil for any other text.
    package static func serialNumber(_ text: String) -> String? {
        let digits = text.lowercased().filter { $0 != ":" }
        guard (1...64).contains(digits.utf8.count), digits.allSatisfy({ $0.isASCII && $0.isHexDigit }) else {
            return nil
        }
        return digits.count.isMultiple(of: 2) ? digits : "0" + digits
    }
}
