package import ArgumentParser

/// The commands that need only a client of the cluster, each list in the order of `stormo --help`.
package enum ClientCommands {
    /// Those that show and manage a cluster.
    package static let cluster: [any ParsableCommand.Type] = [
        StatusCommand.self, DoctorCommand.self, RingCommand.self, MemberCommand.self, RepairCommand.self,
        ClockCommand.self,
    ]
    /// Those that read and change its data.
    package static let data: [any ParsableCommand.Type] = [
        KeyCommand.self, LockCommand.self, TopicCommand.self, GroupCommand.self, QueueCommand.self,
        ScheduleCommand.self, TransactionCommand.self,
    ]
    /// Those that look for the cause of a problem.
    package static let diagnostic: [any ParsableCommand.Type] = [
        DebugCommand.self, WireCommand.self, TraceCommand.self,
    ]
}
