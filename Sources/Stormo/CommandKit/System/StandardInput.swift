import Glibc

/// What comes in by standard input. It is read from where it is: what a shell has read of a file before is not read again.
package struct StandardInput: Sendable {
    /// What is read at once, in bytes.
    private static let chunkBytes = 65_536

    private let descriptor: Int32

    /// The input of this process; tests give another descriptor.
    package init(descriptor: Int32 = STDIN_FILENO) { self.descriptor = descriptor }

    /// What has come in, waiting for at least one byte; empty at the end.
    package func next() throws(FileError) -> [UInt8] {
        var buffer = [UInt8](repeating: 0, count: Self.chunkBytes)
        do throws(SystemError) {
            let count = try Descriptor.readSome(descriptor, into: &buffer)
            buffer.removeLast(buffer.count - count)
            return buffer
        } catch { throw Self.error("\(error)") }
    }

    /// Everything up to the end; throws when that is more than `bytesMax`.
    package func rest(bytesMax: Int) throws(FileError) -> [UInt8] {
        var bytes: [UInt8] = []
        while true {
            let chunk = try next()
            if chunk.isEmpty { return bytes }
            bytes += chunk
            guard bytes.count <= bytesMax else { throw Self.error("longer than \(bytesMax) bytes") }
        }
    }

    /// Something that is wrong with the input.
    package static func error(_ reason: String) -> FileError { FileError(path: "standard input", reason: reason) }
}
