import Wire

/// The latest protocol version that a node has spoken with this directory, in two bytes. A program of an earlier version refuses the
/// directory, so a node changes sides only once in an upgrade.
package enum StoredProtocolVersion {
    /// Journals this program's version before any other entry of the run. Returns the stored one instead if it is later.
    package static func advance(in store: some NodeStore) -> UInt16? {
        let stored = store.fact(.protocolVersion)?.reversed().reduce(0) { $0 << 8 | UInt16($1) } ?? 1
        guard stored <= Handshake.version else { return stored }
        if stored < Handshake.version {
            var writer = ByteWriter()
            writer.integer(Handshake.version)
            _ = store.apply(.fact(.protocolVersion, writer.bytes))
        }
        return nil
    }
}
