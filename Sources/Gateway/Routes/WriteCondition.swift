import HTTPTypes
package import StormoClient
package import Wire

/// What `If-Match` and `If-None-Match` ask of a write.
package enum WriteCondition: Sendable, Hashable {
    /// How a write fails. The compiler does not count a typed `throws` as a use of an import.
    package typealias Failure = ClientError

    /// Nothing.
    case none
    /// There must be no value (`If-None-Match: *`).
    case absent
    /// There must be a value (`If-Match: *`).
    case present
    /// The value must have this version; text that is no version matches nothing.
    case version(String)
    /// The value must have one of these versions.
    case oneOf([String])
    /// Only weak tags were given, which match nothing.
    case weak

    /// Reads the headers of a call.
    package init(_ call: Call) throws(Problem) {
        switch (call.header(.ifMatch), call.header(.ifNoneMatch)) {
        case (nil, nil): self = .none
        case (_?, _?): throw .invalidParameter("If-None-Match", "cannot stand beside If-Match")
        case (nil, let header?):
            guard header.trimmingSpaces == "*" else {
                throw .invalidParameter("If-None-Match", "a write takes * only: the key must be absent")
            }
            self = .absent
        case (let header?, nil):
            switch EntityTag.expected(header) {
            case .any: self = .present
            case .versions(let versions):
                self = versions.isEmpty ? .weak : versions.count == 1 ? .version(versions[0]) : .oneOf(versions)
            case nil: throw .invalidParameter("If-Match", "expected versions in quotes, or *")
            }
        }
    }

    /// Whether a resource with this version may be written; nil stands for one that does not exist.
    func holds(for version: String?) -> Bool {
        switch self {
        case .none: true
        case .absent: version == nil
        case .present: version != nil
        case .version(let expected): version == expected
        case .oneOf(let expected): expected.contains { $0 == version }
        case .weak: false
        }
    }

    /// Makes a write under this condition; 412 with the present version when it does not hold.
    package func apply(
        to key: Key, _ gateway: GatewayContext, _ write: (Condition) async throws(Failure) -> WriteAnswer
    ) async throws -> WriteAnswer {
        switch self {
        case .none: return try await write(.none)
        case .absent: return try await checked(try await write(.absent))
        case .version(let text):
            guard let version = Ballot(text) else {
                throw Problem.preconditionFailed(version: try await present(key, gateway)?.description)
            }
            return try await checked(try await write(.version(version)))
        case .present: return try await whenCurrent(key, gateway, write) { _ in true }
        case .oneOf(let texts):
            let versions = texts.compactMap { Ballot($0) }
            return try await whenCurrent(key, gateway, write) { versions.contains($0) }
        case .weak:
            var problem = Problem.preconditionFailed(version: try await present(key, gateway)?.description)
            problem.detail += "; a weak ETag (W/\"…\") never matches here: send the version without W/"
            throw problem
        }
    }

    private func present(_ key: Key, _ gateway: GatewayContext) async throws(ClientError) -> Ballot? {
        try await gateway.client.get(key)?.version
    }

    /// Writes under the version that is there when it `isExpected`, again when somebody else was first.
    private func whenCurrent(
        _ key: Key, _ gateway: GatewayContext, _ write: (Condition) async throws(ClientError) -> WriteAnswer,
        isExpected: (Ballot) -> Bool
    ) async throws -> WriteAnswer {
        var current = try await present(key, gateway)
        for _ in 0..<gateway.configuration.limits.casAttemptsMax {
            guard let version = current, isExpected(version) else {
                throw Problem.preconditionFailed(version: current?.description)
            }
            let answer = try await write(.version(version))
            if answer.applied { return answer }
            current = VersionedValue(answer.current)?.version
        }
        gateway.metrics.count(.casContended)
        throw Problem.overloaded("others keep changing \(key)")
    }

    private func checked(_ answer: WriteAnswer) async throws(Problem) -> WriteAnswer {
        guard answer.applied else {
            throw .preconditionFailed(version: VersionedValue(answer.current)?.version.description)
        }
        return answer
    }
}
