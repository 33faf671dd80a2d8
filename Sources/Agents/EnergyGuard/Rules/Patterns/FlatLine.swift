/// Notices that a series repeats one value for much longer than it did before.
struct FlatLine: Equatable, Sendable {
    /// Fewer repetitions than this are never unusual.
    private static let repeatsMin = 12.0
    /// How many times as long as the longest previous run an unusual one is.
    private static let margin = 3.0
    /// Values in which the longest run fades to 1/e: ten weeks of five-minute steps.
    private static let memory = 20_000.0

    private var repeats = 0.0
    private var longest = 0.0

    /// Takes in whether a value equals the previous one. Returns the length of the run as a multiple of what is tolerated.
    mutating func handle(isRepeated: Bool) -> Double {
        if isRepeated {
            repeats += 1
        } else {
            (longest, repeats) = (max(longest * (1 - 1 / Self.memory), repeats), 0)
        }
        return repeats / max(Self.repeatsMin, Self.margin * longest)
    }
}

extension FlatLine {
    /// Its numbers, in the order in which they are stored.
    var fields: [Double?] { [repeats, longest] }

    /// Reads ``fields``.
    init(_ fields: inout PackedFields) throws {
        (repeats, longest) = (try fields.nextKnown(), try fields.nextKnown())
    }
}
