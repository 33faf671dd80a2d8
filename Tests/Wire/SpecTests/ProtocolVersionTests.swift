import Testing
import Wire

@testable import WireProbe

@Suite struct ProtocolVersionTests {
    /// The digest of all messages and their fields, for each version. A released entry never changes.
    private static let digests: [UInt16: UInt64] = [2: 0x9E65_5C0B_FE70_4AA6]

    @Test func `a change of the messages raises the protocol's version`() {
        #expect(
            XXH64.hash(Array(ProtocolTable.text.utf8)) == Self.digests[Handshake.version],
            "nodes of one version must understand each other: raise it in Handshake and in messages.json")
    }
}
