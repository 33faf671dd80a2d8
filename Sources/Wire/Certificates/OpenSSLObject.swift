import COpenSSL

/// Owns an object of OpenSSL. Threads may share one that is no longer modified: OpenSSL locks what it caches inside.
final class OpenSSLObject: @unchecked Sendable {
    private let pointer: OpaquePointer
    private let free: (OpaquePointer?) -> Void

    /// Takes over the result of a constructor. Throws when that has failed.
    init(_ pointer: OpaquePointer?, free: @escaping (OpaquePointer?) -> Void) throws(OpenSSLError) {
        guard let pointer else { throw OpenSSLError() }
        self.pointer = pointer
        self.free = free
    }

    /// Decodes all of `bytes` with one of OpenSSL's `d2i` functions.
    convenience init(
        der bytes: [UInt8], decode: (UnsafeMutablePointer<UnsafePointer<UInt8>?>, Int) -> OpaquePointer?,
        free: @escaping (OpaquePointer?) -> Void
    ) throws(OpenSSLError) {
        let decoded = bytes.withUnsafeBufferPointer { bytes -> OpaquePointer? in
            var next = bytes.baseAddress
            guard let start = next, let object = decode(&next, bytes.count) else { return nil }
            if next == start + bytes.count { return object }
            free(object)
            return nil
        }
        try self.init(decoded, free: free)
    }

    deinit { free(pointer) }

    /// The pointer, and everything that OpenSSL lends out of the object, is valid only within `body`.
    func withPointer<Result, Failure>(_ body: (OpaquePointer) throws(Failure) -> Result) throws(Failure) -> Result {
        defer { withExtendedLifetime(self) {} }
        return try body(pointer)
    }

    /// Returns what `write` prints of the object to a `BIO`.
    func text(_ write: (_ output: OpaquePointer, _ object: OpaquePointer) -> Int32) throws(OpenSSLError) -> String {
        try OpenSSLObject(BIO_new(BIO_s_mem()), free: BIO_free_all).withPointer { output throws(OpenSSLError) in
            try check(withPointer { write(output, $0) })
            var bytes = [UInt8](repeating: 0, count: BIO_ctrl_pending(output))
            try check(BIO_read(output, &bytes, Int32(bytes.count)))
            return String(decoding: bytes, as: UTF8.self)
        }
    }
}

/// The latest failure of OpenSSL on this thread. Creating it empties the thread's error queue.
struct OpenSSLError: Error, CustomStringConvertible {
    let description: String

    init() {
        let reason = ERR_reason_error_string(ERR_peek_last_error()).map { String(cString: $0) }
        description = "OpenSSL failed: \(reason ?? "it gave no reason")"
        ERR_clear_error()
    }
}

/// Throws unless a function of OpenSSL has returned a positive number, which means success.
func check(_ result: Int32) throws(OpenSSLError) {
    guard result > 0 else { throw OpenSSLError() }
}
