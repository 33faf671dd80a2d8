import CExpat

/// Parses XML in chunks with Expat. It refuses document types, so no entity is expanded and no other file is opened.
package final class XMLReader {
    /// What the parser found. Names have no namespace prefix.
    package enum Event {
        case start(String, attributes: Attributes)
        /// `text` is the character data since the previous tag.
        case end(String, text: String)
    }

    /// The attributes of an element.
    package struct Attributes {
        fileprivate var pairs: [(name: String, value: String)] = []

        /// The value of the attribute with this name.
        package subscript(_ name: String) -> String? { pairs.first { $0.name == name }?.value }
    }

    private let parser: XML_Parser
    private var events: [(event: Event, line: Int)] = []
    private var text: [UInt8] = []
    private var names: [String: String] = [:]
    private var depth = 0
    private var bytesSinceTag = 0
    private var problem: FileProblem?

    /// Passes the events of a document, with their lines, to `body` until it returns false.
    package static func read(
        _ source: some ChunkSource, progress: ByteSource.Progress, _ body: (Event, _ line: Int) throws -> Bool
    ) throws {
        let reader = try XMLReader()
        var wantsMore = true
        try source.scan(progress: progress) { chunk in
            wantsMore = try reader.parse(chunk, isLast: false).allSatisfy { try body($0.event, $0.line) }
            return wantsMore
        }
        if wantsMore { _ = try reader.parse([], isLast: true).allSatisfy { try body($0.event, $0.line) } }
    }

    private init() throws(FileProblem) {
        // The declaration may name an encoding from which the text has been converted.
        guard let parser = XML_ParserCreate("UTF-8") else { throw FileProblem("there is no memory for an XML parser") }
        self.parser = parser
        XML_SetUserData(parser, Unmanaged.passUnretained(self).toOpaque())
        XML_SetStartElementHandler(parser) { reader, name, attributes in XMLReader.at(reader)?.start(name, attributes) }
        XML_SetEndElementHandler(parser) { reader, name in XMLReader.at(reader)?.end(name) }
        XML_SetCharacterDataHandler(parser) { reader, bytes, length in
            XMLReader.at(reader)?.text += UnsafeRawBufferPointer(start: bytes, count: Int(length))
        }
        XML_SetStartDoctypeDeclHandler(parser) { reader, _, _, _, _ in
            XMLReader.at(reader)?.stop("has a DOCTYPE, whose entities could expand without limit: remove it")
        }
    }

    deinit { XML_ParserFree(parser) }

    private static func at(_ pointer: UnsafeMutableRawPointer?) -> XMLReader? {
        pointer.map { Unmanaged<XMLReader>.fromOpaque($0).takeUnretainedValue() }
    }

    private var line: Int { Int(XML_GetCurrentLineNumber(parser)) }

    private func parse(_ chunk: [UInt8], isLast: Bool) throws(FileProblem) -> [(event: Event, line: Int)] {
        events = []
        bytesSinceTag += chunk.count
        let status = chunk.withUnsafeBytes {
            XML_Parse(parser, $0.baseAddress?.assumingMemoryBound(to: CChar.self), Int32($0.count), isLast ? 1 : 0)
        }
        if let problem { throw problem }
        guard status == XML_STATUS_OK else {
            if isLast { throw .truncated("the XML ends in line \(line) before its elements are closed") }
            throw FileProblem(
                "line \(line) is not valid XML: \(String(cString: XML_ErrorString(XML_GetErrorCode(parser))))")
        }
        guard bytesSinceTag <= TableLimits.xmlTokenBytes else {
            throw FileProblem("the XML has a tag or text longer than \(TableLimits.xmlTokenBytes >> 20) MiB")
        }
        return events
    }

    private func start(_ name: UnsafePointer<CChar>?, _ pointers: UnsafeMutablePointer<UnsafePointer<CChar>?>?) {
        var attributes = Attributes()
        var next = pointers
        while let pair = next, let name = pair[0], let value = pair[1] {
            attributes.pairs.append((localName(name), String(cString: value)))
            next = pair + 2
        }
        depth += 1
        if depth > TableLimits.xmlDepth { stop("nests more than \(TableLimits.xmlDepth) elements") }
        append(.start(localName(name), attributes: attributes))
    }

    private func end(_ name: UnsafePointer<CChar>?) {
        depth -= 1
        append(.end(localName(name), text: String(decoding: text, as: UTF8.self)))
    }

    private func append(_ event: Event) {
        events.append((event, line))
        text.removeAll(keepingCapacity: true)
        bytesSinceTag = 0
    }

    private func localName(_ pointer: UnsafePointer<CChar>?) -> String {
        let name = pointer.map { String(cString: $0) } ?? ""
        if let known = names[name] { return known }
        if names.count >= TableLimits.xmlNames || name.utf8.count > 1_000 { stop("has too many or too long names") }
        let local = String(name.split(separator: ":").last ?? "")
        names[name] = local
        return local
    }

    private func stop(_ reason: String) {
        problem = problem ?? FileProblem("the XML \(reason)")
        XML_StopParser(parser, 0)
    }
}
