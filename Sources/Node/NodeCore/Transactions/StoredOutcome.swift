package import Wire

/// The value of an idempotency key: a version byte, the request's digest, and the response.
package struct StoredOutcome: Hashable, Sendable {
    private static let version: UInt8 = 1

    package let digest: UInt64
    package let response: Transacted

    package var encoded: [UInt8] {
        var writer = ByteWriter()
        writer.integer(Self.version)
        writer.integer(digest)
        response.encode(into: &writer)
        return writer.bytes
    }
}

extension StoredOutcome {
    /// The response to a request whose idempotency key has this value.
    static func replay(_ stored: [UInt8], digest: UInt64) -> Message {
        do throws(WireError) {
            let outcome = try StoredOutcome(stored)
            guard outcome.digest == digest else {
                let detail = "a different transaction has used this idempotency key"
                return .error(ErrorMessage(code: .idempotencyKeyReused, detail: detail))
            }
            var response = outcome.response
            response.isReplayed = true
            return .transacted(response)
        } catch { return .error(ErrorMessage(code: .internalError, detail: "\(error)")) }
    }

    /// Throws for another version and for damaged bytes.
    package init(_ bytes: [UInt8]) throws(WireError) {
        self = try ByteReader.read(bytes, version: Self.version, of: "a transaction's outcome") {
            reader throws(WireError) in
            StoredOutcome(digest: try reader.integer("digest"), response: try Transacted(from: &reader))
        }
    }
}
