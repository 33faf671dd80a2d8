import ArgumentParser
import CommandKit
import Wire

/// `stormo protocol-version`: lets a package tell whether its services can restart one at a time.
struct ProtocolVersionCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "protocol-version", abstract: "Print the protocol version of nodes, gateways and agents.",
        shouldDisplay: false)

    func run() { Console.bytes(Array("\(Handshake.version)\n".utf8)) }
}
