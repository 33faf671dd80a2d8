/// Releases a lock and acquires it for the next owner in one compare-and-set.
///
/// The writer cannot know its ballot, so the new token is the first ballot after the replaced version. No token exceeds its cell's
/// version, so this one is above all earlier tokens and below all later ones.
package struct LockHandover: Sendable {
    private let version: Ballot

    /// - Parameter version: that of the lock's cell while the releasing owner holds it.
    package init(replacing version: Ballot) { self.version = version }

    /// The next owner's fencing token.
    package var token: Ballot {
        if RetryMutation.handoverKeepsToken.isOn { return version }
        let (node, hasWrapped) = version.node.rawValue.addingReportingOverflow(1)
        return Ballot(time: hasWrapped ? version.time.next : version.time, node: NodeID(node))
    }

    /// The write. It is refused if the lease has expired, or was renewed or released.
    package func change(to owner: String, ttlMs: UInt64) -> RegisterChange {
        .put(
            value: Lease(owner: owner, token: token).encoded, ttlMs: ttlMs,
            condition: RetryMutation.handoverUnconditional.isOn ? .none : .version(version))
    }
}
