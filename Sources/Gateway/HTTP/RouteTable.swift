import HTTPTypes

/// All routes, found by path first and method second, so that a wrong method can be distinguished from a wrong path.
struct RouteTable: Sendable {
    /// What a path and a method lead to.
    enum Match {
        case found(Route, parameters: [(name: String, value: String)])
        /// The path exists, for these methods.
        case otherMethods([HTTPRequest.Method])
        case unknownPath
        /// The path's percent-encoding is broken.
        case malformedPath
    }

    private enum Segment: Hashable, Sendable {
        case literal(String)
        case parameter(String)
        case rest(String)
    }

    private struct Entry: Sendable {
        let segments: [Segment]
        let route: Route

        /// Literals go before parameters, and these before the rest.
        var rank: [Int] {
            segments.map {
                switch $0 {
                case .literal: 0
                case .parameter: 1
                case .rest: 2
                }
            }
        }
    }

    /// By first segment; patterns never begin with a parameter.
    private let entries: [String: [Entry]]

    init(_ routes: [Route]) {
        var entries: [String: [Entry]] = [:]
        for route in routes {
            let segments = route.path.dropFirst().split(separator: "/", omittingEmptySubsequences: false).map(
                Self.segment)
            guard case .literal(let first) = segments.first else {
                preconditionFailure("the route \(route.path) does not begin with a fixed segment")
            }
            entries[first, default: []].append(Entry(segments: segments, route: route))
        }
        self.entries = entries.mapValues { entries in
            entries.sorted { $0.rank.lexicographicallyPrecedes($1.rank) }
        }
    }

    private static func segment(_ text: Substring) -> Segment {
        guard text.hasPrefix("{"), text.hasSuffix("}") else { return .literal(String(text)) }
        let name = text.dropFirst().dropLast()
        return name.hasSuffix("...") ? .rest(String(name.dropLast(3))) : .parameter(String(name))
    }

    /// Finds the route of a path as it was sent, still percent-encoded. `HEAD` is answered by what answers `GET`.
    func match(_ method: HTTPRequest.Method, _ path: some StringProtocol) -> Match {
        var rest = Sent(Substring(path))
        guard let first = rest.next(), let firstName = PercentCoding.decoded(first) else { return .malformedPath }
        let candidates = entries[firstName] ?? []
        for entry in candidates where entry.route.method == method || (method == .head && entry.route.method == .get) {
            if case .yes(let parameters) = Self.parameters(entry.segments.dropFirst(), rest) {
                return .found(entry.route, parameters: parameters)
            }
        }
        var methods: [HTTPRequest.Method] = []
        for entry in candidates {
            switch Self.parameters(entry.segments.dropFirst(), rest) {
            case .no: continue
            case .malformed: return .malformedPath
            case .yes: if !methods.contains(entry.route.method) { methods.append(entry.route.method) }
            }
        }
        if methods.isEmpty { return .unknownPath }
        if methods.contains(.get) { methods.append(.head) }
        return .otherMethods(methods)
    }

    /// The segments of a path that were not looked at yet; empty ones count.
    private struct Sent {
        /// What is left behind the last slash; nil at the end.
        private(set) var rest: Substring?

        init(_ path: Substring) { rest = path.isEmpty ? nil : path[path.utf8.index(after: path.startIndex)...] }

        mutating func next() -> Substring? {
            guard let text = rest else { return nil }
            guard let slash = text.utf8.firstIndex(of: UInt8(ascii: "/")) else {
                rest = nil
                return text
            }
            rest = text[text.utf8.index(after: slash)...]
            return text[..<slash]
        }
    }

    private enum Fit {
        case no
        case malformed
        case yes([(name: String, value: String)])
    }

    private static func parameters(_ segments: ArraySlice<Segment>, _ sent: Sent) -> Fit {
        var sent = sent
        var parameters: [(name: String, value: String)] = []
        for segment in segments {
            switch segment {
            case .rest(let name):
                guard let rest = sent.rest else { return .no }
                guard let value = PercentCoding.decoded(rest) else { return .malformed }
                parameters.append((name, value))
                return .yes(parameters)
            case .literal(let text):
                guard let part = sent.next(), part == text || PercentCoding.decoded(part) == text else { return .no }
            case .parameter(let name):
                guard let part = sent.next(), !part.isEmpty else { return .no }
                guard let value = PercentCoding.decoded(part) else { return .malformed }
                parameters.append((name, value))
            }
        }
        return sent.rest == nil ? .yes(parameters) : .no
    }
}
