/// A form of the Query protocol as a tree: the field `Tag.1.Key` is the member `Key` of the member `1` of the member `Tag`.
struct SQSForm: Sendable, Equatable {
    private(set) var value: String?
    private(set) var members: [String: SQSForm] = [:]

    private init() {}

    /// Parses `application/x-www-form-urlencoded`.
    init(_ body: [UInt8]) throws(SQSError) {
        let fields = body.split(separator: UInt8(ascii: "&"), maxSplits: SQSLimits.fieldsMax)
        guard fields.count <= SQSLimits.fieldsMax else {
            throw SQSError(.malformedQueryString, "the form has more than \(SQSLimits.fieldsMax) fields")
        }
        for field in fields {
            let encodedName = field.prefix { $0 != UInt8(ascii: "=") }
            let name = try Self.decode(encodedName)
            let path = name.utf8.split(separator: UInt8(ascii: "."), maxSplits: SQSLimits.fieldDepthMax)
            let value = try Self.decode(field.dropFirst(encodedName.count + 1))
            guard insert(value, at: path[...]) else {
                throw SQSError(.malformedQueryString, "the form has the field \(SQSError.quoted(name)) twice")
            }
        }
    }

    /// The elements of a list in the order of their numbers. A lone element may lack its number.
    var elements: [SQSForm] {
        let numbered = members.compactMap { name, form in Int(name).map { (rank: ($0, name), form: form) } }
        guard numbered.isEmpty else { return numbered.sorted { $0.rank < $1.rank }.map(\.form) }
        return members.isEmpty && value?.isEmpty != false ? [] : [self]
    }

    private mutating func insert(_ text: String, at path: ArraySlice<Substring.UTF8View>) -> Bool {
        guard let first = path.first else { return exchange(&value, with: text) == nil }
        return members[String(Substring(first)), default: SQSForm()].insert(text, at: path.dropFirst())
    }

    private static func decode(_ bytes: ArraySlice<UInt8>) throws(SQSError) -> String {
        guard let encoded = String(validating: bytes, as: UTF8.self),
            let text = PercentCoding.decoded(encoded, plusIsSpace: true)
        else {
            throw SQSError(.malformedQueryString, "a form must be UTF-8, with two hexadecimal digits after each %")
        }
        return text
    }
}
