package import ArgumentParser

/// The commands that need only a client of the cluster, each list in the order of `stormo --help`.
package enum ClientCommands {
    /// Those that use and manage a cluster.
    package static let everyday: [any ParsableCommand.Type] = [
        StatusCommand.self, KeyCommand.self, TopicCommand.self, GroupCommand.self, QueueCommand.self,
        ScheduleCommand.self, RingCommand.self,
        MemberCommand.self, RepairCommand.self, ClockCommand.self, LockCommand.self, TransactionCommand.self,
    ]
    /// Those that look for the cause of a problem.
    package static let diagnostic: [any ParsableCommand.Type] = [
        DoctorCommand.self, DebugCommand.self, WireCommand.self, TraceCommand.self,
    ]
}
