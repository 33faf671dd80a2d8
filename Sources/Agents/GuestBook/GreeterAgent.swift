import ApplicationKit
import ServiceLifecycle
import Settings
import StormoClient

/// `stormo agent greeter`.
struct GreeterAgent: Agent, Service {
    enum Counter: String, MetricCounter {
        case visits, duplicates

        var help: String {
            switch self {
            case .visits: "Visits counted."
            case .duplicates: "Visits that were delivered again and skipped."
            }
        }
    }

    static let name = "greeter"
    static let summary = "Count the visits of each guest."
    static let settings: [SettingDefinition] = []

    private let context: AgentContext
    private let counters = AgentCounters<Counter>()

    static func service(_ context: AgentContext) -> any Service {
        let greeter = GreeterAgent(context: context)
        context.statistics.add { [counters = greeter.counters] in counters.statistics(prefix: name) }
        return greeter
    }

    func run() async throws {
        let consumer = GroupConsumer(
            client: context.client, topic: GuestStore.visits, group: Self.name, logger: context.logger)
        try await untilEnded {
            try await consumer.run { visits in
                for visit in visits {
                    counters.add(try await GuestStore.count(visit, in: context.client) ? .visits : .duplicates)
                }
            }
        }
    }
}
