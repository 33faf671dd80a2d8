import Wire

/// A piece of work on topics that takes several register operations.
struct ProcedureID: Hashable {
    let rawValue: UInt64
}

/// Creating, changing, deleting or describing topics, and naming primaries.
struct TopicProcedure {
    /// What it is for.
    enum Aim {
        case describe
        /// To make the topic unless it exists.
        case create(TopicConfiguration)
        /// To add partitions, and to keep the records in another way.
        case alter(TopicConfiguration)
        /// With an id, a topic that has another one stays.
        case delete(TopicID?)
        /// To make this node a partition's primary.
        case elect(ElectPrimary)
    }

    /// What is being waited for.
    enum Stage {
        /// The topic's register.
        case readTopic
        /// Its first value, or another one.
        case writeTopic
        /// Its end.
        case deleteTopic
        /// Pages of topics, of all of them.
        case listTopics
        /// Pages of partitions.
        case listPartitions
        /// The registers of one topic's partitions, each read by its key.
        case readPartitions(left: Int)
        /// Registers of partitions that were missing.
        case createPartitions(left: Int)
        /// Registers of partitions that go.
        case deletePartitions(left: Int)
    }

    let channel: ChannelID
    let request: RequestID
    /// Empty for all topics.
    let name: String
    let aim: Aim
    var stage: Stage
    var topics: [TopicRegister] = []
    var partitions: [(id: PartitionID, configuration: PartitionConfiguration)] = []
    /// The partitions whose registers have no quorum, and why the last one had none.
    var unreadable: (indices: [UInt32], reason: ErrorMessage)?
    /// Whether the topic's register says how many partitions there are.
    var knowsPartitionCount = true
    var hasCreatedPartitions = false
    /// How often somebody else has changed the topic in between.
    var collisions = 0

    /// How many of them are borne.
    static let collisionsMax = 8
    /// More partitions than these are first looked for by a scan, which is cheaper but needs nearly all nodes.
    static let readsMax = 32

    /// The one topic whose partitions can be read by key.
    var countedTopic: TopicRegister? { name.isEmpty || !knowsPartitionCount ? nil : topics.first }

    var isDelete: Bool { if case .delete = aim { true } else { false } }
}

struct TopicAdmin {
    let limits: CoreLimits.Topics
    /// Requests about topics that take several register operations.
    var procedures: [ProcedureID: TopicProcedure] = [:]
    var nextProcedure: UInt64 = 0
    var balancer = PartitionBalancer()

    init(limits: CoreLimits.Topics) { self.limits = limits }

    /// Makes a topic, or finds the existing one.
    mutating func createTopic(
        _ request: CreateTopic, for channel: ChannelID, _ id: RequestID, _ context: inout NodeContext
    ) {
        begin(.create(request.configuration), request.name, channel, id, &context)
    }

    /// Changes how a topic is kept.
    mutating func alterTopic(
        _ request: CreateTopic, for channel: ChannelID, _ id: RequestID, _ context: inout NodeContext
    ) {
        begin(.alter(request.configuration), request.name, channel, id, &context)
    }

    /// Deletes a topic with all its records.
    mutating func deleteTopic(
        _ name: String, only incarnation: TopicID? = nil, for channel: ChannelID, _ id: RequestID,
        _ context: inout NodeContext
    ) {
        begin(.delete(incarnation), name, channel, id, &context)
    }

    /// Makes this node a partition's primary, by an operator's order.
    mutating func electPrimary(
        _ request: ElectPrimary, for channel: ChannelID, _ id: RequestID, _ context: inout NodeContext
    ) {
        guard request.node == context.identity.id else {
            return context.refuse(
                channel, id, .invalid,
                "\(context.identity.name) was asked to make node \(request.node) a primary: ask that node, which knows its log"
            )
        }
        begin(.elect(request), request.topic, channel, id, &context)
    }

