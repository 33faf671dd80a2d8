import EnergyGuardRules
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
    init(_ fields: inout FieldReader, limits: ReadingLimits) {
        fields.refuseOthers(than: ["name", "main", "nodes", "version"])
        let tree = MeterTree(
            name: fields.has("name") ? fields.text("name", bytesMax: FloorDocument.nameBytesMax) : nil,
            main: fields.has("main") ? fields.whole("main", limits.floors) : nil,
            entries: fields.objects("nodes", most: MeterTree.entriesMax) { Self.entry(&$0, limits: limits) })
        fields.addIfValid(tree.problems)
        self.init(tree: tree)
    }

    private static func entry(_ fields: inout FieldReader, limits: ReadingLimits) -> MeterTree.Entry? {
        func node(_ name: String, isGroup: Bool) -> MeterTree.Node? {
            isGroup
                ? fields.text(name, bytesMax: FloorDocument.nameBytesMax).map { .group($0) }
                : fields.whole(name, limits.floors).map { .meter($0) }
        }
        let isGroup = fields.has("group")
        fields.refuseOthers(than: isGroup ? ["group", "parent"] : ["floor", "parent", "reversed"])
        let isUnderGroup = if case .string = fields.object["parent"] { true } else { false }
        let parent = fields.has("parent") ? node("parent", isGroup: isUnderGroup) : nil
        let isReversed: Bool? =
            fields.has("reversed")
            ? fields.member("reversed", "true or false") { if case .bool(let flag) = $0 { flag } else { nil } } : nil
        return node(isGroup ? "group" : "floor", isGroup: isGroup).map {
            MeterTree.Entry($0, parent: parent, isReversed: isReversed ?? false)
        }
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
