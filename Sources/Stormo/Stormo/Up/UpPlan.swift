import ApplicationKit
import CommandKit
import Settings
import Wire
import WireTransport

/// What `stormo up` runs: computed from the settings and what an earlier start left.
struct UpPlan: Sendable {
    /// A child to run.
    struct Child: Sendable, Hashable {
        /// Its name: `node-1`, `gateway-1`, or an agent's.
        let name: String
        /// Its place in the order of things.
        let tier: ChildTier
        /// Its arguments.
        let arguments: [String]
        /// The program; nil for `stormo` itself.
        var executable: String?
    }

    /// First port that is tried for a node.
    static let nodePortFirst = 7_400
    /// First port that is tried for a gateway.
    static let gatewayPortFirst = 8_080

    /// The children, first those that are started first.
    let children: [Child]
    /// Ports and cluster, without processes.
    let state: UpState

    /// Puts the children of a cluster together, each with the arguments that are its own; what all share goes through
    /// the environment. `applications` are the names of those that run. With a balancer the first of the gateways' ports is its.
    /// Each agent decides by `isGiven` whether it runs.
    init(
        state: UpState, directory: UpDirectory, applications: Set<String>, balancer: Balancer? = nil,
        isGiven: (SettingDefinition) -> Bool = { _ in false }
    ) {
        let seeds = state.seeds.map(\.description).joined(separator: ",")
        var children: [Child] = []
        for (index, address) in state.seeds.enumerated() {
            let name = "node-\(index + 1)"
            children.append(
                Child(
                    name: name, tier: .node,
                    arguments: [
                        "node", "--name", name, "--listen", "\(address)", "--advertise", "\(address)", "--seeds", seeds,
                        "--data",
                        directory.nodePath(name), "--bootstrap-expect", "\(state.nodePorts.count)",
                    ]))
        }
        if let balancer {
            children.append(
                Child(
                    name: "balancer", tier: .gateway,
                    arguments: balancer.arguments(configuration: directory.balancerPath),
                    executable: Balancer.shell))
        }
        for (index, port) in state.gatewayPorts.dropFirst(balancer == nil ? 0 : 1).enumerated() {
            children.append(
                Child(
                    name: "gateway-\(index + 1)", tier: .gateway,
                    arguments: [
                        "gateway", "--name", "gateway-\(index + 1)", "--seeds", seeds, "--listen", "127.0.0.1:\(port)",
                    ]))
        }
        for application in Applications.all where applications.contains(application.name) {
            for agent in application.agents where agent.isStartedByUp(isGiven: isGiven) {
                // With a name that stays, one that is started again need not wait for what it held before.
                children.append(
                    Child(
                        name: agent.name, tier: .agent,
                        arguments: ["agent", agent.name, "--name", agent.name, "--seeds", seeds]))
            }
        }
        self.children = children
        self.state = state
    }

    /// The ports and the cluster of this start: those of an earlier one where there was one, else free ones.
    ///
    /// - Parameters:
    ///   - http: the port of the first gateway when somebody gave one; 0 for any free one.
    ///   - reserve: reserves a port, or gives who has it.
    static func state(
        earlier: UpState?, cluster: String, nodes: Int?, gateways: Int, http: Int?, defaultNodes: Int,
        reserve: (_ port: Int) -> PortHolder?
    ) throws(ConfigurationError) -> UpState {
        if let earlier {
            guard nodes == nil || nodes == earlier.nodePorts.count else {
                throw .refused(
                    "this data directory holds a cluster of \(earlier.nodePorts.count) nodes: leave --nodes out, or use another --data"
                )
            }
            guard earlier.cluster == cluster else {
                throw .refused(
                    "this data directory holds the cluster \"\(earlier.cluster)\", not \"\(cluster)\": leave --cluster out, or use another --data"
                )
            }
        }
        let nodePorts = try nodePorts(earlier, count: nodes ?? defaultNodes, reserve)
        let gatewayPorts: [Int]
        if let http, http > 0 {
            gatewayPorts = (http..<http + gateways).map { $0 }
            for port in gatewayPorts {
                guard port <= 65_535 else {
                    throw .refused("there is no port \(port) for a gateway: give another --http")
                }
                guard !nodePorts.contains(port) else {
                    throw .refused("port \(port) is a node's: give another --http")
                }
                if let holder = reserve(port) {
                    throw .refused(
                        "port \(port) for a gateway is taken by \(holder): give another one with --http PORT")
                }
            }
        } else {
            // Those used before, as far as they are free: people have the address of a page in their browsers.
            let previous = http == nil ? earlier?.gatewayPorts ?? [] : []
            let kept = previous.prefix(gateways).filter { reserve($0) == nil }
            gatewayPorts = try kept + free(gateways - kept.count, from: gatewayPortFirst, reserve)
        }
        return UpState(cluster: cluster, nodePorts: nodePorts, gatewayPorts: gatewayPorts)
    }

    /// Nodes keep their ports, since the others and their clients know them by these.
    private static func nodePorts(
        _ earlier: UpState?, count: Int, _ reserve: (Int) -> PortHolder?
    ) throws(ConfigurationError) -> [Int] {
        guard let ports = earlier?.nodePorts else { return try free(count, from: nodePortFirst, reserve) }
        for (index, port) in ports.enumerated() {
            guard let holder = reserve(port) else { continue }
            throw .refused("port \(port) of node-\(index + 1) is taken by \(holder): stop that and try again")
        }
        return ports
    }

    private static func free(
        _ count: Int, from start: Int, _ reserve: (Int) -> PortHolder?
    ) throws(ConfigurationError) -> [Int] {
        var found: [Int] = []
        var port = start
        while found.count < count {
            guard port <= Ports.last else { throw .refused("no \(count) free ports from \(start) to \(Ports.last)") }
            if reserve(port) == nil { found.append(port) }
            port += 1
        }
        return found
    }

    /// The environment of all children: that of this process, with what was given to `up` as flags, and without a
    /// secret where the file of one is named.
    static func environment(
        _ own: [String: String], flags: [String: String], definitions: [SettingDefinition], secretPath: String?
    ) -> [String: String] {
        var environment = own
        for definition in definitions where definition.section != .up && definition.channels.contains(.environment) {
            if let text = flags[definition.key] { environment[definition.variable] = text }
        }
        if let secretPath {
            environment[CommonSettings.secretFile.definition.variable] = secretPath
            environment[CommonSettings.secret.definition.variable] = nil
        }
        environment[InternalVariables.lifeline] = "stdin"
        return environment
    }
}
