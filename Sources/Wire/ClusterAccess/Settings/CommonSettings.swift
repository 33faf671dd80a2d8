import Logging
package import Settings
package import Wire
import WireTransport

/// Settings that more than one command has.
package enum CommonSettings {
    package static let configuration = Setting.path(
        .common, "config", channels: [.flag, .environment],
        "Configuration file (YAML). It may hold the settings of all commands.")
    package static let cluster = Setting.text(
        .common, "cluster", default: "stormo", bytesMax: 255,
        "Name of the cluster. Nodes, gateways and agents of another name are refused.")
    package static let seeds = Setting.list(
        .common, "seeds", of: "host:port",
        "Addresses of nodes through which the cluster is found. On a node: all initial members, itself included, the same "
            + "list on every node."
    ) { HostPort(given: $0) }
    /// Takes precedence over ``secret``.
    package static let secretFile = Setting.path(
        .common, "secret-file",
        "File with the cluster secret, 16 to 1024 bytes, readable by its owner only.")
    package static let secret = Setting.text(
        .common, "secret", channels: .environment,
        "The cluster secret itself, instead of secret-file. Needed to listen beyond this host.")
    /// Need not exist.
    package static let acceptedSecretFile = Setting.path(
        .common, "accepted-secret-file",
        "File with another secret that is accepted of others, while the cluster changes from one to the next. Counts as soon "
            + "as it exists.")
    package static let tls = Setting.path(
        .common, "tls",
        "Directory with stormo.crt, stormo.key and ca.crt, as 'stormo cert' makes it: connections are encrypted, and both "
            + "sides must have a certificate of the cluster's authority. New files are taken over while the process runs."
    )
    /// Counts only together with ``tls``.
    package static let tlsOptional = Setting.toggle(
        .common, "tls-optional",
        "Accept and make connections without TLS too, while a running cluster changes over to it.")
    package static let insecure = Setting.toggle(
        .common, "insecure",
        "Listen beyond this host without TLS: whoever sees the network traffic reads keys, values and passwords.")
    /// A running service reads it again on SIGHUP.
    package static let logLevel = Setting.choice(
        .common, "log-level", default: "info", of: Logger.Level.allCases.map(\.rawValue),
        "Lowest severity that is logged.")
    /// In milliseconds.
    package static let shutdownGrace = Setting.duration(
        .common, "shutdown-grace", default: "10s", in: 100...600_000,
        "How long a process may take to stop before it is killed.")

    package static let metrics = Setting.address(
        .common, "metrics",
        "Address and port where a node or an agent answers GET /metrics for Prometheus. Gateways have it beside their other "
            + "calls. Default: none.")

    package static let context = Setting.text(
        .common, "context", channels: [.flag, .environment], bytesMax: Contexts.nameBytesMax,
        "Which of the clusters of 'stormo context' a command asks. Default: the one in use.")

    package static let timeout = Setting.duration(
        .common, "timeout", default: "5s", in: 100...600_000,
        "How long a command waits for the cluster to answer.")

    package static let url = Setting.text(
        .common, "url", bytesMax: 2_048, "The gateway that 'stormo call' asks, as in https://gateway.example.org:8080.")
    /// The token is never an argument, which other users could read.
    package static let tokenFile = Setting.path(.common, "token-file", "File with the token that 'stormo call' sends.")
    package static let ca = Setting.path(
        .common, "ca", "Certificates (PEM) of authorities that 'stormo call' trusts, besides the system's.")

    /// How a command reaches a gateway.
    package static let http = [url.definition, tokenFile.definition, ca.definition]

    /// The directory of `stormo up`, in which other commands find its cluster.
    package static let data = Setting.path(
        .up, "data", default: "stormo-data",
        "Directory for everything: data of the nodes, logs, cluster secret and ports. The next start over it continues "
            + "with its data."
    )

    /// What every process of a cluster takes.
    package static let process: [SettingDefinition] = [
        configuration.definition, cluster.definition, seeds.definition, secretFile.definition, secret.definition,
        acceptedSecretFile.definition, tls.definition, tlsOptional.definition, insecure.definition, logLevel.definition,
        shutdownGrace.definition,
    ]

    /// In the order of the reference.
    package static let all = process + [metrics.definition, context.definition, timeout.definition] + http
}

extension SettingSection {
    /// `stormo up`.
    package static let up = SettingSection("up", title: "stormo up")
}
