import ArgumentParser
import Gateway

/// What a new token or user may do: either a role or grants.
struct RightsOptions: ParsableArguments {
    @Option(help: "What it may do in the whole cluster: client, operator or admin.") var role: AccessRole?
    @Option(
        help: ArgumentHelp(
            "A grant in place of a role; repeat it for more. \(Grant.help)", valueName: "grant"),
        transform: Grant.parse)
    var allow: [Grant] = []
    @Flag(help: "Permit reading everything and changing nothing: the same as --allow 'read:*:*'.") var readOnly = false

    func validate() throws {
        let hasGrants = readOnly || !allow.isEmpty
        if role == nil, !hasGrants { throw ValidationError("say what it may do: --role, --allow or --read-only") }
        if role != nil, hasGrants {
            throw ValidationError("grants take the place of a role: give either --role, or --allow and --read-only")
        }
    }

    /// The account that these options describe.
    func identity(_ name: String) -> Identity {
        Identity(
            name: name, role: role ?? .open,
            grants: role == nil ? Grants(allow + (readOnly ? [.readEverything] : [])) : nil)
    }
}

extension Grant {
    static let help =
        "A grant is VERB:KIND:NAME; a name that ends in * is a prefix. Verbs: read, write, publish (topics), view and manage (topics and queues). Kinds: "
        + Applications.resourceKinds.map(\.name).joined(separator: ", ") + "."

    /// Parses an argument, with the kinds of this program's applications.
    @Sendable static func parse(_ text: String) throws -> Grant {
        do { return try Grant(text, kinds: Applications.resourceKinds) } catch { throw ValidationError("\(error)") }
    }
}
