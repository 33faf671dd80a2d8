import Certificates

/// One entry of a list of hosts that are reached without the proxy, in the usual spellings of `NO_PROXY`.
enum ProxyException: Sendable {
    case everyHost
    /// A host with its subdomains, on one port or on all.
    case domain(String, port: Int?)
    /// The addresses that begin with these bits, among those of the same length.
    case network(prefix: [Bool], addressBits: Int)

    init(_ entry: Substring) {
        let parts = entry.split(separator: "/")
        if entry == "*" {
            self = .everyHost
        } else if parts.count == 2, let bits = Self.bits(ofAddress: String(parts[0])), let length = UInt8(parts[1]) {
            self = .network(prefix: Array(bits.prefix(Int(length))), addressBits: bits.count)
        } else {
            let text = String(entry.drop { $0 == "*" || $0 == "." })
            // An IPv6 address without brackets is no URL's authority.
            let url = WebhookURL(text) ?? WebhookURL("http://\(text)")
            let port = url.flatMap { $0.authority.hasSuffix(":\($0.port)") ? $0.port : nil }
            self = .domain(Self.dotted(url?.host ?? text), port: port)
        }
    }

    func covers(_ url: WebhookURL) -> Bool {
        switch self {
        case .everyHost: true
        case .domain(let name, let port): Self.dotted(url.host).hasSuffix(name) && (port ?? url.port) == url.port
        case .network(let prefix, let count):
            Self.bits(ofAddress: url.host).map { $0.count == count && $0.starts(with: prefix) } ?? false
        }
    }

    /// Puts a dot before each label and none after the last, so that a suffix consists of whole labels.
    private static func dotted(_ host: String) -> String {
        "." + host.lowercased().split(separator: ".").joined(separator: ".")
    }

    private static func bits(ofAddress text: String) -> [Bool]? {
        IPAddress.bytes(text)?.flatMap { byte in (0..<8).map { (bit: UInt8) in byte << bit >= 0x80 } }
    }
}
