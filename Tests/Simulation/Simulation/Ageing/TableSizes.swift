/// The number of elements of every collection within a value, by the path of its field. Reflection finds them, so a new table is
/// counted without being named.
struct TableSizes {
    private(set) var counts: [String: Int] = [:]
    private var visited: Set<ObjectIdentifier> = []

    init(of value: Any, named name: String) { add(value, at: name) }

    private mutating func add(_ value: Any, at path: String) {
        guard !(value is MemoryStore || value is [UInt8]) else { return }
        let mirror = Mirror(reflecting: value)
        switch mirror.displayStyle {
        case .class: guard visited.insert(ObjectIdentifier(value as AnyObject)).inserted else { return }
        case .collection, .dictionary, .set: counts[path, default: 0] += mirror.children.count
        default: break
        }
        for child in mirror.children {
            add(child.value, at: mirror.displayStyle == .optional ? path : "\(path).\(child.label ?? "*")")
        }
    }
}
