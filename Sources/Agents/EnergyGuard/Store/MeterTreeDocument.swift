import EnergyGuardRules
import Gateway
import JSON
import Wire

/// The meter tree as JSON: `{"name":"Office","main":100,"nodes":[{"floor":31,"parent":3},{"group":"Annex"}]}`.
struct MeterTreeDocument: BuildingDocument, Equatable {
    static let key = Key("energy:meters")
    static let unset = Self(tree: MeterTree())

    var tree: MeterTree

    func writeMembers(to writer: inout JSONWriter) {
        if let name = tree.name { writer.member("name", name) }
        if let main = tree.main { writer.member("main", main) }
        writer.name("nodes")
        writer.array { writer in
            for entry in tree.entries {
                writer.object {
                    $0.members(node: entry.node, parent: entry.parent)
                    if entry.isReversed { $0.member("reversed", true) }
                }
            }
        }
    }
}

extension MeterTreeDocument {
    static func schema(_ limits: ReadingLimits) -> Schema {
        let meter = Schema.closed([
            .required("floor", .whole(limits.floors)), parent(limits),
            .optional("reversed", .flag, "True if the meter counts generated energy as drawn."),
        ]).when { !$0.has("group") }
        let group = Schema.closed([.required("group", .label, "The name of a sum without a meter."), parent(limits)])
        return .closed([
            .optional("name", .label, "The name of the site or building."),
            .optional(
                "main", .whole(limits.floors), "The meter at the grid connection. Without it, the root is a sum."),
            .optional(
                "nodes", .list(.either([meter, group]), 0...MeterTree.entriesMax),
                "A meter that is not listed is directly under the root."),
        ]).alsoAccepting([versionMember]).named("MeterTree")
    }

    static func parent(_ limits: ReadingLimits) -> Schema.Member {
        .optional(
            "parent", .either([.whole(limits.floors), .label]), "A meter's number or a group's name. Default: the root."
        )
    }

    init(_ body: BodyValue) throws(EnergyInputError) {
        func node(_ value: BodyValue) -> MeterTree.Node {
            if case .string(let name) = value.json { .group(name) } else { .meter(value.whole) }
        }
        let entries = body.given("nodes")?.elements.map {
            MeterTree.Entry(
                node($0.given("group") ?? $0["floor"]), parent: $0.given("parent").map(node),
                isReversed: $0.given("reversed")?.flag ?? false)
        }
        tree = MeterTree(name: body.given("name")?.text, main: body.given("main")?.whole, entries: entries ?? [])
        guard tree.problems.isEmpty else { throw .invalid(tree.problems) }
    }
}

extension JSONWriter {
    /// Writes `floor` or `group`, and `parent` as a meter's number or a group's name. The site has neither.
    mutating func members(node: MeterTree.Node, parent: MeterTree.Node?) {
        if let floor = node.floor { member("floor", floor) }
        if case .group(let name) = node { member("group", name) }
        if let floor = parent?.floor { member("parent", floor) }
        if case .group(let name) = parent { member("parent", name) }
    }
}