    /// Describes one topic, or all by an empty name.
    mutating func describeTopics(_ name: String, for channel: ChannelID, _ id: RequestID, _ context: inout NodeContext)
    {
        begin(.describe, name, channel, id, &context)
    }

    mutating func begin(
        _ aim: TopicProcedure.Aim, _ name: String, _ channel: ChannelID, _ request: RequestID,
        _ context: inout NodeContext
    ) {
        let isListingTopics: Bool = if case .describe = aim { name.isEmpty } else { false }
        guard isListingTopics || TopicInfo.isName(name) else {
            return context.refuse(
                channel, request, .invalid,
                "a topic's name is 1 to \(WireLimits.nameBytesMax) letters, digits, '_', '-' or '.' (not dots alone), found '\(name)'"
            )
        }
        guard procedures.count < context.limits.operationsMax else {
            return context.refuseAsOverloaded(channel, request, "too many requests about topics")
        }
        nextProcedure += 1
        let id = ProcedureID(rawValue: nextProcedure)
        procedures[id] = TopicProcedure(
            channel: channel, request: request, name: name, aim: aim, stage: isListingTopics ? .listTopics : .readTopic)
        if isListingTopics { list(TopicRegister.keyPrefix, after: [], id, &context) } else { readTopic(id, &context) }
    }

    private mutating func readTopic(_ id: ProcedureID, _ context: inout NodeContext) {
        guard let name = procedures[id]?.name else { return }
        procedures[id]?.stage = .readTopic
        context.start(.read(.quorum), key: TopicRegister.key(name), for: .topic(id, step: 0))
    }

    private mutating func list(_ prefix: [UInt8], after: [UInt8], _ id: ProcedureID, _ context: inout NodeContext) {
        let scan = ScanRequest(prefix: prefix, after: after, limit: UInt32(WireLimits.scanItemsMax), keysOnly: false)
        context.start(.scan(scan), key: Key(prefix), for: .topic(id, step: 0))
    }

    mutating func topicStepDone(_ id: ProcedureID, _ step: Int, _ result: OperationResult, _ context: inout NodeContext)
    {
        guard let procedure = procedures[id] else { return }
        let lacksQuorum =
            [.noQuorum, .recovering].contains(result.error?.code) && !LinkMutation.lostRegisterHidesTopic.isOn
        switch (procedure.stage, result) {
        case (.readPartitions(let left), .failed(let code, let detail)) where lacksQuorum:
            let indices = (procedure.unreadable?.indices ?? []) + [UInt32(step)]
            procedures[id]?.unreadable = (indices, ErrorMessage(code: code, detail: detail))
            finishRead(of: id, left: left, &context)
        case (.readPartitions(let left), .read(let accepted)):
            if let topic = procedure.countedTopic, let configuration = PartitionConfiguration(in: accepted?.cell) {
                procedures[id]?.partitions.append((PartitionID(topic: topic.id, index: UInt32(step)), configuration))
            }
            finishRead(of: id, left: left, &context)
        case (.listPartitions, .failed) where lacksQuorum && procedure.countedTopic != nil: readPartitions(id, &context)
        case (_, .failed(let code, let detail)): fail(id, ErrorMessage(code: code, detail: detail), &context)
        case (.readTopic, .read(let accepted)): topicRead(id, accepted?.cell, &context)
        case (.writeTopic, .written(let answer)): topicWritten(id, answer, &context)
        case (.deleteTopic, .written(let answer)):
            // Somebody else has changed it meanwhile: what is to be deleted is looked at again.
            if answer.applied { listPartitions(id, &context) } else { collide(id, &context) }
        case (.listTopics, .scanned(let page)):
            procedures[id]?.topics += page.items.compactMap { item in
                if case .value(let bytes) = item.cell.content { TopicRegister(bytes) } else { nil }
            }
            if let after = page.resumeAfter { return list(TopicRegister.keyPrefix, after: after, id, &context) }
            listPartitions(id, &context)
        case (.listPartitions, .scanned(let page)):
            for item in page.items {
                guard let partition = PartitionConfiguration.partition(of: item.key),
                    let configuration = PartitionConfiguration(in: item.cell)
                else { continue }
                procedures[id]?.partitions.append((partition, configuration))
            }
            if let after = page.resumeAfter { return list(partitionPrefix(id), after: after, id, &context) }
            usePartitions(id, &context)
        case (.createPartitions(let left), .written):
            procedures[id]?.stage = .createPartitions(left: left - 1)
            if left == 1 { listPartitions(id, &context) }
        case (.deletePartitions(let left), .written):
            procedures[id]?.stage = .deletePartitions(left: left - 1)
            if left == 1 { partitionsDeleted(id, &context) }
        default: break
        }
    }

