import ApplicationKit
import ArgumentParser
import DroneDispatch
import EnergyGuard
import Gateway

/// The applications of this program: a line here adds one.
enum Applications {
    /// In the order in which they are started and shown.
    static let all: [any Application.Type] = [DroneDispatchApplication.self, EnergyGuardApplication.self]

    /// The agents of all of them.
    static let agents: [any Agent.Type] = all.flatMap { $0.agents }
    /// Every kind of resource that a grant can name.
    static let resourceKinds = ResourceKind.builtIn + all.flatMap { $0.resourceKinds }
    /// The commands of all of them.
    static var commands: [any ParsableCommand.Type] { all.flatMap { $0.commands } }
    /// The benchmarks of all of them.
    static var benchmarks: [any ParsableCommand.Type] { all.flatMap { $0.benchmarks } }
}
