import ArgumentParser
import Settings

/// `stormo wire`: the protocol as it passes between the processes of a cluster.
struct WireCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "wire", abstract: "Look at the traffic between nodes and clients.",
        discussion: """
            proto-spec/README.md describes the protocol, and proto-spec/stormo.lua shows it in Wireshark (in the package they \
            are below /usr/share/doc/stormo).
            """,
        subcommands: [
            WirePingCommand.self, WireTapCommand.self, WireTopCommand.self, WireDecodeCommand.self,
            WireSendCommand.self, WireReplayCommand.self,
        ])
}