    /// Asking again is harmless: what has been made or deleted is found so.
    private mutating func fail(_ id: ProcedureID, _ error: ErrorMessage, _ context: inout NodeContext) {
        guard let procedure = procedures.removeValue(forKey: id) else { return }
        let code = error.code == .outcomeUnknown ? .notReady : error.code
        context.refuse(procedure.channel, procedure.request, code, error.detail)
    }

    private mutating func topicRead(_ id: ProcedureID, _ cell: Cell?, _ context: inout NodeContext) {
        guard let procedure = procedures[id] else { return }
        var found: TopicRegister?
        if let cell, case .value(let bytes) = cell.content { found = TopicRegister(bytes) }
        if let found { procedures[id]?.topics = [found] }
        switch (procedure.aim, found, cell?.version) {
        case (.describe, _?, _), (.create, _?, _): listPartitions(id, &context)
        case (.describe, nil, _):
            procedures[id] = nil
            context.reply(procedure.channel, procedure.request, .topics(Topics(topics: [])))
        case (.create(let configuration), nil, _):
            let topic = TopicRegister(name: procedure.name, id: freshTopicID(&context), configuration: configuration)
            write(topic, if: .absent, id, &context)
        case (.alter(let configuration), let found?, let version?):
            guard configuration.partitions >= found.configuration.partitions else {
                procedures[id] = nil
                return context.refuse(
                    procedure.channel, procedure.request, .invalid,
                    "topic '\(found.name)' has \(found.configuration.partitions) partitions; they can become more, not \(configuration.partitions)"
                )
            }
            guard configuration != found.configuration else { return listPartitions(id, &context) }
            var altered = found
            altered.configuration = configuration
            write(altered, if: .version(version), id, &context)
        case (.delete(let incarnation?), _, _) where found?.id != incarnation:
            // An interrupted deletion may have left partitions, which would still take records.
            procedures[id]?.topics = [TopicRegister(name: procedure.name, id: incarnation, configuration: .init())]
            procedures[id]?.knowsPartitionCount = false
            listPartitions(id, &context)
        case (.delete, _?, let version?):
            procedures[id]?.stage = .deleteTopic
            context.start(
                .write(.delete(condition: .version(version)), .serial), key: TopicRegister.key(procedure.name),
                for: .topic(id, step: 0))
        case (.elect(let request), let found?, _):
            procedures[id] = nil
            context.post(.elect(request, found, procedure.channel, procedure.request))
        case (.delete, nil, _):
            procedures[id] = nil
            context.reply(procedure.channel, procedure.request, .deleted)
        default:
            procedures[id] = nil
            context.refuse(procedure.channel, procedure.request, .unknownTopic, "there is no topic '\(procedure.name)'")
        }
    }

    private mutating func freshTopicID(_ context: inout NodeContext) -> TopicID {
        // Unique by time and node; the random seed keeps it so when a clock was set back between two runs.
        var writer = ByteWriter(capacity: 16)
        writer.ballot(Ballot(time: context.stamp(), node: context.identity.id))
        return TopicID(XXH64.hash(writer.bytes, seed: context.random.next()))
    }

