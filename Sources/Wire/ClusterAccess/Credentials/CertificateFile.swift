package import Certificates

/// Files of certificates.
package enum CertificateFile {
    /// Largest file that is read, in bytes: dozens of certificates.
    private static let bytesMax = 256 << 10

    /// A file's text.
    package static func text(_ path: String) throws(CertificateProblem) -> String {
        do throws(FileError) { return String(decoding: try Files.read(path, bytesMax: bytesMax), as: UTF8.self) } catch
        {
            throw .unreadable(file: path, reason: error.reason)
        }
    }
}
