package import Wire

extension HostPort {
    /// Whether only this machine can reach it.
    package var isLoopback: Bool {
        if host == "localhost" || host == "::1" { return true }
        let parts = host.split(separator: ".", omittingEmptySubsequences: false)
        return parts.count == 4 && parts[0] == "127" && parts.allSatisfy { UInt8($0) != nil }
    }

    /// Whether it stands for every address of the machine, so that nobody can connect to it by this address.
    package var isWildcard: Bool { host == "0.0.0.0" || host == "::" }

    /// Reads `host:port` as people give it; nil when it is none.
    package init?(given text: String) {
        guard let address = HostPort(parsing: text),
            address.host.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || ".-_:%".contains($0)) })
        else { return nil }
        self = address
    }
}

extension Setting where Value == HostPort {
    /// Where something listens or is reached.
    package static func address(
        _ section: SettingSection, _ name: String, default defaultText: String? = nil, _ documentation: String
    ) -> Setting {
        Setting(section, name, type: "address", allowed: "host:port", default: defaultText, documentation) {
            text throws(ValueProblem) in
            guard let address = HostPort(given: text) else {
                throw ValueProblem(expected: "host:port, as in 127.0.0.1:7400 or [::1]:7400")
            }
            return address
        }
    }
}