    private mutating func write(
        _ topic: TopicRegister, if condition: Condition, _ id: ProcedureID, _ context: inout NodeContext
    ) {
        procedures[id]?.topics = [topic]
        procedures[id]?.stage = .writeTopic
        context.start(
            .write(.put(value: topic.encoded, ttlMs: nil, condition: condition), .serial),
            key: TopicRegister.key(topic.name), for: .topic(id, step: 0))
    }

    private mutating func topicWritten(_ id: ProcedureID, _ answer: WriteAnswer, _ context: inout NodeContext) {
        guard !answer.applied else { return listPartitions(id, &context) }
        guard case .create? = procedures[id]?.aim else { return collide(id, &context) }
        if let cell = answer.current, case .value(let bytes) = cell.content, let topic = TopicRegister(bytes) {
            // Somebody else was faster; theirs is the topic.
            procedures[id]?.topics = [topic]
        }
        listPartitions(id, &context)
    }

    mutating func collide(_ id: ProcedureID, _ context: inout NodeContext) {
        guard let procedure = procedures[id] else { return }
        guard procedure.collisions < TopicProcedure.collisionsMax else {
            procedures[id] = nil
            return context.refuse(
                procedure.channel, procedure.request, .notReady,
                "topic '\(procedure.name)' is being changed by others: try again after a pause")
        }
        procedures[id]?.collisions += 1
        readTopic(id, &context)
    }

    private func partitionPrefix(_ id: ProcedureID) -> [UInt8] {
        let only = procedures[id].flatMap { $0.name.isEmpty ? nil : $0.topics.first?.id }
        return PartitionConfiguration.keyPrefix(only)
    }

    private mutating func listPartitions(_ id: ProcedureID, _ context: inout NodeContext) {
        if let topic = procedures[id]?.countedTopic,
            (1...TopicProcedure.readsMax).contains(Int(topic.configuration.partitions))
        {
            return readPartitions(id, &context)
        }
        procedures[id]?.stage = .listPartitions
        procedures[id]?.partitions = []
        procedures[id]?.unreadable = nil
        list(partitionPrefix(id), after: [], id, &context)
    }

    private mutating func readPartitions(_ id: ProcedureID, _ context: inout NodeContext) {
        guard let topic = procedures[id]?.countedTopic else { return }
        procedures[id]?.stage = .readPartitions(left: Int(topic.configuration.partitions))
        procedures[id]?.partitions = []
        procedures[id]?.unreadable = nil
        for index in 0..<topic.configuration.partitions {
            context.readConfiguration(of: PartitionID(topic: topic.id, index: index), for: .topic(id, step: Int(index)))
        }
    }

    private mutating func finishRead(of id: ProcedureID, left: Int, _ context: inout NodeContext) {
        procedures[id]?.stage = .readPartitions(left: left - 1)
        guard left == 1 else { return }
        procedures[id]?.partitions.sort { $0.id.index < $1.id.index }
        usePartitions(id, &context)
    }

    /// The primary of a deleted topic's partition removes a register that was out of reach, at its next review.
    private mutating func usePartitions(_ id: ProcedureID, _ context: inout NodeContext) {
        guard let procedure = procedures[id] else { return }
        if procedure.isDelete { return deletePartitions(id, &context) }
        if let (indices, reason) = procedure.unreadable,
            indices.count == Int(procedure.topics[0].configuration.partitions)
        {
            return fail(id, reason, &context)
        }
        partitionsListed(id, &context)
    }

