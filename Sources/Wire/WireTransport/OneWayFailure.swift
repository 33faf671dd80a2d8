/// The `failure` in a `PeerReport` about a dead member that still connects to the reporting node.
///
/// Tools of other releases recognise it by its beginning, so that text never changes.
package enum OneWayFailure {
    private static let beginning = "it connects to this node, but cannot be dialled: "

    /// Returns the failure of a member that could not be dialled for this reason.
    package static func text(reason: String) -> String { beginning + reason }

    /// Returns the reason in such a failure, and nil for any other failure.
    package static func reason(in failure: String) -> String? {
        failure.hasPrefix(beginning) ? String(failure.dropFirst(beginning.count)) : nil
    }
}
