import JSON

/// The typed attributes of a message. A record's header holds them as the JSON protocol writes them.
struct MessageAttributes: Sendable {
    struct Attribute: Sendable {
        let name: String
        /// `String`, `Number` or `Binary`, perhaps with a label after a dot.
        let type: String
        let value: [UInt8]

        var isBinary: Bool { type.utf8.starts(with: "Binary".utf8) }
    }

    /// In the order of their names, which the digest needs.
    private(set) var all: [Attribute] = []

    init() {}

    init(_ members: [(name: String, value: SQSInput)]) throws(SQSError) {
        guard members.count <= SQSLimits.messageAttributesMax else {
            throw SQSError(
                .invalidParameterValue,
                "a message has at most \(SQSLimits.messageAttributesMax) attributes, found \(members.count)")
        }
        for (name, value) in members { set(try Attribute(name, value)) }
        guard all.count == members.count else {
            throw SQSError(.invalidParameterValue, "two attributes have the same name")
        }
    }

    /// Nil for a header that a native program has filled with something else.
    init?(header: [UInt8]) {
        guard case .json(.object(let object))? = try? SQSInput(json: header) else { return nil }
        try? self.init(object.members.map { ($0.name, .json($0.value)) })
    }

    var isEmpty: Bool { all.isEmpty }

    /// What they add to their message's size, in bytes.
    var byteCount: Int { all.reduce(0) { $0 + $1.name.utf8.count + $1.type.utf8.count + $1.value.count } }

    var output: SQSOutput { .map(element: "MessageAttribute", all.map { ($0.name, $0.output) }) }

    mutating func set(_ attribute: Attribute) {
        all.removeAll { $0.name.utf8.elementsEqual(attribute.name.utf8) }
        all.insert(
            attribute, at: all.firstIndex { attribute.name.utf8.lexicographicallyPrecedes($0.name.utf8) } ?? all.count)
    }

    /// Keeps those that a receive asks for: by name, by a prefix before `.*`, or all.
    mutating func select(_ patterns: [String]) {
        all.removeAll { attribute in
            !patterns.contains {
                ["All", "ALL", "*", attribute.name].contains($0)
                    || $0.hasSuffix(".*") && attribute.name.starts(with: $0.dropLast(2))
            }
        }
    }

    /// The MD5 digest that clients check.
    func digest() throws(SQSError) -> String {
        var bytes: [UInt8] = []
        func append(_ field: [UInt8]) {
            withUnsafeBytes(of: UInt32(field.count).bigEndian) { bytes += $0 }
            bytes += field
        }
        for attribute in all {
            append(Array(attribute.name.utf8))
            append(Array(attribute.type.utf8))
            bytes.append(attribute.isBinary ? 2 : 1)
            append(attribute.value)
        }
        return try SQSDigest.md5.text(of: bytes)
    }
}

extension MessageAttributes.Attribute {
    private static let labelBytesMax = 256

    fileprivate init(_ name: String, _ input: SQSInput) throws(SQSError) {
        guard name.utf8.count <= Self.labelBytesMax,
            name.split(separator: ".", omittingEmptySubsequences: false).allSatisfy(SQSText.isInternationalWord),
            !["aws.", "amazon."].contains(where: name.lowercased().hasPrefix)
        else {
            throw .invalid(
                "An attribute's name",
                expected:
                    "up to 256 bytes of letters, digits, '-', '_' and single dots between them, without AWS. or Amazon. in front",
                found: name)
        }
        let type = try input.text("DataType") ?? ""
        let base = type.prefix { $0 != "." }
        guard ["String", "Number", "Binary"].contains(base), type.utf8.count <= Self.labelBytesMax,
            SQSText.isCarried(type)
        else {
            throw .invalid("The DataType of \(name)", expected: "String, Number or Binary", found: type)
        }
        for list in ["StringListValue", "BinaryListValue"] where try !input.list("\(list)s", element: list).isEmpty {
            throw .unsupported("\(list)s")
        }
        let field = base == "Binary" ? "BinaryValue" : "StringValue"
        let text = try input.text(field) ?? ""
        let (value, expected): ([UInt8]?, String) =
            switch base {
            case "Binary": (Base64.decode(text), "base64")
            case "Number": (Self.isDecimal(text) ? Array(text.utf8) : nil, "a decimal number")
            default: (SQSText.isCarried(text) ? Array(text.utf8) : nil, "a text without control characters")
            }
        guard let value, !value.isEmpty else {
            throw .invalid("The \(field) of \(name)", expected: expected, found: text)
        }
        self.init(name: name, type: type, value: value)
    }

    private static func isDecimal(_ text: String) -> Bool {
        text.utf8.allSatisfy("0123456789+-.eE".utf8.contains) && Double(text)?.isFinite == true
    }

    fileprivate var output: SQSOutput {
        let text = isBinary ? Base64.encode(value) : String(decoding: value, as: UTF8.self)
        return .structure([(isBinary ? "BinaryValue" : "StringValue", .text(text)), ("DataType", .text(type))])
    }
}