    private mutating func partitionsListed(_ id: ProcedureID, _ context: inout NodeContext) {
        guard let procedure = procedures[id] else { return }
        // Whoever finds a topic half made finishes it, also when it was only asked about: by a description that lacks
        // partitions, clients would map keys to the wrong ones, and its maker may be dead.
        if !procedure.name.isEmpty, !procedure.hasCreatedPartitions, let topic = procedure.topics.first {
            let present = Set(procedure.partitions.map(\.id.index) + (procedure.unreadable?.indices ?? []))
            let missing = (0..<topic.configuration.partitions).filter { !present.contains($0) }
            if !missing.isEmpty { return createPartitions(id, topic, missing, &context) }
        }
        procedures[id] = nil
        for entry in procedure.partitions { context.post(.callForPrimary(entry.id, entry.configuration)) }
        if case .alter = procedure.aim, !RecoveryMutation.alterationUnannounced.isOn {
            // Each primary then reads the topic's settings at once, instead of at its next review.
            for entry in procedure.partitions {
                context.announceConfiguration(of: entry.id, to: [entry.configuration.primary])
            }
        }
        let byTopic = Dictionary(grouping: procedure.partitions) { $0.id.topic }
        let topics = procedure.topics.map {
            describe($0, byTopic[$0.id] ?? [], unreadable: procedure.unreadable?.indices ?? [])
        }
        context.post(.describe(topics, procedure.channel, procedure.request))
    }

    // MARK: Deleting

    /// The topic is gone. Its partitions' registers go too; a node that dies meanwhile leaves the rest to the primaries,
    /// who look at the topic every now and then.
    private mutating func deletePartitions(_ id: ProcedureID, _ context: inout NodeContext) {
        guard let procedure = procedures[id] else { return }
        procedures[id]?.stage = .deletePartitions(left: procedure.partitions.count)
        guard !procedure.partitions.isEmpty else { return partitionsDeleted(id, &context) }
        for entry in procedure.partitions {
            context.start(
                .write(.delete(condition: .none), .serial), key: PartitionConfiguration.key(entry.id),
                for: .topic(id, step: Int(entry.id.index)))
        }
    }

    private mutating func partitionsDeleted(_ id: ProcedureID, _ context: inout NodeContext) {
        guard let procedure = procedures.removeValue(forKey: id) else { return }
        for entry in procedure.partitions {
            context.announceConfiguration(of: entry.id, to: entry.configuration.replicas)
        }
        context.reply(procedure.channel, procedure.request, .deleted)
    }

    // MARK: Making partitions

    /// Places the partitions: the first replica, the nominated primary, goes round among the nodes.
    private mutating func createPartitions(
        _ id: ProcedureID, _ topic: TopicRegister, _ missing: [UInt32], _ context: inout NodeContext
    ) {
        guard let ring = context.ring else { return }
        procedures[id]?.stage = .createPartitions(left: missing.count)
        procedures[id]?.hasCreatedPartitions = true
        let places = ring.layout.partitionPlaces
        for index in missing {
            let partition = PartitionID(topic: topic.id, index: index)
            let replicas = PartitionPlacement.initialReplicas(
                turn: topic.id.rawValue &+ UInt64(index), factor: Int(topic.configuration.replicationFactor),
                over: places)
            let configuration = PartitionConfiguration(
                topic: topic.name, epoch: 0, primary: replicas.first { !context.isDead($0) } ?? replicas[0],
                replicas: replicas,
                inSync: replicas.map { LogMember.first($0, of: partition) },
                minInSync: topic.configuration.inSyncMinimum(ofReplicas: replicas.count))
            context.start(
                .write(.put(value: configuration.encoded, ttlMs: nil, condition: .absent), .serial),
                key: PartitionConfiguration.key(partition), for: .topic(id, step: Int(index)))
        }
    }

    private func describe(
        _ topic: TopicRegister, _ entries: [(id: PartitionID, configuration: PartitionConfiguration)],
        unreadable: [UInt32]
    )
        -> TopicInfo
    {
        let infos = entries.map { $0.configuration.info(index: $0.id.index) } + unreadable.map(PartitionInfo.unreadable)
        return TopicInfo(
            name: topic.name, id: topic.id, configuration: topic.configuration,
            partitions: infos.sorted { $0.index < $1.index })
    }
}
