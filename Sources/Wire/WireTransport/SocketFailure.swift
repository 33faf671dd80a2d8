import Glibc
import NIOCore
import NIOPosix
import NIOSSL

/// What the system says about a connection that failed, in words for people.
package enum SocketFailure {
    /// Whether the other side's system says that nobody holds the connection any more.
    static func isReset(_ error: any Error) -> Bool {
        guard let error = error as? IOError else { return false }
        return error.errnoCode == ECONNRESET || error.errnoCode == EPIPE
    }

    /// One clause: "Connection refused". It never contains the names of Swift types or of source files.
    package static func text(of error: any Error) -> String {
        switch error {
        case let error as NIOConnectionError:
            if let first = error.connectionErrors.first { return text(of: first.error) }
            return LookupFailure(host: error.host, cause: .unknownName).description
        case let error as SocketAddressError.UnknownHost:
            return LookupFailure(host: error.host, cause: .unknownName).description
        case ChannelError.connectTimeout(let time): return "no answer within \(time.nanoseconds / 1_000_000) ms"
        case ChannelError.ioOnClosedChannel: return "the other side closed the connection at once"
        case NIOSSLError.handshakeFailed(let cause), NIOSSLError.shutdownFailed(let cause): return text(ofTLS: cause)
        case NIOSSLError.uncleanShutdown: return "the other side closed the connection without ending TLS"
        case let error as BoringSSLError: return text(ofTLS: error)
        case is NIOSSLError: return "TLS failed: \(words(ofCase: error))"
        case let error as NIOSSLExtraError:
            // Its description is "Type.case" or "Type.case: a sentence".
            return "TLS failed: \(error.description.split(separator: ": ").dropFirst().first ?? words(ofCase: error))"
        case is NIOSSLCloseTimedOutError: return "the other side did not end TLS in time"
        case let error as IOError where error.errnoCode == EINVAL:
            return "a route of this host blocks the way (ip route)"
        case let error as IOError: return String(cString: strerror(error.errnoCode))
        case let error as any CustomStringConvertible: return error.description
        default: return String(words(ofCase: error))
        }
    }

    private static func text(ofTLS error: BoringSSLError) -> String {
        switch error {
        case .sslError(let stack), .unknownError(let stack), .invalidSNIName(let stack), .failedToSetALPN(let stack):
            if stack.contains(.eofDuringHandshake) || stack.contains(.eofDuringAdditionalCertficiateChainValidation) {
                return "the other side went away during the TLS handshake"
            }
            guard let reason = stack.lazy.compactMap({ reason(in: $0.description) }).first else {
                return "TLS failed, and the library gives no reason"
            }
            guard let alert = reason.split(separator: " alert ").dropFirst().first else {
                return "TLS failed: \(reason)"
            }
            let isAboutCertificate = alert.contains("certificate") || alert == "unknown ca"
            return isAboutCertificate
                ? "the other side ended TLS, as it does not accept this side's certificate"
                : "the other side ended TLS with the alert '\(alert)'"
        case .zeroReturn: return "the other side ended TLS"
        default: return "TLS failed: \(words(ofCase: error))"
        }
    }

    /// "wrong version number" from BoringSSL's "error:100000f7:SSL routines:OPENSSL_internal:WRONG_VERSION_NUMBER at FILE:LINE".
    private static func reason(in entry: String) -> String? {
        guard let rest = entry.split(separator: "OPENSSL_internal:").dropFirst().first else { return nil }
        return rest.prefix { $0 != " " }.split(separator: "_").joined(separator: " ").lowercased()
    }

    /// "failed to load certificate" from the case `failedToLoadCertificate`, without its type and its payload.
    private static func words(ofCase error: any Error) -> Substring {
        let name = "\(error)".prefix { $0 != "(" && $0 != ":" }.split(separator: ".").last ?? ""
        var words: Substring = ""
        var wasLowercase = false
        for letter in name {
            if letter.isUppercase, wasLowercase { words += " " }
            words += letter.lowercased()
            wasLowercase = letter.isLowercase
        }
        return words
    }
}
