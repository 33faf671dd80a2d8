import CommandKit
import Glibc

/// A file that is read piece by piece, however long it is. Closed with the last reference.
final class FileInput {
    /// What is read at once, in bytes.
    private static let chunkBytes = 1 << 20

    private let path: String
    private let descriptor: Int32
    private var buffer = [UInt8](repeating: 0, count: chunkBytes)

    /// Opens a file that must exist.
    init(_ path: String) throws(FileError) {
        self.path = path
        descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw .system(path) }
    }

    deinit { if descriptor >= 0 { close(descriptor) } }

    /// The next piece; empty at the end.
    func next() throws(FileError) -> [UInt8] {
        do throws(SystemError) {
            let count = try Descriptor.readSome(descriptor, into: &buffer)
            return Array(buffer[..<count])
        } catch { throw FileError(path: path, reason: "\(error)") }
    }
}
