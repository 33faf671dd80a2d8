import JSON

/// The recent course of a series, in the unit of its values. The first four numbers add up to the newest value.
struct Shape: Equatable, Sendable {
    /// The value minus its fast mean.
    var spike: Float
    /// The fast mean minus the medium one.
    var rise: Float
    /// The medium mean minus the slow one.
    var trend: Float
    /// The slow mean.
    var level: Float
    /// Twice the mean change from one value to the next.
    var roughness: Float

    func squaredDistance(to other: Shape) -> Double {
        let (a, b, c) = (Double(spike - other.spike), Double(rise - other.rise), Double(trend - other.trend))
        let (d, e) = (Double(level - other.level), Double(roughness - other.roughness))
        return a * a + b * b + c * c + d * d + e * e
    }
}

/// A few shapes that cover all that a series has had lately, each within one radius: an online k-centre clustering.
///
/// A shape that no example covers becomes an example. When there are too many, the closest two merge and their distance becomes the
/// radius. The radius therefore follows the spread of the series, and no unit or distribution is assumed.
struct ShapeMemory: Equatable, Sendable {
    private struct Example: Equatable, Sendable {
        let shape: Shape
        /// The steps at which it was added and last matched. A `Float` counts the steps of 150 years exactly.
        let addedStep: Float
        var matchedStep: Float
    }

    private static let examplesMax = 48
    /// An example explains nothing during its first steps, so that an anomaly is not compared with its own beginning.
    private static let settlingSteps: Float = 8
    /// An example is forgotten after so many steps without a match: two weeks of five-minute steps.
    private static let memorySteps: Float = 4_032

    private var examples: [Example] = []
    private var step: Float = 0
    private var squaredRadius = 0.0

    /// Learns a shape, and returns its distance from the nearest settled example in radii, which count as at least `noise`.
    mutating func learn(_ shape: Shape, noise: Double) -> Double? {
        step += 1
        var (nearest, least, leastSettled) = (0, Double.infinity, Double.infinity)
        for index in examples.indices {
            let distance = examples[index].shape.squaredDistance(to: shape)
            if distance < least { (nearest, least) = (index, distance) }
            if distance < leastSettled, step - examples[index].addedStep >= Self.settlingSteps {
                leastSettled = distance
            }
        }
        let radius = max(squaredRadius.squareRoot(), noise)
        // The radius shrinks until the next merge, so that it recovers once the examples of an anomaly are forgotten.
        squaredRadius *= 1 - 4 / Double(Self.memorySteps)
        if least <= squaredRadius {
            examples[nearest].matchedStep = step
        } else {
            add(shape)
        }
        return leastSettled.isFinite && radius > 0 ? leastSettled.squareRoot() / radius : nil
    }

    private mutating func add(_ shape: Shape) {
        examples.removeAll { [step] in step - $0.matchedStep > Self.memorySteps }
        examples.append(Example(shape: shape, addedStep: step, matchedStep: step))
        guard examples.count > Self.examplesMax else { return }
        var (older, newer, least) = (0, 1, Double.infinity)
        for second in examples.indices {
            for first in 0..<second {
                let distance = examples[first].shape.squaredDistance(to: examples[second].shape)
                if distance < least { (older, newer, least) = (first, second, distance) }
            }
        }
        squaredRadius = least
        examples[older].matchedStep = max(examples[older].matchedStep, examples[newer].matchedStep)
        examples.remove(at: newer)
    }
}

extension ShapeMemory: Codable {
    private enum CodingKeys: String, CodingKey {
        case examples, step
        case squaredRadius = "squared_radius"
    }

    private static let numbersPerExample = 7

    func encode(to encoder: any Encoder) throws {
        let numbers = examples.flatMap { example in
            let shape = example.shape
            return [
                shape.spike, shape.rise, shape.trend, shape.level, shape.roughness, example.addedStep,
                example.matchedStep,
            ]
        }
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(PackedNumbers(numbers), forKey: .examples)
        try container.encode(Double(step), forKey: .step)
        try container.encode(squaredRadius, forKey: .squaredRadius)
    }

    init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        let numbers = try container.decode(PackedNumbers<Float>.self, forKey: .examples).values
        step = Float(try container.decode(Double.self, forKey: .step))
        squaredRadius = try container.decode(Double.self, forKey: .squaredRadius)
        guard numbers.count.isMultiple(of: Self.numbersPerExample), numbers.allSatisfy(\.isFinite), squaredRadius >= 0,
            numbers.count <= Self.examplesMax * Self.numbersPerExample
        else {
            throw DecodingError.dataCorruptedError(
                forKey: .examples, in: container, debugDescription: "expected up to \(Self.examplesMax) shapes")
        }
        examples = stride(from: 0, to: numbers.count, by: Self.numbersPerExample).map { first in
            Example(
                shape: Shape(
                    spike: numbers[first], rise: numbers[first + 1], trend: numbers[first + 2],
                    level: numbers[first + 3], roughness: numbers[first + 4]),
                addedStep: numbers[first + 5], matchedStep: numbers[first + 6])
        }
    }
}
