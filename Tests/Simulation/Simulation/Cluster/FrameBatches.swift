import NodeCore
import Wire

/// Joins the frames about single keys that reach a node at one moment into a batch for each connection, as its transport does.
struct FrameBatches {
    private var batches: [NodeInput] = []

    /// Returns false for an input that is handled alone.
    mutating func add(_ input: NodeInput) -> Bool {
        guard let frame = input.batchedFrame else { return false }
        for index in batches.indices {
            switch (batches[index], input) {
            case (.requests(let channel, let peer, let frames), .request(let other, _, _, _)) where channel == other:
                batches[index] = .requests(channel, peer: peer, frames + [frame])
            case (.answers(let node, let frames), .answer(let other, _, _)) where node == other:
                batches[index] = .answers(from: node, frames + [frame])
            default: continue
            }
            return true
        }
        if case .request(let channel, let peer, _, _) = input {
            batches.append(.requests(channel, peer: peer, [frame]))
        }
        if case .answer(let node, _, _) = input { batches.append(.answers(from: node, [frame])) }
        return true
    }

    mutating func next() -> NodeInput? { batches.isEmpty ? nil : batches.removeFirst() }
}

extension NodeInput {
    fileprivate var batchedFrame: Frame? {
        switch self {
        case .request(_, _, let header, let message), .answer(_, let header, let message):
            message.type.isBatched ? Frame(header: header, message: message) : nil
        default: nil
        }
    }
}

extension Scenario {
    private static let batchDice: UInt64 = 51

    /// Whether nodes handle frames in batches, and stamp those of one step alike. Otherwise they act as version 0.2 does.
    var batchesFrames: Bool {
        var dice = Dice(seed: seed, Self.batchDice)
        return dice.chance(0.4)
    }
}
