import JSON
import StormoClient
import Wire

@testable import Gateway

struct StreamViolation: Error, CustomStringConvertible {
    let description: String

    init(_ description: String) { self.description = description }
}

/// What a client makes of a watch's bytes, across its connections.
struct WatchClientModel {
    private(set) var lastEventID: String?
    private(set) var states: [Key: KeyState] = [:]
    private(set) var repeats = 0
    private(set) var syncs = 0

    static func view(of patterns: [NamePattern]) -> WatchView {
        let shape = WatchView.Shape(patterns: patterns, tag: "t", hidesOtherKeys: false, marksSync: true)
        return WatchView(shape, isStateful: false, translate: WatchRoutes.event)
    }

    static func cell(at time: HybridTime, padding: Int?) -> Cell {
        let content = padding.map { Cell.Content.value(Array("\"\(String(repeating: "x", count: $0))\"".utf8)) }
        return Cell(
            version: Ballot(time: time, node: NodeID(1)), base: nil, content: content ?? .tombstone, expiryMs: nil)
    }

    var id: WatchID { lastEventID.flatMap { WatchID($0, tag: "t") } ?? WatchID() }

    mutating func receive(_ bytes: [UInt8]) throws {
        for block in String(decoding: bytes, as: UTF8.self).split(separator: "\n\n") where block != ":" {
            let lines = block.split(separator: "\n").map { String($0.drop { $0 != " " }.dropFirst()) }
            lastEventID = lines[0]
            if lines[1] == "reset" { states = [:] }
            if lines[1] == "synced" { syncs += 1 }
            guard case .object(let data) = try JSONValue(parsing: Array(lines[2].utf8)),
                case .string(let name)? = data["key"],
                case .string(let text)? = data["version"], let version = Ballot(text)
            else { continue }
            let state = KeyState(version: version, isGone: lines[1] == "delete")
            let known = states.updateValue(state, forKey: Key(name))
            if let known, known > state { throw StreamViolation("\(name) has gone back") }
            if known == state { repeats += 1 }
        }
    }

    func check(against cells: [Key: Cell], in view: WatchView) throws {
        let expected = cells.filter { view.covers($0.key) }.mapValues(KeyState.init)
        guard states.filter({ !$0.value.isGone }) == expected.filter({ !$0.value.isGone }) else {
            throw StreamViolation("a client does not have the latest states")
        }
    }
}
