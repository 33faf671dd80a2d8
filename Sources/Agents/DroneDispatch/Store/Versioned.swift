package import Wire

/// A value read from the cluster and the version a compare-and-set on it must name.
package struct Versioned<Value: Sendable>: Sendable {
    /// The value.
    package var value: Value
    /// Its version.
    package var version: Ballot

    package init(_ value: Value, version: Ballot) {
        self.value = value
        self.version = version
    }
}

extension Versioned: Equatable where Value: Equatable {}
extension Versioned: Hashable where Value: Hashable {}

/// What became of a replacement by compare-and-set.
package enum Replacement<Value: Sendable>: Sendable {
    /// It was made.
    case applied(Versioned<Value>)
    /// Somebody else was first; this is what is there, nil when nothing is.
    case refused(Versioned<Value>?)
}
