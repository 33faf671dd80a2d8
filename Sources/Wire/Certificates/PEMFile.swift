import FoundationEssentials

/// A file of PEM blocks (RFC 7468), read as leniently as OpenSSL reads it: lines of any length and ending, a byte order mark, text
/// between the blocks, and blocks of other kinds beside the wanted ones.
package struct PEMFile {
    private struct Block {
        let label: String
        var lines: [Substring] = []

        /// PKCS #8 has a label of its own for that; the older formats have a header.
        var isEncrypted: Bool {
            label == "ENCRYPTED PRIVATE KEY"
                || lines.contains { $0.hasPrefix("Proc-Type:") && $0.hasSuffix("ENCRYPTED") }
        }
    }

    private let path: String
    private var blocks: [Block] = []

    /// Splits the text into its blocks. `path` names the file in errors.
    package init(_ text: String, path: String) throws(CertificateProblem) {
        self.path = path
        var open: Block?
        for untrimmed in text.split(whereSeparator: \.isNewline) {
            var line = untrimmed.drop { $0.isWhitespace || $0 == "\u{FEFF}" }
            while line.last?.isWhitespace == true { line.removeLast() }
            if let block = open {
                if line == "-----END \(block.label)-----" {
                    blocks.append(block)
                    open = nil
                } else {
                    guard !line.hasPrefix("-----") else { break }
                    open?.lines.append(line)
                }
            } else if let label = Self.label(beginningAt: line) {
                open = Block(label: label)
            }
        }
        if let open { throw problem("its \(open.label) block has no END line of its own: copy the whole file again") }
    }

    /// The certificates, in the order of the file. Throws when there is none.
    package func certificates() throws(CertificateProblem) -> [Certificate] {
        // Its restrictions of trust would be ignored, and skipping it would silently drop an authority.
        guard !blocks.contains(where: { $0.label == "TRUSTED CERTIFICATE" }) else {
            throw problem("it holds a TRUSTED CERTIFICATE: convert it with `openssl x509 -in FILE`")
        }
        var certificates: [Certificate] = []
        for block in blocks where block.label == "CERTIFICATE" {
            let bytes = try decode(block)
            guard let certificate = Certificate(der: bytes) else {
                throw problem(
                    "its certificate number \(certificates.count + 1) is damaged, or its key is not \(PrivateKey.supportedKinds)"
                )
            }
            certificates.append(certificate)
        }
        guard !certificates.isEmpty else { throw missing("certificate", converter: "x509") }
        return certificates
    }

    /// The only private key. Throws when there is none or several, or when it is encrypted or of an unsupported kind.
    package func privateKey() throws(CertificateProblem) -> PrivateKey {
        let keys = blocks.filter { $0.label.hasSuffix("PRIVATE KEY") }
        guard let block = keys.first else { throw missing("private key", converter: "pkey") }
        guard keys.count == 1 else { throw problem("it holds \(keys.count) private keys, expected one") }
        guard !block.isEncrypted else {
            throw problem("the key is encrypted with a passphrase: decrypt it with `openssl pkey -in FILE -out NEW`")
        }
        guard block.label != "OPENSSH PRIVATE KEY" else {
            throw problem("the key is in the format of OpenSSH: convert a copy with `ssh-keygen -p -m PKCS8 -f FILE`")
        }
        guard let key = PrivateKey(der: try decode(block)) else {
            throw problem("the key is damaged, or is not \(PrivateKey.supportedKinds)")
        }
        return key
    }

    /// Labels appear in errors, so only short and printable ones count.
    private static func label(beginningAt line: Substring) -> String? {
        let (prefix, suffix) = ("-----BEGIN ", "-----")
        guard line.hasPrefix(prefix), line.hasSuffix(suffix) else { return nil }
        let label = line.dropFirst(prefix.count).dropLast(suffix.count)
        return label.count <= 64 && label.utf8.allSatisfy { (0x20...0x7E).contains($0) } ? String(label) : nil
    }

    private func decode(_ block: Block) throws(CertificateProblem) -> [UInt8] {
        guard let data = Data(base64Encoded: block.lines.joined(separator: "")), !data.isEmpty else {
            throw problem("its \(block.label) block is not valid base64: copy the file again")
        }
        return Array(data)
    }

    private func missing(_ wanted: String, converter: String) -> CertificateProblem {
        guard let first = blocks.first else {
            return problem(
                "it holds no \(wanted) in PEM format; convert DER with `openssl \(converter) -inform der -in FILE`, "
                    + "and PKCS #12 with `openssl pkcs12 -nodes -in FILE`")
        }
        return problem("it holds no \(wanted): it begins with a block of the kind \(first.label)")
    }

    private func problem(_ reason: String) -> CertificateProblem { .unreadable(file: path, reason: reason) }
}
