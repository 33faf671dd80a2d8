import ArgumentParser
import Certificates
import CommandKit
import Settings
import Wire
import WireTransport

/// `stormo cert`: certificates for TLS between the hosts of a cluster.
struct CertCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "cert", abstract: "Make the certificates by which hosts know each other.",
        discussion: """
            Make the cluster's own authority once, on a machine that you trust, and a certificate for each host. Copy each \
            directory to its host, and name it there with --tls:

              stormo cert init
              stormo cert node node1 node1.example.org 10.0.0.1
              stormo cert client backup

            Running processes take over new files within seconds.
            """,
        subcommands: [Initialize.self, Node.self, Client.self, Renew.self, CertRevokeCommand.self, Show.self])

    /// Where the authority is.
    struct Authority: ParsableArguments {
        @Option(
            help: """
                Directory of the authority. Its ca.key lets everybody who has it into the cluster. Default: stormo-ca, or if that \
                is missing, the one that install.sh keeps beside the context's certificate.
                """)
        var authorityDir: String?

        /// The directory regardless of any context.
        var named: AuthorityDirectory { AuthorityDirectory(path: authorityDir ?? "stormo-ca") }

        var directory: AuthorityDirectory { directory(for: try? ClientFlags.parse([])) }

        /// `install.sh` keeps the authority in `ca`, and the certificates in `hosts/NAME`.
        func directory(for flags: ClientFlags?) -> AuthorityDirectory {
            guard authorityDir == nil, !Files.exists(named.path), let flags,
                let tls = try? CommandContext(flags).settings.optional(CommonSettings.tls),
                case let folders = Files.absolute(tls).split(separator: "/").dropLast(), folders.last == "hosts",
                case let path = "/" + (folders.dropLast() + ["ca"]).joined(separator: "/"), Files.exists(path)
            else { return named }
            return AuthorityDirectory(path: path)
        }
    }

    /// How long certificates hold.
    struct Lifetime: ParsableArguments {
        @Option(help: "How many days it holds, 1 to 3650.") var days = 365

        func validate() throws {
            guard (1...3_650).contains(days) else { throw ValidationError("--days is 1 to 3650") }
        }
    }

    struct Initialize: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "init", abstract: "Make the cluster's certificate authority.")

        @Option(help: "Its name, shown where a certificate is refused.") var name = "Stormo cluster"
        @Option(help: "How many days it holds, 1 to 36500.") var days = 3_650
        @OptionGroup var authority: Authority
        @OptionGroup var format: OutputOptions

        func validate() throws {
            guard (1...36_500).contains(days) else { throw ValidationError("--days is 1 to 36500") }
        }

        func run() throws {
            let directory = authority.named
            let made = try directory.make(name: name, days: days, nowMs: Int64(SystemClock.wallMs))
            let expires = made.expiryText
            format.print(
                ["directory": directory.path, "name": made.name, "expires": expires],
                lines: [
                    "the authority '\(made.name)' is in \(directory.path), valid until \(expires)",
                    "keep \(directory.path)/ca.key away from the hosts; next: stormo cert node NAME HOST…",
                ])
        }
    }

    struct Node: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "node", abstract: "Make the certificate of a host that others connect to.",
            discussion: """
                Name every address by which others reach it: those in --seeds and --advertise, and the names that people use in \
                browsers.

                  stormo cert node node1 node1.example.org 10.0.0.1
                """)

        @Argument(help: "Its name.") var name: String
        @Argument(help: "Host names and IP addresses.") var hosts: [String]
        @Option(help: "Directory to make; the name by default.") var directory: String?
        @OptionGroup var authority: Authority
        @OptionGroup var lifetime: Lifetime
        @OptionGroup var format: OutputOptions

        func validate() throws {
            try CertCommand.checkDirectory(directory, for: name)
            // What consists of numbers is meant as an address; nobody could connect to it as a name.
            let wrong = hosts.first { host in
                host.allSatisfy { $0.isNumber || $0 == "." } && IPAddress.bytes(host) == nil
            }
            if let wrong { throw ValidationError("'\(wrong)' is no IP address") }
        }

        func run() throws {
            let issued = try CertCommand.issue(
                to: .init(name: name, hosts: hosts), in: directory ?? name, by: authority.directory, days: lifetime.days
            )
            format.print(issued, lines: [issued.line])
        }
    }

    struct Client: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "client",
            abstract: "Make a certificate for commands, gateways and agents that nobody connects to.")

        @Argument(help: "Its name.") var name: String
        @Option(help: "Directory to make; the name by default.") var directory: String?
        @OptionGroup var authority: Authority
        @OptionGroup var lifetime: Lifetime
        @OptionGroup var format: OutputOptions

        @Flag(help: "Permit only status, doctor and trace.") var observer = false

        func validate() throws { try CertCommand.checkDirectory(directory, for: name) }

        func run() throws {
            let issued = try CertCommand.issue(
                to: .init(name: name, hosts: [], isObserver: observer), in: directory ?? name, by: authority.directory,
                days: lifetime.days)
            format.print(issued, lines: [issued.line])
        }
    }

    /// A name makes a directory here, unless one is given.
    private static func checkDirectory(_ directory: String?, for name: String) throws(ValidationError) {
        guard directory == nil, name.contains("/") || name == ".." || name == "." else { return }
        throw ValidationError("'\(name)' is no name for a directory here: give --directory too")
    }

    private static func issue(
        to holder: CertificateAuthority.Holder, in path: String, by authority: AuthorityDirectory, days: Int
    ) throws -> Issued {
        let directory = CertificateDirectory(path: path)
        guard !directory.isInUse else {
            throw ConfigurationError.refused(
                "\(path) has a certificate already: renew it with 'stormo cert renew \(path)', or give another --directory"
            )
        }
        return try write(to: holder, in: directory, by: authority, days: days)
    }

    private static func write(
        to holder: CertificateAuthority.Holder, in directory: CertificateDirectory, by authority: AuthorityDirectory,
        days: Int
    ) throws -> Issued {
        let (signing, trusted) = try authority.authority()
        let own = signing.own.certificate
        let renewal = "'stormo cert renew --authority --authority-dir \(authority.path)' replaces it"
        if let invalidity = own.invalidity(atMs: Int64(SystemClock.wallMs)) {
            throw ConfigurationError.refused("the authority in \(authority.path) \(invalidity): \(renewal)")
        }
        let issued = try signing.issue(to: holder, days: days, nowMs: Int64(SystemClock.wallMs))
        // The one that it replaces stays valid, and may be from before the authority kept a list.
        try authority.record([try? directory.certificate(), issued.certificate].compactMap(\.self))
        try directory.write(issued, authorities: trusted)
        return Issued(
            directory: directory.path, name: holder.name, hosts: holder.hosts,
            expires: Timestamp.rfc3339(milliseconds: UInt64(clamping: issued.certificate.expiryMs)),
            note: issued.certificate.expiryMs < own.expiryMs ? nil : "no longer than the authority: \(renewal)")
    }

    /// A certificate that was just made.
    private struct Issued: Encodable, Sendable {
        let directory: String
        let name: String
        let hosts: [String]
        let expires: String
        /// What should be done about the authority.
        let note: String?

        var line: String {
            let hosts = hosts.isEmpty ? "" : " for \(hosts.joined(separator: ", "))"
            return "\(directory): \(name)\(hosts), valid until \(expires)\(note.map { ", \($0)" } ?? "")"
        }
    }

    struct Renew: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "renew", abstract: "Renew certificates, or replace the authority step by step.",
            discussion: """
                Each directory gets a new key and a certificate of the same names; copy it to its host again.

                  stormo cert renew node1 node2 node3

                An authority is replaced in three steps, so that all hosts trust each other at any time. After each of them renew \
                and copy all certificates:

                  stormo cert renew --authority
                """)

        @Argument(help: "Directories of certificates.") var directories: [String] = []
        @Option(help: "Only those that expire within so many days, or have another authority than the present one.")
        var expiring: Int?
        @Flag(name: .customLong("authority"), help: "Take the next step of replacing the authority.")
        var replacesAuthority = false
        @OptionGroup var authority: Authority
        @OptionGroup var lifetime: Lifetime
        @OptionGroup var format: OutputOptions

        func validate() throws {
            guard replacesAuthority != !directories.isEmpty else {
                throw ValidationError("give the directories of certificates, or --authority")
            }
        }

        func run() throws {
            if replacesAuthority { return try replaceAuthority() }
            // All of them are read before the first is written.
            let holders = try directories.map { path in
                let directory = CertificateDirectory(path: path)
                let old = try directory.certificate()
                return (
                    directory,
                    try CertificateAuthority.Holder(name: old.name, hosts: old.hosts, isObserver: old.role == .observer)
                )
            }
            let renewed = try holders.filter { try isDue($0.0) }.map { directory, holder in
                try CertCommand.write(to: holder, in: directory, by: authority.directory, days: lifetime.days)
            }
            format.print(renewed, items: renewed, lines: renewed.map(\.line))
        }

        private func isDue(_ directory: CertificateDirectory) throws -> Bool {
            guard let expiring else { return true }
            let (signing, trusted) = try authority.directory.authority()
            let known = try CertificateFile.read("\(directory.path)/\(TLSIdentity.authoritiesFile)")
            let expiryMs = min(try directory.certificate().expiryMs, signing.own.certificate.expiryMs)
            let leftMs = expiryMs - Int64(SystemClock.wallMs)
            return known != trusted || leftMs < Int64(expiring) * 86_400_000
        }

        private func replaceAuthority() throws {
            let step = try authority.directory.replace(days: 3_650, nowMs: Int64(SystemClock.wallMs))
            let (number, what) =
                switch step {
                case .trusted: (1, "the next authority is trusted as well")
                case .signs: (2, "the next authority signs from now on")
                case .finished: (3, "the previous authority is no longer trusted")
                }
            let rest = "renew and copy all certificates (stormo cert renew DIRECTORY…)"
            let next = number < 3 ? ", then run this again" : ""
            format.print(
                AuthorityStep(step: number, of: 3, done: what), lines: ["step \(number) of 3: \(what); \(rest)\(next)"])
        }

        private struct AuthorityStep: Encodable, Sendable {
            let step: Int
            let of: Int
            let done: String
        }
    }

    struct Show: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "show", abstract: "Show whom certificates are for, and until when.",
            discussion: "Exits with 1 when one of them is not valid now.")

        @Argument(help: "Certificates, or directories of them.") var paths: [String]
        @OptionGroup var format: OutputOptions

        func run() throws {
            let nowMs = Int64(SystemClock.wallMs)
            let found = try paths.flatMap { path -> [Shown] in
                let inside = [TLSIdentity.certificateFile, TLSIdentity.authoritiesFile].map { "\(path)/\($0)" }
                let files = inside.filter(Files.exists)
                // An authority's directory has no certificate of a host, and needs none.
                if files == [inside[1]], !AuthorityDirectory(path: path).hasKey {
                    throw FileError(path: inside[0], reason: "is missing: 'stormo cert node' or 'client' makes it")
                }
                return try (files.isEmpty ? [path] : files).flatMap { file in
                    try CertificateFile.read(file).map { Shown($0, file: file, nowMs: nowMs) }
                }
            }
            var table = TextTable([
                .init("FILE"), .init("NAME"), .init("HOSTS"), .init("ISSUED BY"), .init("VALID UNTIL"), .init("STATE"),
            ])
            for shown in found {
                table.add([
                    shown.file, shown.name, shown.hosts.isEmpty ? "-" : shown.hosts.joined(separator: " "),
                    shown.issuer,
                    shown.expires, shown.state,
                ])
            }
            format.print(found, items: found, lines: table.lines)
            if found.contains(where: { $0.state != Shown.valid }) { throw ExitCode(CommandExit.failure) }
        }
    }

    private struct Shown: Encodable, Sendable {
        static let valid = "valid"

        let file: String
        let name: String
        let hosts: [String]
        let issuer: String
        let expires: String
        /// ``valid``, or what is wrong.
        let state: String
        let role: String
        let serialNumber: String

        init(_ certificate: Certificate, file: String, nowMs: Int64) {
            self.file = file
            name = certificate.name
            (role, serialNumber) = (certificate.role.rawValue, certificate.serialNumber)
            hosts = certificate.hosts
            issuer = certificate.issuerName
            expires = Timestamp.rfc3339(milliseconds: UInt64(clamping: certificate.expiryMs))
            state = certificate.invalidity(atMs: nowMs) ?? Self.valid
        }
    }
}
