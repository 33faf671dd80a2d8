/// A rule that builds with `MUTANTS` can break on purpose, to show that the simulator notices it. Names are unique across all types
/// of rules.
@usableFromInline
package protocol BreakableRule: RawRepresentable<String>, CaseIterable, Sendable {}

#if MUTANTS
    /// The switch of all mutations.
    package enum BrokenRule {
        /// The rule that is broken in this task and those that it starts; nil for none.
        @TaskLocal package static var name: String?
    }

    extension BreakableRule {
        /// Whether this rule is broken.
        package var isOn: Bool { BrokenRule.name.map { $0 == rawValue } ?? false }
    }
#else
    extension BreakableRule {
        /// A constant in every module, so that the program contains no code that breaks a rule.
        @inlinable @inline(__always) package var isOn: Bool { false }
    }
#endif
