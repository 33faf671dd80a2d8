import Wire

extension VirtualCluster {
    /// A digest of all that clients have heard, and when.
    var answersDigest: UInt64 {
        var frames = FrameEncoder()
        for answer in answers {
            frames.append(
                answer.message, requestID: RequestID(UInt32(answer.client)),
                time: HybridTime(milliseconds: answer.atMs),
                epoch: .none)
        }
        return XXH64.hash(frames.output.bytes)
    }
}
