extension Statistic {
    package static let connectionsIn = Statistic(
        "connections_in", "Open connections of clients and other nodes to this one.")
    package static let connectionsMax = Statistic("connections_max", "The most there may be.")
    package static let connectionsAccepted = Statistic("connections_accepted_total", "Connections accepted.")
    package static let connectionsRefused = Statistic(
        "connections_refused_total", "Connections refused since there was no place.")
    package static let handshakesFailed = Statistic(
        "handshakes_failed_total", "Connections that ended before their handshake was finished.")
    package static let handshakesDisplaced = Statistic(
        "handshakes_displaced_total", "Of these, those that made room for others.")
    package static let peersConnected = Statistic("peers_connected", "Nodes that this one can send to.")
    package static let linksCut = Statistic(
        "links_cut",
        "Living nodes to which this one's link is down. While there are any, levelling gives it no replica.")
    package static let membersAlive = Statistic(
        "members_alive", "Living members: nodes, gateways and agents that gossip.")
    package static let wireBytesIn = Statistic("wire_bytes_in_total", "Bytes received.")
    package static let wireBytesOut = Statistic("wire_bytes_out_total", "Bytes sent.")
    package static let wireFramesIn = Statistic("wire_frames_in_total", "Frames received.")
    package static let wireFramesOut = Statistic("wire_frames_out_total", "Frames sent.")

    static let ofNetwork = [
        connectionsIn, connectionsMax, connectionsAccepted, connectionsRefused, handshakesFailed, handshakesDisplaced,
        peersConnected, linksCut, membersAlive, wireBytesIn, wireBytesOut, wireFramesIn, wireFramesOut,
    ]
}
