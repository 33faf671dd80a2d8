import Wire

/// Recognises the second copy of a frame that the taps of both its sender and its receiver report.
///
/// The first copy is shown, whichever tap has it. No frame is therefore lost when one of the taps ends, skips it or filters it out.
struct FrameCopies {
    private struct Identity: Hashable {
        let source: String
        let destination: String
        /// The bytes include the sender's time and the request's id.
        let digest: UInt64
    }

    private let framesMax: Int
    /// For each frame, the sender's copies minus the receiver's. No entry is 0.
    private var recent: [Identity: Int] = [:]
    private var older: [Identity: Int] = [:]

    /// It remembers between `framesMax` and twice as many frames whose second copy is missing.
    init(framesMax: Int = 100_000) { self.framesMax = framesMax }

    /// Records a frame from the tap of `node`. Returns whether the tap of its peer has reported it already.
    mutating func isSecond(_ frame: Tapped.Frame, at node: String) -> Bool {
        let isSent = frame.direction == .sent
        let identity = Identity(
            source: isSent ? node : frame.peer, destination: isSent ? frame.peer : node, digest: XXH64.hash(frame.bytes)
        )
        let before = recent.removeValue(forKey: identity) ?? older.removeValue(forKey: identity) ?? 0
        let after = before + (isSent ? 1 : -1)
        if recent.count >= framesMax { older = exchange(&recent, with: [:]) }
        if after != 0 { recent[identity] = after }
        return abs(after) < abs(before)
    }
}
