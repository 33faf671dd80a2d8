import CommandKit
import JSON
import Wire
import WireProbe

/// A message's fields as people type them: one JSON object, or `name=value` for each field.
enum MessageArguments {
    /// The fields as one value. A name with dots leads into structures: `change.kind=put`. A value that reads as a JSON number,
    /// true, false, null, an array or an object is that; all else is text, in which `\xNN` stands for a byte.
    static func value(_ arguments: [String]) throws(MessageError) -> JSONValue {
        if arguments.count == 1, let only = arguments.first, only.first == "{" {
            do throws(JSONError) { return try JSONValue(parsing: Array(only.utf8)) } catch {
                throw MessageError("the fields are not JSON: \(error)")
            }
        }
        var root = Node()
        for argument in arguments {
            guard let equals = argument.firstIndex(of: "="), equals > argument.startIndex else {
                throw MessageError("'\(argument)' is no field: give name=value, or one JSON object")
            }
            let path = argument[..<equals].split(separator: ".").map(String.init)
            try root.set(path[...], text: String(argument[argument.index(after: equals)...]), argument)
        }
        var writer = JSONWriter()
        root.write(to: &writer)
        do throws(JSONError) { return try JSONValue(parsing: writer.bytes) } catch {
            throw MessageError("the fields make no JSON: \(error)")
        }
    }

    /// An object that is being put together.
    private struct Node {
        private var names: [String] = []
        private var children: [String: Node] = [:]
        private var text: String?

        mutating func set(_ path: ArraySlice<String>, text: String, _ argument: String) throws(MessageError) {
            guard let first = path.first else {
                guard names.isEmpty, self.text == nil else {
                    throw MessageError("'\(argument)' is there twice, or also has fields of its own")
                }
                self.text = text
                return
            }
            guard self.text == nil else { throw MessageError("'\(argument)' leads into something that is a value") }
            if children[first] == nil { names.append(first) }
            var child = children[first] ?? Node()
            try child.set(path.dropFirst(), text: text, argument)
            children[first] = child
        }

        func write(to writer: inout JSONWriter) {
            guard let text else {
                return writer.object { writer in
                    for name in names {
                        writer.name(name)
                        children[name]?.write(to: &writer)
                    }
                }
            }
            let bytes = Array(text.utf8)
            let isText = text.first == "\"" ? false : (try? JSONValue(parsing: bytes)) == nil
            guard isText else { return writer.raw(bytes) }
            let typed = PrintedBytes.typed(text)
            if let text = String(validating: typed, as: UTF8.self) { return writer.string(text) }
            writer.object { $0.member("hex", Hex.text(typed)) }
        }
    }
}
